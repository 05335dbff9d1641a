// SPDX-License-Identifier: Apache-2.0
// Finds the configuration that the two sides of a fork started from.
//
// History reaches back only so far, and a node can run without a majority for months. Before its first
// save there, it therefore lists its paths and their fingerprints in the file `ancestor`.
#pragma once

#include <optional>
#include <string>

#include "replication/core/lineage.h"
#include "replication/lineage/fork_file.h"
#include "store/base/files.h"

namespace cfsgate::replication {

inline constexpr const char* kAncestorFileName = "ancestor";

/// Does nothing if the file exists. Remove it when the state is replaced, or a majority has it.
/// `view` still has the configuration of `version`.
Status keep_ancestor(const std::string& directory, const store::ReadView& view, Version version,
                     Flush flush);

/// The configuration that this node had at `version`. None if neither the file nor history has it.
/// `present` is its current tree.
std::optional<Fingerprints> find_ancestor(const std::string& directory, const Lineage& lineage,
                                          Version version, const PathListing& present);

}  // namespace cfsgate::replication
