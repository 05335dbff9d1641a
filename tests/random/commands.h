// SPDX-License-Identifier: Apache-2.0
// An act as a person does it, and as the daemon is asked for it.
#pragma once

#include <cstdint>
#include <string>

#include "store/base/json.h"
#include "tests/random/act.h"

namespace cfsgate::sequences {

/// A line for a shell. $M is the mount, $S the state directory, $B one for backups, $V1 and $T1 are
/// marks.
std::string command_of(const Act& act);

/// The statements of SetRow, DeleteRow and Vacuum, and the content that SetRow stores.
std::string sql_of(const Act& act, bool row_exists);
std::string row_text(std::uint64_t number);

/// Of the control socket, for what is done on the mount or to snapshots.
nlohmann::json request_of(const Act& act);

}  // namespace cfsgate::sequences
