// SPDX-License-Identifier: Apache-2.0
#include "clients/commands/recover_ha_locks.h"

#include <ctime>

#include "clients/instance/offline_store.h"
#include "store/model/cluster_id.h"
#include "store/model/limits.h"
#include "store/pve/ha_config.h"
#include "store/rescue/backup.h"
#include "store/rescue/ha_locks.h"
#include "store/store.h"
#include "store/tree/file_text.h"

namespace cfsgate::clients {
namespace {

Result<bool> are_of_one_cluster(const store::MemoryTree& one, const store::MemoryTree& other) {
    const std::string id(kClusterIdFile);
    const store::FileText own = CFSGATE_TRY(store::file_text(one, id));
    return store::cluster_of(one) == store::cluster_of(other) &&
           own == CFSGATE_TRY(store::file_text(other, id));
}

/// Returns whether the cluster uses HA. An error says why the tree may lack a lock that is in use.
Result<bool> copy_present_ha_locks(const Arguments& arguments, const store::DirectoryLock& held,
                                   store::MemoryTree& tree) {
    if (!store::Store::exists(arguments.state))
        return fail(Errno::NotFound, "this node has no previous store");
    const store::MemoryTree present = CFSGATE_TRY(read_locked_state(arguments, held)).tree;
    if (!CFSGATE_TRY(are_of_one_cluster(present, tree)))
        return fail(Errno::Invalid, "the previous store is not from the backup's cluster");
    CFSGATE_TRY(store::carry_over_ha_locks(present, tree));
    // The manager renews its lock for as long as any node has an agent lock.
    const auto* const manager = present.find(pve::kHaManagerLock);
    if (manager == nullptr) {
        const store::FileText resources =
            CFSGATE_TRY(store::file_text(present, pve::kHaResourcesFile));
        if (!resources || resources->empty()) return false;
        return fail(Errno::NotFound, "no node was the HA manager when the daemon stopped");
    }
    if (std::time(nullptr) > std::time_t{manager->inode.mtime} + limits::kLockSeconds)
        return fail(Errno::TimedOut, "those of the previous store have expired");
    return true;
}

}  // namespace

std::optional<std::string> keep_ha_locks(const Arguments& arguments,
                                         const store::DirectoryLock& held,
                                         store::MemoryTree& tree) {
    const auto uses_ha = copy_present_ha_locks(arguments, held, tree);
    if (!uses_ha) {
        return "the cluster's present HA locks are unknown (" + uses_ha.error().detail +
               "). If it uses HA, stop pve-ha-lrm and then pve-ha-crm on all nodes before you "
               "start the daemon, or the watchdog can reset them";
    }
    if (!*uses_ha) return {};
    return "the HA locks of the previous store were kept; start the daemon before HA changes its "
           "manager or uses another node";
}

}  // namespace cfsgate::clients
