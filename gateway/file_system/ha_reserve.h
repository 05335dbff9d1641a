// SPDX-License-Identifier: Apache-2.0
// Room for the locks and the HA status files while the tree is at its size limits.
//
// A node whose HA services cannot write is fenced. The reserve limits the total of these entries, and
// not the tree's excess, because pmxcfs nodes can fill a tree to any size.
#pragma once

#include <string_view>

#include "store/base/result.h"
#include "store/store.h"

namespace cfsgate::gateway {

/// Whether the entry at `path` may use the reserve, and the reserve has room for `more`. It lists a
/// few directories, so call it only when the tree is full.
Result<bool> fits_ha_reserve(const store::ReadView& view, std::string_view path, store::Usage more);

}  // namespace cfsgate::gateway
