// SPDX-License-Identifier: Apache-2.0
// Tells an undo's preview why the edit may not be the whole operation.
#pragma once

#include "gateway/api/responses.h"
#include "gateway/changes/context.h"
#include "store/history/saves/edits.h"

namespace cfsgate::gateway::daemon {

/// Sets `neighbors` and `other_beginnings`. Neighbors never prevent an undo, so a failed search is
/// reported as an incomplete list. Takes ChangeContext::past_mutex.
void describe_boundaries(const ChangeContext& context, const store::Edit& edit,
                         responses::Restored& response);

}  // namespace cfsgate::gateway::daemon
