// SPDX-License-Identifier: Apache-2.0
// Sentences for a plan's effects that need history: signs that the administrator has chosen another
// state than the one they mean. They never refuse, so unreadable history blocks no recovery.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "gateway/changes/context.h"
#include "store/changeset/listing.h"
#include "store/history/saves/edits.h"

namespace cfsgate::gateway::daemon {

/// Names an edit that saved a file within `path` both up to the record `position` and soon after it.
std::optional<std::string> note_on_unfinished_edit(const ChangeContext& context,
                                                   const std::string& path, Sequence position);

/// A guest's HA settings are in a shared file, so selecting the guest's last edit passes over them.
std::optional<std::string> note_on_later_ha_change(const ChangeContext& context,
                                                   const store::PathListing& now,
                                                   const store::Edit& edit, std::uint32_t vmid);

}  // namespace cfsgate::gateway::daemon
