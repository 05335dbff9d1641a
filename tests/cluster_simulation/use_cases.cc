// SPDX-License-Identifier: Apache-2.0
#include "tests/cluster_simulation/use_cases.h"

#include <algorithm>
#include <array>
#include <utility>

#include "clients/cluster/model/operations.h"
#include "clients/cluster/model/tree_keys.h"
#include "tests/cluster_simulation/memory_tree.h"

namespace cfsgate::clients::simulation {
namespace {

using Goal = std::function<bool(const World&, const World&)>;

constexpr const char* kGuestFile = "/qemu-server/100.conf";

bool is_healthy(const Shape& shape) {
    return shape.outage == Outage::None && shape.arbiter != Arbiter::DeadQDevice &&
           shape.ha != HaMode::Armed && shape.heavy == Heavy::None;
}

Goal has_setting(const std::string& text, bool wanted = true) {
    return [=](const World&, const World& after) {
        return (cluster_config(after).text.find(text) != std::string::npos) == wanted;
    };
}

Goal has_votes(std::size_t index, std::uint64_t votes) {
    return [=](const World&, const World& after) {
        const auto* const member = cluster_config(after).find(node_name(index));
        return member != nullptr && member->votes == votes;
    };
}

Goal has_new_file(const std::string& path) {
    return [=](const World& before, const World& after) {
        return after.hosts[0].file(path) != before.hosts[0].file(path);
    };
}

Goal has_new_certificates(std::size_t count) {
    return [=](const World& before, const World& after) {
        for (std::size_t i = 0; i < count; ++i) {
            const std::string path = tree_keys::node_certificate(node_name(i));
            if (after.hosts[0].tree.read(path) == before.hosts[0].tree.read(path)) return false;
        }
        return true;
    };
}

bool has_certificate(const Host& host) {
    return !host.tree.read(tree_keys::node_certificate(host.name)).empty();
}

bool is_standalone(const Host& host) {
    return host.daemon && !host.daemon->is_clustered && !host.corosync && !host.runs_qdevice &&
           !host.files.contains(kConfFile) && !host.files.contains(kKeyFile) &&
           !host.qdevice_certificate && host.store_backups.empty() && has_certificate(host);
}

bool is_purged(const World& before, const World& after, std::size_t index) {
    return cluster_config(after).find(node_name(index)) == nullptr &&
           !after.hosts[0].tree.entries->contains("nodes/" + node_name(index)) &&
           has_new_file(kKeyFile)(before, after);
}

std::function<bool(Session&)> after_command(const std::string& line) {
    return [=](Session& session) { return session.run(session.world.hosts[0], line).code == 0; };
}

bool add_guest(Session& session, std::size_t host, std::size_t owner) {
    TreeEntries entries = *session.world.hosts[host].tree.entries;
    put_file(entries, "nodes/" + node_name(owner) + kGuestFile, "memory: 512\n");
    session.world.commit(session.world.hosts[host], std::move(entries));
    return true;
}

Goal has_guest(std::size_t owner) {
    return [=](const World&, const World& after) {
        return !after.hosts[0].tree.read("nodes/" + node_name(owner) + kGuestFile).empty();
    };
}

UseCase join_case(const std::string& name, std::size_t host, bool must_work) {
    const auto is_member = [=](const World& before, const World& after) {
        return has_votes(host, 1)(before, after) && after.hosts[host].is_in_sync() &&
               has_certificate(after.hosts[host]);
    };
    return {name, "cluster join n1", is_member, must_work, host};
}

std::string link_operands(const Shape& shape) {
    std::string words;
    for (std::size_t i = 0; i < shape.nodes; ++i)
        words += " " + node_name(i) + "=" + node_address(1, i);
    return words;
}

void add_growth_cases(const Shape& shape, std::vector<UseCase>& cases) {
    const std::size_t spare = shape.nodes;
    const bool works = is_healthy(shape);
    if (shape.name() == "1") {
        const auto is_created = [=](const World&, const World& after) {
            return after.hosts[spare].is_in_sync() && has_certificate(after.hosts[spare]);
        };
        cases.push_back({"create", "cluster create other", is_created, true, spare});
    }
    cases.push_back(join_case("join", spare, works));

    UseCase keep = join_case("join-keep-guests", spare, works);
    keep.line += " --keep-guests";
    keep.prepare = [=](Session& session) { return add_guest(session, spare, spare); };
    keep.is_done = [spare, is_member = keep.is_done](const World& before, const World& after) {
        return is_member(before, after) && has_guest(spare)(before, after);
    };
    cases.push_back(keep);

    cases.push_back(
        {"addnode",
         "cluster addnode " + node_name(spare) + " --votes 0 --link0 " + node_address(0, spare),
         has_votes(spare, 0), works});
    cases.push_back(
        {"votes", "cluster votes n1 2", has_votes(0, 2), works && !shape.has_qdevice()});
}

void add_departure_cases(const Shape& shape, std::vector<UseCase>& cases) {
    const std::size_t last = shape.online() - 1;
    if (last == 0) {
        cases.push_back(
            {.name = "clean",
             .line = "cluster clean --allow unreachable-cluster",
             .is_done = [](const World&,
                           const World& after) { return is_standalone(after.hosts[0]); },
             .must_work = shape.ha != HaMode::Armed,
             .departing = 0});
        return;
    }
    const auto has_left = [=](const World& before, const World& after) {
        return is_standalone(after.hosts[last]) && is_purged(before, after, last);
    };
    cases.push_back({.name = "leave",
                     .line = "cluster leave",
                     .is_done = has_left,
                     .must_work = is_healthy(shape),
                     .host = last,
                     .departing = last});
    cases.push_back({.name = "delnode",
                     .line = "cluster delnode " + node_name(last),
                     .is_done = has_setting("name: " + node_name(last), false),
                     .must_work = is_healthy(shape),
                     .departing = last});
}

void add_outage_cases(const Shape& shape, std::vector<UseCase>& cases) {
    const std::size_t lost = shape.nodes - 1;
    const bool works = shape.outage != Outage::NoQuorum;
    std::string names;
    for (std::size_t i = shape.online(); i < shape.nodes; ++i) names += " " + node_name(i);
    cases.push_back(
        {"remove", "cluster remove" + names,
         [=](const World& before, const World& after) { return is_purged(before, after, lost); },
         works});
    cases.push_back({"delnode-offline", "cluster delnode" + names,
                     has_setting("name: " + node_name(lost), false),
                     works && shape.arbiter != Arbiter::DeadQDevice});
    cases.push_back(join_case("replace", shape.nodes, shape.arbiter != Arbiter::DeadQDevice));
    cases.back().prepare = after_command("cluster remove" + names);
    cases.push_back({"guests-recover",
                     "guests recover " + node_name(lost) + " --allow unfenced-node", has_guest(0),
                     works, 0, [=](Session& session) { return add_guest(session, 0, lost); }});

    const auto is_quorate = [](const World&, const World& after) {
        return after.hosts[0].is_quorate;
    };
    cases.push_back(
        {"force-quorum", "cluster force-quorum --allow split-brain-risk", is_quorate, true});
    cases.push_back({"expected", "cluster expected 1", is_quorate, true});
    if (shape.outage == Outage::Forced && shape.ha == HaMode::None) {
        cases.push_back({.name = "end-forced-quorum",
                         .line = "cluster force-quorum --end",
                         .is_done = std::not_fn(is_quorate),
                         .must_work = true,
                         .may_lose_quorum = true});
    }
}

/// The last node was off while the cluster changed its key and its configuration.
void add_return_cases(const Shape& shape, std::vector<UseCase>& cases) {
    const std::size_t late = shape.nodes - 1;
    const auto boot = [=](Session& session) {
        Host& host = session.world.hosts[late];
        if (!after_command("cluster link-priority 0 3")(session) ||
            !after_command("cluster rekey --allow absent")(session)) {
            return false;
        }
        host.is_on = true;
        session.world.start_daemon(host);
        return true;
    };
    // A concurrent change may come too late to be fetched.
    const auto has_files = [=](const World& before, const World& after) {
        return std::ranges::all_of(std::array{kKeyFile, kConfFile}, [&](const char* path) {
            const std::string own = after.hosts[late].file(path);
            return own == before.hosts[0].file(path) || own == after.hosts[0].file(path);
        });
    };
    cases.push_back({"catch-up", "cluster catch-up", has_files, true, late, boot});
    cases.push_back(join_case("rejoin", late, true));
    cases.back().prepare = [=](Session& session) {
        Host& host = session.world.hosts[late];
        return boot(session) && session.world.start_corosync(host).has_value() &&
               (!shape.has_qdevice() || session.world.start_qdevice(host).has_value());
    };
}

void add_configuration_cases(const Shape& shape, std::vector<UseCase>& cases) {
    const bool works = is_healthy(shape);
    const std::string link_add = "cluster link-add 1" + link_operands(shape);
    cases.push_back({"link-add", link_add, has_setting("ring1_addr"), works});
    cases.push_back({"link-remove", "cluster link-remove 1", has_setting("ring1_addr", false),
                     works, 0, after_command(link_add)});
    cases.push_back({"link-priority", "cluster link-priority 0 5",
                     has_setting("knet_link_priority: 5"), works});
    const auto has_moved = [](const World&, const World& after) {
        return cluster_config(after).find("n1")->links ==
               std::map<unsigned, std::string>{{0, node_address(2, 0)}};
    };
    cases.push_back({"link-address", "cluster link-address 0 n1=" + node_address(2, 0), has_moved,
                     works, 0, after_command("cluster link-priority 0 5")});
    cases.push_back({"link-address-of-two", "cluster link-address 1 n1=" + node_address(2, 0),
                     has_setting("ring1_addr: " + node_address(2, 0)), works, 0,
                     after_command(link_add + " --priority 20")});
    const auto write_edit = [](Session& session) {
        std::string text = cluster_config(session.world).text;
        text.insert(text.find("  token_coefficient"), "  token: 4000\n");
        session.world.hosts[0].files["/root/edited"] = text;
        return true;
    };
    cases.push_back({"edit", "cluster edit --file /root/edited", has_setting("token: 4000"), works,
                     0, write_edit});
    const auto is_unchanged = [](const World& before, const World& after) {
        return cluster_config(before).settings == cluster_config(after).settings;
    };
    const auto break_file = [](Session& session) {
        session.world.hosts[0].files[kConfFile] += "totem {\n";
        session.world.stop_corosync(session.world.hosts[0]);
        return true;
    };
    const auto is_repaired = [](const World&, const World& after) {
        return after.hosts[0].is_in_sync();
    };
    if (shape.outage == Outage::None && shape.ha == HaMode::None)
        cases.push_back({"doctor-fix", "doctor", is_repaired, works, 0, break_file});

    if (shape.has_qdevice()) {
        const auto is_gone = [](const World&, const World& after) {
            return cluster_config(after).algorithm.empty() &&
                   std::ranges::none_of(after.hosts, &Host::runs_qdevice);
        };
        cases.push_back({"qdevice-remove", "cluster qdevice-remove", is_gone, works});
        cases.push_back({"qdevice-status", "cluster qdevice-status", is_unchanged, works});
    } else {
        cases.push_back({"qdevice-setup", std::string("cluster qdevice-setup ") + kQnetdAddress,
                         has_setting("ffsplit"),
                         works && shape.nodes % 2 == 0 && shape.arbiter == Arbiter::None});
    }
}

/// The changes whose rollback can need the votes of the previous configuration.
void add_rollback_cases(const Shape& shape, std::vector<UseCase>& cases) {
    if (shape.heavy != Heavy::None) {
        const std::size_t heavy = shape.heavy == Heavy::First ? 0 : 1;
        cases.push_back(
            {"votes-equal", "cluster votes " + node_name(heavy) + " 1", has_votes(heavy, 1), true});
    }
    const bool has_quorum = shape.outage == Outage::None || shape.outage == Outage::OneNode;
    if (shape.online() < 2 || shape.ha != HaMode::None || !has_quorum) return;
    const auto add = [&](const std::string& name, const std::string& votes) {
        const auto write_edit = [=](Session& session) {
            std::string text = cluster_config(session.world).text;
            text.insert(text.find("  token_coefficient"),
                        std::string("  ") + kIsolatingSetting + "\n");
            if (!votes.empty()) text.replace(text.find(votes), votes.size(), "quorum_votes: 1");
            session.world.hosts[0].files["/root/edited"] = text;
            return true;
        };
        // With equal votes, the member that is off could have quorum through the QDevice alone.
        const bool is_unsafe =
            !votes.empty() && shape.has_qdevice() && shape.outage == Outage::OneNode;
        cases.push_back({.name = name,
                         .line = "cluster edit --file /root/edited",
                         .is_done = has_setting(kIsolatingSetting),
                         .must_work = !is_unsafe,
                         .prepare = write_edit,
                         .may_lose_quorum = true,
                         .is_harmful = true});
    };
    add("bad-edit", "");
    if (shape.heavy != Heavy::None) {
        add("bad-edit-of-votes",
            "quorum_votes: " + std::to_string(std::max(shape.votes_of(0), shape.votes_of(1))));
    }
}

void add_identity_cases(const Shape& shape, std::vector<UseCase>& cases) {
    const bool works = is_healthy(shape);
    cases.push_back({"rekey", "cluster rekey", has_new_file(kKeyFile), works});
    cases.push_back({"keygen", "cluster keygen /root/key", has_new_file("/root/key"), true});
    cases.push_back(
        {"rotate-ca", "cluster rotate-ca", has_new_certificates(shape.online()), works});
    cases.push_back({"updatecerts", "cluster updatecerts --force", has_new_certificates(1), works});
    const auto is_renamed = [](const World&, const World& after) {
        const Host& host = after.hosts[0];
        return host.daemon && host.daemon->node == "alpha" && has_certificate(host) &&
               host.file("/etc/hostname") == "alpha\n" &&
               !host.tree.entries->contains("nodes/n1") &&
               cluster_config(after).find("alpha") != nullptr;
    };
    cases.push_back({"rename-node", "cluster rename-node n1 alpha", is_renamed, works});
}

}  // namespace

const RingConfig& cluster_config(const World& world) {
    static const RingConfig no_cluster;
    const RingConfig* const config = RingConfig::parse(world.hosts[0].tree.read("corosync.conf"));
    return config == nullptr ? no_cluster : *config;
}

std::vector<UseCase> use_cases(const Shape& shape) {
    std::vector<UseCase> cases;
    add_growth_cases(shape, cases);
    add_departure_cases(shape, cases);
    if (shape.online() < shape.nodes) add_outage_cases(shape, cases);
    if (shape.outage == Outage::OneNode) add_return_cases(shape, cases);
    add_configuration_cases(shape, cases);
    add_rollback_cases(shape, cases);
    add_identity_cases(shape, cases);
    if (shape.ha != HaMode::StopHa) return cases;
    std::erase_if(cases, [](const UseCase& one) { return !accepts_option(one.line, "stop-ha"); });
    for (UseCase& one : cases) one.line += " --stop-ha";
    return cases;
}

std::vector<UseCase> concurrent_cases(const Shape& shape) {
    return {{"rekey", "cluster rekey", has_new_file(kKeyFile)},
            {"link-priority", "cluster link-priority 0 7", has_setting("knet_link_priority: 7")},
            join_case("join", shape.nodes + 1, false)};
}

}  // namespace cfsgate::clients::simulation
