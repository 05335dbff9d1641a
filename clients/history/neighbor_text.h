// SPDX-License-Identifier: Apache-2.0
// The notice about the edits that an undo leaves in place, and the command that undoes them.
#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <string>

#include "clients/cli/arguments.h"
#include "gateway/api/responses.h"

namespace cfsgate::clients {

/// Newest first, which is the order in which they can be undone.
using EditVersions = std::set<std::uint64_t, std::greater<>>;

/// "13,12,10"
std::string version_list(const EditVersions& versions);
/// It repeats the options that selected the instance, because another one has the same numbers.
std::string undo_edits_command(const Arguments& arguments, const EditVersions& versions);

/// Whole, printable lines; empty if there is nothing to report. `pending`: the selected edits, unless
/// they have been undone already. The offered command includes them.
std::string neighbor_notice(const Arguments& arguments, const responses::Neighbors& neighbors,
                            EditVersions pending);

}  // namespace cfsgate::clients
