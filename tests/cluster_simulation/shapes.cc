// SPDX-License-Identifier: Apache-2.0
#include "tests/cluster_simulation/shapes.h"

#include <array>
#include <stdexcept>

#include "clients/cluster/model/operations.h"
#include "store/model/corosync_conf.h"
#include "tests/cluster_simulation/host_effects.h"
#include "tests/cluster_simulation/memory_tree.h"
#include "tests/cluster_simulation/session.h"

namespace cfsgate::clients::simulation {
namespace {

constexpr std::size_t kLargestCluster = 5;
constexpr std::size_t kStandaloneHosts = 2;

std::string configuration_of(const Shape& shape) {
    std::string text = "logging {\ndebug: off\nto_syslog: yes\n}\nnodelist {\n";
    for (std::size_t i = 0; i < shape.nodes; ++i) {
        text += "node {\nname: " + node_name(i) + "\nnodeid: " + std::to_string(i + 1) +
                "\nquorum_votes: " + std::to_string(shape.votes_of(i)) +
                "\nring0_addr: " + node_address(0, i) + "\n}\n";
    }
    text += "}\nquorum {\nprovider: corosync_votequorum\n";
    if (shape.arbiter == Arbiter::TwoNode) text += "two_node: 1\n";
    if (shape.has_qdevice()) {
        const bool is_even = shape.nodes % 2 == 0;
        text += "device {\nmodel: net\nvotes: " + std::to_string(is_even ? 1 : shape.nodes - 1) +
                "\nnet {\nalgorithm: " + (is_even ? "ffsplit" : "lms") +
                "\nhost: " + kQnetdAddress + "\ntls: on\n}\n}\n";
    }
    text +=
        "}\ntotem {\ncluster_name: lab\nconfig_version: 5\nip_version: ipv4-6\nlink_mode: passive\n"
        "secauth: on\ntoken_coefficient: 125\nversion: 2\ninterface {\nlinknumber: 0\n}\n}\n";
    return to_text(parse_as_corosync(text).value());
}

World make_hosts(std::size_t count) {
    World world;
    std::string hosts_file;
    for (std::size_t i = 0; i < count; ++i)
        hosts_file += node_address(0, i) + " " + node_name(i) + "\n";
    world.hosts.resize(count + 1);
    for (std::size_t i = 0; i < count; ++i) {
        Host& host = world.hosts[i];
        host.label = host.name = node_name(i);
        host.addresses = {node_address(0, i), node_address(1, i), node_address(2, i)};
        host.files = {{"/etc/hosts", hosts_file}, {"/etc/hostname", host.name + "\n"}};
        host.tree.version = 1;
        host.daemon = Daemon{host.name};
    }
    world.hosts.back().label = "qnetd";
    world.hosts.back().addresses = {kQnetdAddress};
    return world;
}

void form_cluster(World& world, const Shape& shape) {
    const std::string text = configuration_of(shape);
    const std::string key = world.make_key(kAuthkeyBytes);
    TreeEntries entries = *world.hosts[0].tree.entries;
    entries["corosync.conf"] = text;
    const Replica tree{world.hosts[0].tree.version + 1, std::make_shared<TreeEntries>(entries)};
    for (std::size_t i = 0; i < shape.nodes; ++i) {
        Host& host = world.hosts[i];
        host.files[kConfFile] = text;
        host.files[kKeyFile] = key;
        host.tree = tree;
        host.daemon->is_clustered = true;
        host.corosync = Corosync{RingConfig::parse(text), key, i + 1};
        host.runs_qdevice = shape.has_qdevice();
        if (shape.has_qdevice()) host.qdevice_certificate = kSignedCertificate;
    }
    world.settle();
}

const World& world_with_certificates(std::size_t nodes) {
    static std::map<std::size_t, World> worlds;
    if (worlds.contains(nodes)) return worlds.at(nodes);
    World world = make_hosts(nodes + kStandaloneHosts);
    form_cluster(world, {nodes});
    Session session(world);
    for (std::size_t i = 0; i < nodes; ++i) {
        if (session.run(world.hosts[i], "cluster updatecerts").code != 0)
            throw std::runtime_error("cannot set up a cluster:\n" + session.transcript);
    }
    return worlds[nodes] = world;
}

bool is_possible(const Shape& shape) {
    if (shape.arbiter == Arbiter::TwoNode && shape.nodes != 2) return false;
    if (shape.nodes == 1 && (shape.has_qdevice() || shape.outage != Outage::None)) return false;
    if (shape.heavy != Heavy::None) {
        // Of the QDevice's algorithms, only lms accepts unequal votes.
        const bool has_lms = shape.arbiter == Arbiter::QDevice && shape.nodes % 2 == 1;
        return (shape.arbiter == Arbiter::None || has_lms) && shape.ha == HaMode::None &&
               (shape.outage == Outage::None || shape.outage == Outage::OneNode) &&
               shape.online() > 1;
    }
    // One of two nodes has quorum only with help.
    const bool is_helped = shape.arbiter == Arbiter::TwoNode || shape.arbiter == Arbiter::QDevice;
    switch (shape.outage) {
        case Outage::None: return true;
        case Outage::NoSsh: return shape.ha == HaMode::None;
        case Outage::OneNode:
            if (shape.arbiter == Arbiter::DeadQDevice) return shape.nodes == 4;
            return shape.nodes > 2 || is_helped;
        case Outage::NoQuorum:
            if (shape.ha != HaMode::None) return false;  // the nodes would have been fenced
            break;
        case Outage::Forced: break;
    }
    return !is_helped || shape.nodes == 4;
}

}  // namespace

std::string node_name(std::size_t index) { return "n" + std::to_string(index + 1); }

std::string node_address(unsigned network, std::size_t index) {
    return "10." + std::to_string(network) + ".0." + std::to_string(index + 1);
}

std::string Shape::name() const {
    constexpr std::array kArbiters{"", "-twonode", "-qdevice", "-deadqdevice"};
    constexpr std::array kOutages{"", "-nossh", "-offline", "-noquorum", "-forced"};
    constexpr std::array kHaModes{"", "-ha", "-stopha"};
    constexpr std::array kHeavy{"", "-heavy1", "-heavy2"};
    return std::to_string(nodes) + kArbiters.at(static_cast<std::size_t>(arbiter)) +
           kOutages.at(static_cast<std::size_t>(outage)) +
           kHaModes.at(static_cast<std::size_t>(ha)) + kHeavy.at(static_cast<std::size_t>(heavy));
}

std::uint64_t Shape::votes_of(std::size_t index) const {
    if (index + 1 != static_cast<std::size_t>(heavy)) return 1;
    return has_qdevice() ? 2 * nodes - 1 : nodes;
}

std::size_t Shape::online() const {
    if (outage < Outage::OneNode) return nodes;
    if (outage == Outage::OneNode) return nodes - 1;
    return arbiter == Arbiter::QDevice ? 1 : nodes / 2;
}

std::vector<Shape> all_shapes() {
    std::vector<Shape> shapes;
    for (std::size_t nodes = 1; nodes <= kLargestCluster; ++nodes) {
        for (const Arbiter arbiter :
             {Arbiter::None, Arbiter::TwoNode, Arbiter::QDevice, Arbiter::DeadQDevice}) {
            for (const Outage outage :
                 {Outage::None, Outage::NoSsh, Outage::OneNode, Outage::NoQuorum, Outage::Forced}) {
                for (const HaMode ha : {HaMode::None, HaMode::Armed, HaMode::StopHa})
                    shapes.push_back({nodes, arbiter, outage, ha});
                for (const Heavy heavy : {Heavy::First, Heavy::Second})
                    shapes.push_back({nodes, arbiter, outage, HaMode::None, heavy});
            }
        }
    }
    std::erase_if(shapes, [](const Shape& shape) { return !is_possible(shape); });
    return shapes;
}

World make_world(const Shape& shape) {
    World world = world_with_certificates(shape.nodes);
    form_cluster(world, shape);
    for (std::size_t i = 0; i < shape.online() && shape.ha != HaMode::None; ++i) {
        world.hosts[i].runs_lrm = world.hosts[i].runs_crm = true;
        publish_ha_status(world, world.hosts[i]);
    }
    world.is_qnetd_up = world.hosts.back().is_on = shape.arbiter != Arbiter::DeadQDevice;
    world.hosts[shape.nodes - 1].accepts_ssh = shape.outage != Outage::NoSsh;
    for (std::size_t i = shape.online(); i < shape.nodes; ++i) world.power_off(world.hosts[i]);
    for (std::size_t i = 0; i < shape.online() && shape.outage == Outage::Forced; ++i)
        world.hosts[i].corosync->expected_votes = 1;
    world.settle();
    return world;
}

}  // namespace cfsgate::clients::simulation
