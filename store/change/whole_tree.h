// SPDX-License-Identifier: Apache-2.0
// Replaces a store's tree with one that is in memory as a whole.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "store/change/takeover_types.h"
#include "store/tree/read_view.h"

namespace cfsgate::store {

/// `entries`: all but the root, ascending by inode.
std::string encoded_index_of(const TreeHead& head, std::span<const Entry> entries);

/// The takeover that turns `present` into that tree. The caller sets `from`.
Result<Takeover> takeover_of_whole_tree(const ReadView& present, const TreeHead& head,
                                        std::vector<Entry> entries);

}  // namespace cfsgate::store
