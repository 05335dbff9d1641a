// SPDX-License-Identifier: Apache-2.0
// Finds the states of another cluster, which a state sync must neither serve nor replace.
#pragma once

#include <set>

#include "replication/core/winner.h"

namespace cfsgate::replication {

/// Removes them from `contenders`, of which at least one remains.
std::set<Member> set_foreign_states_aside(Contenders& contenders);

}  // namespace cfsgate::replication
