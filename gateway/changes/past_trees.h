// SPDX-License-Identifier: Apache-2.0
// Loads the trees that commands compare with, or restore from.
#pragma once

#include <string>
#include <vector>

#include "gateway/changes/context.h"
#include "store/changeset/listing.h"
#include "store/history/history.h"
#include "store/history/saves/edit_search.h"

namespace cfsgate::gateway::daemon {

/// Hold ChangeContext::past_mutex as long as the state is in use.
Result<store::PastState> tree_at(const ChangeContext& context, const store::Position& position);
/// The tree in an unencrypted backup, in which the content of the files `purged` is unknown.
Result<store::PastState> tree_in_backup(const std::string& file,
                                        const std::vector<std::string>& purged);

/// Valid as long as `history` exists.
store::SaveSource save_source(const ChangeContext& context, const store::History& history);

}  // namespace cfsgate::gateway::daemon
