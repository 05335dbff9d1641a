// SPDX-License-Identifier: Apache-2.0
#include "tests/cluster_simulation/simulated_node.h"

#include <algorithm>
#include <utility>

#include "tests/cluster_simulation/host_effects.h"
#include "tests/cluster_simulation/memory_tree.h"

namespace cfsgate::clients::simulation {
namespace {

RingStatus ring_status_of(World& world, const Host& host) {
    RingStatus ring;
    if (host.corosync) ring.config_version = host.corosync->config->version;
    for (const Host* other : world.ring_of(host)) {
        if (other == &host) continue;
        for (const unsigned link : links_between(host, *other)) ++ring.connected[link];
    }
    return ring;
}

/// The daemon names nodes by the node list in its tree. Empty if that does not list `member`.
std::string listed_name(const Host& host, const Host& member) {
    const RingConfig* const config = RingConfig::parse(host.tree.read("corosync.conf"));
    const auto* const entry = config == nullptr ? nullptr : config->find(member.corosync->id);
    return entry == nullptr ? "" : entry->name;
}

/// The methods that only LocalNode has always describe the process's own host.
class SimulatedNode final : public LocalNode {
public:
    SimulatedNode(Process& process, Target target)
        : process_(process),
          world_(process.session.world),
          self_(process.host),
          target_(std::move(target)) {}

    Result<NodeFacts> inspect() override {
        const Host& host = *CFSGATE_TRY(reach());
        NodeFacts facts;
        facts.corosync = host.corosync ? Health::Up : Health::Down;
        facts.config_version = host.corosync ? host.corosync->config->version : 0;
        facts.interfaces = host.addresses;
        facts.has_qdevice_package = true;
        facts.has_qdevice_certificate = host.qdevice_certificate.has_value();
        facts.runs_qdevice = host.runs_qdevice;
        facts.has_qnetd_package = host.addresses[0] == kQnetdAddress;
        return facts;
    }

    Result<RingStatus> ring_status() override {
        return ring_status_of(world_, *CFSGATE_TRY(reach()));
    }

    Result<ConfigurationTest> test_configuration(const std::string& text) override {
        const Host& host = *CFSGATE_TRY(reach());
        return ConfigurationTest{RingConfig::parse(text) == nullptr ? "parser error" : "",
                                 host.file(kKeyFile)};
    }

    Result<std::string> read_file(const std::string& path) override {
        const Host& host = *CFSGATE_TRY(reach());
        if (!host.files.contains(path)) return fail(Errno::NotFound, path + " does not exist");
        return host.file(path);
    }

    Result<CorosyncFiles> corosync_files(const std::string& key_path,
                                         std::chrono::seconds) override {
        const Host& host = *CFSGATE_TRY(reach());
        CorosyncFiles files{.quorate = host.is_quorate,
                            .key = host.file(key_path),
                            .previous_key = host.file(key_path + ".before")};
        if (host.daemon) files.stored = host.tree.read("corosync.conf");
        if (!host.corosync) return files;
        files.running_version = host.corosync->config->version;
        if (host.file(kConfFile) == host.corosync->config->text)
            files.running = host.file(kConfFile);
        return files;
    }

    Result<std::string> perform(const NodeOperation& operation) override {
        return perform_simulated(process_, *CFSGATE_TRY(reach()), operation);
    }

    LocalHost installation() override {
        LocalHost host;
        host.name = self_.name;
        host.unit = "cfsgated";
        host.has_corosync = true;
        host.has_key = self_.files.contains(kKeyFile);
        if (self_.files.contains(kConfFile)) host.file = self_.file(kConfFile);
        host.key_path = kKeyFile;
        if (host.has_key) host.key = self_.file(kKeyFile);
        host.is_leaving = std::ranges::any_of(self_.store_backups, [](const auto& backup) {
            return backup.first.starts_with(kClusterStorePrefix);
        });
        return host;
    }

    Result<std::string> own_configuration() override { return self_.file(kConfFile); }

    Result<DaemonStatus> daemon_status() override { return daemon_status_of(world_, self_); }

    Result<std::map<std::string, DeviceState>> qdevice_states() override {
        std::map<std::string, DeviceState> states;
        for (const Host* member : world_.ring_of(self_)) {
            const bool is_self = member == &self_ && self_.daemon;
            DeviceState& state = states[is_self ? self_.daemon->node : listed_name(self_, *member)];
            if (member->runs_qdevice)
                state =
                    responses::QDeviceFlags{.alive = true, .casts_vote = member->has_qdevice_vote};
        }
        return states;
    }

    std::map<std::string, std::uint64_t> announced_versions() override {
        std::map<std::string, std::uint64_t> versions;
        for (const Host* member : world_.ring_of(self_)) {
            if (member->daemon)
                versions[listed_name(self_, *member)] = member->corosync->config->version;
        }
        return versions;
    }

    TreeFiles tree() override { return memory_tree(process_); }

    Result<store::MemoryTree> offline_tree() override {
        if (self_.daemon) return fail(Errno::Busy, "the store is in use");
        return to_store_tree(*self_.tree.entries);
    }

    std::vector<PastConfiguration> past_configurations(std::size_t) override { return {}; }
    bool is_running(const Guest&) override { return false; }

    Result<std::vector<std::string>> resolve_name(const std::string& name) override {
        std::vector<std::string> addresses = resolve_on(self_, name);
        if (addresses.empty()) return fail(Errno::NotFound, name + " does not resolve");
        return addresses;
    }

    Result<std::string> source_address(const std::string&) override { return self_.addresses[0]; }
    Result<std::string> random_bytes(std::size_t count) override { return world_.make_key(count); }

private:
    Result<Host*> reach() const { return reach_host(process_, target_); }

    Process& process_;
    World& world_;
    const Host& self_;
    Target target_;
};

}  // namespace

Result<Host*> reach_host(const Process& process, const Target& target) {
    if (target.kind == Target::Kind::Local) return &process.host;
    std::vector<std::string> addresses;
    addresses.reserve(target.addresses.size());
    for (const auto& [link, address] : target.addresses) addresses.push_back(address);
    if (addresses.empty()) addresses = resolve_on(process.host, target.name);
    for (Host& host : process.session.world.hosts) {
        if (process.host.can_log_in_to(host) &&
            std::ranges::find_first_of(addresses, host.addresses) != addresses.end()) {
            return &host;
        }
    }
    return fail(Errno::InputOutput, "cannot reach " + target.name + " over SSH");
}

std::unique_ptr<LocalNode> simulated_node(Process& process, Target target) {
    return std::make_unique<SimulatedNode>(process, std::move(target));
}

Result<DaemonStatus> daemon_status_of(World& world, const Host& host) {
    if (!host.daemon) return fail(Errno::InputOutput, "the daemon does not respond");
    DaemonStatus status;
    status.node = host.daemon->node;
    if (!host.daemon->is_clustered) return status;
    status.member = true;
    status.quorate = host.is_quorate;
    status.in_sync = host.is_quorate;
    status.ring = ring_status_of(world, host);
    status.qdevice_votes = host.has_qdevice_vote;
    for (const Host* member : world.ring_of(host)) {
        const std::string name = listed_name(host, *member);
        if (name.empty()) continue;
        if (member != &host) status.connected.push_back(name);
        if (member->daemon && member->daemon->is_clustered) status.online.push_back(name);
    }
    return status;
}

}  // namespace cfsgate::clients::simulation
