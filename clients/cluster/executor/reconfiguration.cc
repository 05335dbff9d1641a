// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/executor/reconfiguration.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "clients/cluster/executor/procedures.h"
#include "clients/cluster/executor/rollback.h"
#include "clients/cluster/formats/lists.h"
#include "clients/cluster/model/rollback_rules.h"
#include "clients/terminal/output.h"

namespace cfsgate::clients {
namespace {

constexpr std::chrono::seconds kQuorumTimeout{15};
constexpr std::chrono::seconds kLinkTimeout{30};
constexpr std::chrono::seconds kRestoredLinkTimeout{10};
/// The daemon's link state can be this old.
constexpr std::chrono::seconds kLinkStateAge{6};
/// Until the token is lost, an isolated node still appears to be online.
constexpr std::chrono::seconds kTokenLossTime{15};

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
    const std::string own = CFSGATE_TRY(local.own_configuration());
    if (own == text || version_in(own) < version_in(text)) return text;
    return with_config_version(text, version_in(own) + 1);
}

/// Members that left during a change may not have loaded it, and then count votes as before.
Status check_lost_members(const Rollback& change, std::vector<std::string> were_online,
                          const std::vector<std::string>& online) {
    const std::vector<ListedNode> members = members_in(change.restored);
    std::erase_if(were_online, [&](const std::string& name) {
        return contains(online, name) || find_member(members, name) == nullptr;
    });
    if (were_online.empty() || !risks_second_quorum(change, online)) return {};
    return fail(Errno::TimedOut, "lost " + joined(were_online) +
                                     " during the change, so two partitions could have quorum");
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

}  // namespace

Status run_procedure(Environment& environment, const ChangeConfiguration& change) {
    LocalNode& local = environment.local();
    CommandClock& clock = environment.clock();
    const std::string text = CFSGATE_TRY(newer_than_own_file(local, change.text));
    const std::string previous = CFSGATE_TRY(local.tree().read("corosync.conf"));
    const Rollback changed{text, {previous}};
    const std::vector<std::string> were_online = CFSGATE_TRY(local.daemon_status()).online;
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
    return check_lost_members(changed, were_online, CFSGATE_TRY(local.daemon_status()).online);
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
            const auto own = local.own_configuration();
            if (!status || status->ring.config_version != version || !own || *own != current)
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
    CFSGATE_TRY(roll_back_configuration(environment, restore));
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
    LocalNode& local = environment.local();
    const auto isolated = offline_among(CFSGATE_TRY(local.daemon_status()), await.nodes);
    std::vector<std::string> names;
    for (const Target& node : await.nodes) {
        names.push_back(node.name);
        if (!contains(isolated, node.name)) continue;
        // The membership shows whether the reload worked.
        [[maybe_unused]] const auto reloaded = environment.remote(node)->perform(ReloadCorosync{});
    }
    return await_online(environment, names, kReloadTimeout,
                        " did not rejoin with the new authkey; restart corosync there");
}

}  // namespace cfsgate::clients
