// SPDX-License-Identifier: Apache-2.0
// Erases content from the condensed history.
#pragma once

#include <set>
#include <string>
#include <utility>

#include "store/base/result.h"
#include "store/history/reports.h"
#include "store/history/saves/save_log.h"

namespace cfsgate::store {

/// Files, each under every name that it had. An inode number alone could mean another file after a
/// state transfer.
using NamedInodes = std::set<std::pair<std::string, InodeNumber>>;

/// The files that were ever at or below `path`, following renames in both directions through the
/// saves and through the journal up to `upto`.
Result<NamedInodes> files_ever_at(const PastSource& source, const std::string& path, Sequence upto);

/// Rewrites every saves file that holds content of `files`. Repeatable after an interruption.
Status purge_saves(const PastSource& source, const NamedInodes& files, PurgeReport& report);

}  // namespace cfsgate::store
