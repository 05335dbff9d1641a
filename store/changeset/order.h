// SPDX-License-Identifier: Apache-2.0
// Turns a reviewed change set into steps, each possible after those before it.
#pragma once

#include <vector>

#include "store/changeset/change_set.h"
#include "store/changeset/plan.h"

namespace cfsgate::store {

/// A guest moves by one rename, and so does another file that is unchanged. Credentials and firewall
/// rules are written before what they protect, and HA learns of a guest last. Deletions follow the
/// writes, in the opposite order, unless they make room for one.
std::vector<Step> order_changes(const ChangeSet& changes);

}  // namespace cfsgate::store
