// SPDX-License-Identifier: Apache-2.0
// Tells a gap in history from a state transfer.
//
// Both leave a Jump and the differences between two states. After a state transfer, other nodes have the
// single edits. After a gap, this store has lost them with a part of its journal, or a shadow has missed
// them.
#pragma once

#include "store/model/origin.h"

namespace cfsgate::store {

/// The stored source of the takeover with which a shadow closes a gap.
inline constexpr const char* kShadowGapSource = "pmxcfs after a gap";

/// The origin of the saves that bridge a gap. Saves files store it like any other, and earlier releases
/// ignore it, because an origin without a front end is no author.
inline Origin gap_origin() { return {.user = "gap"}; }

inline bool is_gap_origin(const Origin& origin) {
    return origin.door == Door::Unknown && origin.user == gap_origin().user;
}

}  // namespace cfsgate::store
