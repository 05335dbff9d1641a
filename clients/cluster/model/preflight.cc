// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/model/preflight.h"

#include "clients/host/host_names.h"
#include "gateway/health/findings.h"
#include "store/pve/datacenter.h"

namespace cfsgate::clients {
namespace {

constexpr std::uint64_t kFreeForTree = 256ULL << 20;
constexpr std::uint64_t kWatchdogMs = 60'000;

std::string seconds_text(std::uint64_t milliseconds) {
    const std::uint64_t tenths = (milliseconds + 50) / 100;
    return std::to_string(tenths / 10) + "." + std::to_string(tenths % 10) + " s";
}

std::string shared_link(const Links& links, unsigned number, const std::string& traffic) {
    return "link " + std::to_string(number) + " shares its network with " + traffic +
           ", and congestion there can partition the cluster; " +
           (links.size() > 1 ? "prefer another link with 'cfsgate cluster link-priority'"
                             : "add a second link with 'cfsgate cluster link-add'");
}

}  // namespace

health::Finding check_timeouts(const CorosyncSettings& settings) {
    const std::uint64_t sum = settings.token_ms + settings.consensus_ms;
    const std::string found = "token " + seconds_text(settings.token_ms) + " + consensus " +
                              seconds_text(settings.consensus_ms) + " with " +
                              std::to_string(settings.node_names.size()) + " nodes";
    if (sum <= kWatchdogMs / 2) return health::passed("timeouts", found);
    return make_finding(
        health::problem("timeouts-long", "timeouts").as_warning(sum < kWatchdogMs),
        found +
            ": a node failure would stall the cluster for more than half of the 60 s watchdog "
            "timeout",
        "Lower token or token_coefficient (125) in /etc/pve/corosync.conf");
}

std::vector<Problem> problems_after_join(const ClusterState& state, const std::string& cluster) {
    std::vector<Problem> problems;
    if (state.local.free_bytes && *state.local.free_bytes < kFreeForTree) {
        problems.push_back(
            {"space",
             "only " + std::to_string(*state.local.free_bytes >> 20) +
                 " MiB are free for the cluster's store and the backup of this node's",
             "free some space in the file system of the state directory"});
    }
    const auto parsed = parse_corosync_conf(cluster);
    if (!parsed) return problems;
    const health::Finding timeouts = check_timeouts(corosync_settings(*parsed));
    if (timeouts.severity != responses::Severity::Passed)
        problems.push_back({"timeouts", timeouts.text(), "cfsgate cluster edit, on a member"});
    return problems;
}

std::vector<std::string> notes_on_shared_links(const JoinContact& peer, const Links& links) {
    std::vector<std::string> notes;
    const std::string migration =
        pve::datacenter_setting(peer.info.datacenter, "migration", "network");
    for (const auto& [number, link] : links) {
        if (!migration.empty() && address_in(migration, {link.address})) {
            notes.push_back(shared_link(links, number, "migrations"));
        }
        for (const auto& [storage, address] : peer.ways_to_storages) {
            if (address == link.address)
                notes.push_back(shared_link(links, number, "the storage " + storage));
        }
    }
    return notes;
}

}  // namespace cfsgate::clients
