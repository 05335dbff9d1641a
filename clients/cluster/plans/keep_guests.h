// SPDX-License-Identifier: Apache-2.0
// The guests of a host that joins a cluster, and the storages with their disks. No I/O.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "clients/cluster/formats/guests.h"
#include "clients/cluster/model/plan.h"
#include "store/base/result.h"

namespace cfsgate::clients {

/// The guests and storages of a tree.
struct GuestWorld {
    std::set<std::uint64_t> ids;
    std::string storages;    ///< the text of storage.cfg
    std::string datacenter;  ///< the text of datacenter.cfg, which has the range of ids
};

enum class TakenIds : std::uint8_t { Refuse, Renumber };

/// The guests of a host before it joins.
struct OwnGuests {
    std::vector<Guest> guests;
    std::string storages;  ///< the text of its storage.cfg
    /// Firewall rules of guests that an interrupted join has brought without them, by their ids in the cluster.
    std::map<std::string, std::string> rules = {};
};
/// Leaves of what an interrupted join has saved only what the cluster lacks. `there`: the guests of this node in the
/// cluster's tree.
void leave_missing(OwnGuests& own, const std::vector<Guest>& there);
/// For a file that outlives an interrupted join, when the host's own tree is gone already.
std::string saved_text(const OwnGuests& own);
/// Errors: Invalid.
Result<OwnGuests> read_own_guests(std::string_view text);

struct KeptGuests {
    std::vector<Action> actions;  ///< once this node has the cluster's tree
    std::vector<Problem> problems;
    std::vector<std::string> notes;
    std::string own;  ///< saved_text() of what they come from
};

/// The storages that its guests use come along, for this node alone, unless the cluster has the same ones.
KeptGuests keep_guests(const std::string& node, const OwnGuests& own, const GuestWorld& cluster,
                       TakenIds taken);
/// The cluster's storage.cfg with these storages of the host. `own`: the host's storage.cfg. Errors: Exists, where
/// the cluster has another one of the same name.
Result<std::string> with_storages(const std::string& node, const std::string& own,
                                  const std::string& cluster,
                                  const std::vector<std::string>& names);

}  // namespace cfsgate::clients
