// SPDX-License-Identifier: Apache-2.0
// Plans how the guests of a joining host get into the cluster, with what they need. No I/O.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "clients/cluster/formats/guests.h"
#include "clients/cluster/model/plan.h"
#include "store/base/result.h"
#include "store/pve/file_table.h"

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
    /// Firewall rules that an interrupted join has not written, by the VMIDs in the cluster.
    std::map<std::string, std::string> rules = {};
    pve::Files files = {};  ///< those of pve::files_for_import(), including credentials
    bool is_saved = false;  ///< by an earlier join, which has replaced the host's store
};

/// Adds the files that the guests depend on. `read` returns an empty text for a missing file.
Result<OwnGuests> with_dependencies(
    std::vector<Guest> guests, const std::function<Result<std::string>(const std::string&)>& read);
/// Drops what an interrupted join has already imported. `there`: this node's guests in the cluster.
void leave_missing(OwnGuests& own, std::vector<Guest> there);
/// Errors: Busy, which names the guests that were created, changed or deleted in between.
Status check_unchanged(const OwnGuests& planned, const OwnGuests& now);
/// For a file that outlives an interrupted join, which may have replaced the host's own store.
std::string saved_text(const OwnGuests& own);
/// Errors: Invalid.
Result<OwnGuests> read_own_guests(std::string_view text);

struct KeptGuests {
    std::vector<Action> actions;  ///< to run once this node is in sync with the cluster
    std::vector<Problem> problems;
    std::vector<std::string> warnings;
    std::vector<std::string> notes;
    std::string own;        ///< saved_text() of the host's guests
    bool is_saved = false;  ///< see OwnGuests
};

KeptGuests keep_guests(const std::string& node, const OwnGuests& own, const GuestWorld& cluster,
                       TakenIds taken);

}  // namespace cfsgate::clients
