// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/model/preflight.h"

#include "clients/host/corosync_settings.h"
#include "clients/host/diagnosis.h"
#include "clients/host/host_names.h"
#include "store/pve/datacenter.h"

namespace cfsgate::clients {
namespace {

constexpr std::uint64_t kFreeForTree = 256ULL << 20;

std::string shared_link(const Links& links, unsigned number, const std::string& traffic) {
    return "link " + std::to_string(number) + " shares its network with " + traffic +
           ", and congestion there can partition the cluster; " +
           (links.size() > 1 ? "prefer another link with 'cfsgate cluster link-priority'"
                             : "add a second link with 'cfsgate cluster link-add'");
}

}  // namespace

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
    const Diagnosis timeouts = check_timeouts(corosync_settings(*parsed));
    if (timeouts.level != Level::Ok) {
        problems.push_back({"timeouts", timeouts.text, "cfsgate cluster edit, on a member"});
    }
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
