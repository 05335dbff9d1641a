// SPDX-License-Identifier: Apache-2.0
// Follows each VMID through history, because a guest's file need not show that its VMID was reused.
//
// A guest stays the same while its VMID exists after every edit, and if it is recreated as it was
// deleted. If history is incomplete, a guest can still be found to be another one, but never the same.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "gateway/changes/context.h"
#include "store/changeset/plan.h"

namespace cfsgate::gateway::daemon {

/// For a restore of `paths` from `then`, which is the state after the record `since`. Without one, only
/// the last nodes of deleted guests are found.
Result<std::map<std::uint32_t, store::GuestTrace>> trace_guests(const ChangeContext& context,
                                                                const store::PathListing& now,
                                                                const store::PathListing& then,
                                                                std::optional<Sequence> since,
                                                                const std::set<std::string>& paths);

}  // namespace cfsgate::gateway::daemon
