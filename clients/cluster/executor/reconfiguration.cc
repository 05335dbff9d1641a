// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/executor/reconfiguration.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "clients/cluster/executor/inspection.h"
#include "clients/cluster/executor/procedures.h"
#include "clients/cluster/formats/lists.h"
#include "clients/cluster/model/qdevice_rules.h"
#include "clients/cluster/model/quorum.h"
#include "clients/terminal/output.h"
#include "store/base/default_paths.h"

namespace cfsgate::clients {
namespace {

/// The daemon requests a reload one second after a change.
constexpr std::chrono::seconds kAutomaticReloadTimeout{5};
constexpr std::chrono::seconds kReloadTimeout{30};
constexpr std::chrono::seconds kQuorumTimeout{15};
constexpr std::chrono::seconds kLinkTimeout{30};
constexpr std::chrono::seconds kRestoredLinkTimeout{10};
/// The daemon's link state can be this old.
constexpr std::chrono::seconds kLinkStateAge{6};
/// Until the token is lost, an isolated node still appears to be online.
constexpr std::chrono::seconds kTokenLossTime{15};

constexpr const char* kRepeatLater =
    "; when the cluster has quorum again, repeat or reverse the command";

std::uint64_t version_in(const std::string& text) { return config_version_of(text).value_or(0); }

std::vector<std::string> offline_among(const DaemonStatus& status,
                                       const std::vector<Target>& nodes) {
    std::vector<std::string> names;
    for (const Target& node : nodes) {
        if (!contains(status.online, node.name)) names.push_back(node.name);
    }
    return names;
}

/// After a rollback without quorum, this host's file is newer than the cluster's. The daemon would
/// not overwrite it with an older version.
Result<std::string> newer_than_own_file(LocalNode& local, const std::string& text) {
    const std::string own = local.own_configuration().value_or("");
    if (own == text || version_in(own) < version_in(text)) return text;
    return with_config_version(text, version_in(own) + 1);
}

Result<std::string> newer_than_cluster(LocalNode& local, const std::string& text) {
    const std::string current = local.tree().read("corosync.conf").value_or("");
    return with_config_version(text, version_in(current) + 1);
}

/// Polls until this node and `nodes` are all connected on `links`.
class LinkCheck {
public:
    LinkCheck(Environment& environment, const std::vector<Target>& nodes,
              const std::set<unsigned>& links)
        : environment_(environment), nodes_(nodes), links_(links) {}

    /// Names a node that does not reach all others; empty if there is none.
    std::string disconnected_node() {
        const auto own = environment_.local().ring_status();
        if (!own || !is_connected(*own)) {
            connected_since_.reset();
            return "this node";
        }
        const auto now = environment_.clock().elapsed();
        if (!connected_since_) connected_since_ = now;
        for (const Target& node : nodes_) {
            const auto ring = environment_.remote(node)->ring_status();
            // Without the node's own view, ours must be newer than the change.
            if (ring ? !is_connected(*ring) : now < *connected_since_ + kLinkStateAge) {
                return node.name;
            }
        }
        return "";
    }

private:
    bool is_connected(const RingStatus& ring) const {
        return std::ranges::all_of(links_, [&](unsigned link) {
            const auto found = ring.connected.find(link);
            return (found == ring.connected.end() ? 0 : found->second) >= nodes_.size();
        });
    }

    Environment& environment_;
    const std::vector<Target>& nodes_;
    const std::set<unsigned>& links_;
    std::optional<std::chrono::milliseconds> connected_since_;
};

/// Why the rollback is incomplete; empty if it is complete.
std::string rollback_obstacle(Environment& environment, const std::vector<Target>& others,
                              std::uint64_t version, std::uint64_t tolerated) {
    const auto status = environment.local().daemon_status();
    if (!status) return status.error().detail;
    if (!status->in_sync) return "this node has no quorum";
    const auto offline = offline_among(*status, others);
    if (!offline.empty()) {
        return offline.front() + " is offline; if it does not rejoin, run 'cfsgate cluster join " +
               status->node + "' on it";
    }
    return outdated_member(environment, *status, version, tolerated);
}

/// Returns the nodes that received the text.
std::vector<Target> send_over_ssh(Environment& environment, const std::vector<Target>& nodes,
                                  const std::string& text) {
    const std::vector<ListedNode> members = members_in(text);
    std::vector<Target> reached;
    for (const Target& target : nodes) {
        const ListedNode* const member = find_member(members, target.name);
        if (member == nullptr) continue;
        const auto node = environment.remote(Target::member(*member));
        if (!node->perform(WriteHostFile{default_paths::kCorosyncConf, text})) continue;
        // The membership shows whether the reload worked.
        [[maybe_unused]] const auto reloaded = node->perform(ReloadCorosync{});
        reached.push_back(target);
    }
    return reached;
}

/// The members to include in a rollback without quorum: those that are online or answer over SSH.
/// Errors: the rollback is unsafe without the others.
Result<std::vector<Target>> remaining_members(Environment& environment,
                                              const RestoreConfiguration& restore) {
    LocalNode& local = environment.local();
    const DaemonStatus status = local.daemon_status().value_or(DaemonStatus());
    ClusterState restored;
    restored.configuration = restore.text;
    restored.qdevice_votes = restore.had_qdevice_vote;
    restored.local.name = status.node.empty() ? local.installation().name : status.node;
    std::vector<std::string> present{restored.local.name};
    append(present, status.online);
    std::vector<Target> absent;
    for (const Target& node : restore.others) {
        if (!contains(present, node.name)) absent.push_back(restored.target(node.name));
    }
    inspect_hosts(environment, absent, restored);
    std::vector<std::string> lost;
    for (const Target& node : absent)
        (restored.node(node.name).ssh == Health::Up ? present : lost).push_back(node.name);
    for (const std::string& name : present) restored.nodes[name].corosync = Health::Up;

    if (!can_restore_without(restored, lost, local.own_configuration().value_or(""))) {
        return fail(Errno::TimedOut, "this node has no quorum and cannot reach " + joined(lost) +
                                         ", so corosync.conf stays as it is" + kRepeatLater);
    }
    std::vector<Target> remaining = restore.others;
    std::erase_if(remaining, [&](const Target& node) { return contains(lost, node.name); });
    return remaining;
}

/// Returns this node and `nodes` to the cluster's configuration, so that lost members can rejoin.
Status withdraw_rollback(Environment& environment, const std::vector<Target>& nodes) {
    LocalNode& local = environment.local();
    const std::string text = CFSGATE_TRY(local.tree().read("corosync.conf"));
    if (text.empty()) return fail(Errno::NotFound, "/etc/pve/corosync.conf is missing");
    const WriteHostFile write{default_paths::kCorosyncConf, text};
    for (const Target& node : nodes) CFSGATE_TRY(environment.remote(node)->perform(write));
    CFSGATE_TRY(local.perform(write));
    CFSGATE_TRY(local.perform(ReloadCorosync{}));
    return {};
}

Status restore_on_all(Environment& environment, const RestoreConfiguration& restore) {
    LocalNode& local = environment.local();
    const std::string text = CFSGATE_TRY(newer_than_cluster(local, restore.text));
    const std::uint64_t version = version_in(text);
    const bool is_stored = local.perform(StoreConfiguration{text}).has_value();  // needs quorum
    const auto obstacle = [&] {
        return rollback_obstacle(environment, restore.others, version, version);
    };
    if (is_stored && wait_until(environment.clock(), kAutomaticReloadTimeout, obstacle).empty()) {
        return {};
    }

    std::vector<Target> recipients = restore.others;
    if (!is_stored) {
        recipients = CFSGATE_TRY(remaining_members(environment, restore));
        CFSGATE_TRY(local.perform(WriteHostFile{default_paths::kCorosyncConf, text}));
    }
    const std::vector<Target> reached = send_over_ssh(environment, recipients, text);
    [[maybe_unused]] const auto reloaded = local.perform(ReloadCorosync{});  // checked below
    // Quorum may depend on a QDevice that the failed text has stopped or misdirected. The wait below
    // shows whether the restarts worked.
    if (!is_stored && has_qdevice(text)) {
        const RestartService restart{Service::QDevice};
        [[maybe_unused]] auto restarted = local.perform(restart);
        for (const Target& node : reached) restarted = environment.remote(node)->perform(restart);
    }
    // A corosync that rejects every reload still has the original version.
    const std::uint64_t original = version_in(restore.text);
    std::string left = wait_until(environment.clock(), kReloadTimeout, [&] {
        return rollback_obstacle(environment, reached, version, original);
    });
    // The QDevice's vote cannot be predicted: the server may be down, or prefer the lost members.
    if (!left.empty() && recipients.size() < restore.others.size() && has_qdevice(text) &&
        !CFSGATE_TRY(local.daemon_status()).quorate) {
        CFSGATE_TRY(withdraw_rollback(environment, reached));
        left += std::string(" with either version, so the change stays in effect") + kRepeatLater;
    }
    if (!left.empty()) return fail(Errno::TimedOut, left);
    if (!is_stored) {
        const std::string again = CFSGATE_TRY(newer_than_cluster(local, restore.text));
        CFSGATE_TRY(run_procedure(environment, ChangeConfiguration{again}));
    }
    left = rollback_obstacle(environment, restore.others, version, original);
    if (!left.empty()) return fail(Errno::TimedOut, left);
    return {};
}

}  // namespace

Status run_procedure(Environment& environment, const ChangeConfiguration& change) {
    LocalNode& local = environment.local();
    CommandClock& clock = environment.clock();
    const std::string text = CFSGATE_TRY(newer_than_own_file(local, change.text));
    CFSGATE_TRY(local.perform(StoreConfiguration{text}));
    const std::uint64_t version = version_in(text);
    const auto outdated = [&] {
        const auto status = local.daemon_status();
        return status ? outdated_member(environment, *status, version, version)
                      : status.error().detail;
    };
    // A member that was slow to write its own file has reloaded the old one. A signal does not end
    // the first wait, because a rollback would race with the pending reload.
    if (!wait_until(clock, kAutomaticReloadTimeout, outdated).empty()) {
        CFSGATE_TRY(local.perform(ReloadCorosync{}));
        const std::string left =
            CFSGATE_TRY(wait_or_interrupt(environment, kReloadTimeout, outdated));
        if (!left.empty()) {
            return fail(Errno::TimedOut, left + "; see 'journalctl -u corosync' on that node");
        }
    }
    const auto lacks_quorum = [&]() -> std::string {
        const auto status = local.daemon_status();
        return status && status->in_sync ? "" : "the cluster has no quorum with this corosync.conf";
    };
    const std::string lost =
        CFSGATE_TRY(wait_or_interrupt(environment, kQuorumTimeout, lacks_quorum));
    if (!lost.empty()) return fail(Errno::TimedOut, lost);
    return {};
}

Status run_procedure(Environment& environment, const RepairConfiguration& repair) {
    const auto lock = CFSGATE_TRY(environment.lock_cluster(kConfigurationLock));
    const std::string current = CFSGATE_TRY(environment.local().tree().read("corosync.conf"));
    if (current != repair.wrong) {
        // `wrong` may have been an outdated replica, which the state sync has replaced.
        LocalNode& local = environment.local();
        const std::uint64_t version = version_in(current);
        const auto obstacle = [&]() -> std::string {
            const auto status = local.daemon_status();
            if (!status || status->ring.config_version != version ||
                local.own_configuration() != current)
                return "this node does not run it";
            return outdated_member(environment, *status, version, version);
        };
        if (wait_until(environment.clock(), kAutomaticReloadTimeout, obstacle).empty()) return {};
        return fail(Errno::Busy, "another command has changed /etc/pve/corosync.conf");
    }
    const std::uint64_t newest = std::max(version_in(current), version_in(repair.text));
    return run_procedure(
        environment,
        ChangeConfiguration{CFSGATE_TRY(with_config_version(repair.text, newest + 1))});
}

Status run_procedure(Environment& environment, const RestoreConfiguration& restore) {
    CFSGATE_TRY(restore_on_all(environment, restore));
    if (restore.others.empty()) return {};
    // The next undo action may remove a link, so the restored ones should be up. A link that stays
    // down must not stop the rollback.
    const std::set<unsigned> links = links_in(members_in(restore.text));
    LinkCheck check(environment, restore.others, links);
    wait_until(environment.clock(), kRestoredLinkTimeout,
               [&] { return check.disconnected_node(); });
    return {};
}

Status run_procedure(Environment& environment, const AwaitLinks& await) {
    LinkCheck check(environment, await.nodes, await.links);
    std::vector<std::string> offline;
    const auto disconnected = [&]() -> std::string {
        // Roll back at once after a partition: HA fences a node after a minute without quorum.
        if (const auto status = environment.local().daemon_status()) {
            offline = offline_among(*status, await.nodes);
        }
        return offline.empty() ? check.disconnected_node() : "";
    };
    const std::string node =
        CFSGATE_TRY(wait_or_interrupt(environment, kLinkTimeout, disconnected));
    if (!offline.empty()) {
        return fail(Errno::TimedOut, "the cluster is partitioned: lost " + joined(offline));
    }
    if (node.empty()) return {};
    return fail(Errno::TimedOut,
                node + " does not reach all other members; check its links with 'cfsgate status'");
}

Status run_procedure(Environment& environment, const AwaitRing& await) {
    // A signal does not end this pause, because a node that the new key isolates needs the reload.
    environment.clock().sleep(kTokenLossTime);
    const auto offline = [&] {
        return offline_among(environment.local().daemon_status().value_or(DaemonStatus()),
                             await.nodes);
    };
    const std::vector<std::string> isolated = offline();
    for (const Target& node : await.nodes) {
        if (!contains(isolated, node.name)) continue;
        // The membership shows whether the reload worked.
        [[maybe_unused]] const auto reloaded = environment.remote(node)->perform(ReloadCorosync{});
    }
    const auto names = [&] { return joined(offline()); };
    const std::string left = CFSGATE_TRY(wait_or_interrupt(environment, kReloadTimeout, names));
    if (left.empty()) return {};
    return fail(Errno::TimedOut,
                left + " did not rejoin with the new authkey; restart corosync there");
}

}  // namespace cfsgate::clients
