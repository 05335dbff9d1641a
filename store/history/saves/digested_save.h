// SPDX-License-Identifier: Apache-2.0
// Everything that grouping needs to know about the contents of a save, in a fixed size.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "store/history/saves/save.h"

namespace cfsgate::store {

/// Half of a SHA-256. With a weaker hash, a crafted change could be hidden from the audit log.
using ContentDigest = std::array<unsigned char, 16>;

/// All members are empty for an entry that is missing, purged or a directory.
struct ContentFacts {
    ContentDigest digest = {};
    /// The remaining members are set only for a guest's configuration.
    ContentDigest digest_without_lock = {};
    std::string lock = {};
    std::uint32_t pending_lines = 0;
};

/// A save that can be grouped, whether or not it still has its contents.
struct DigestedSave : Save {
    ContentFacts before_facts = {};
    ContentFacts after_facts = {};
    bool changes_pending = false;       ///< a VM's pending section
    bool changes_only_pending = false;  ///< and no other line

    void drop_contents();
};

/// `saves` must have their contents, and keep them.
std::vector<DigestedSave> digest_saves(std::vector<Save> saves);

/// False if either content is purged, unless both are the same version of a file.
bool is_same_content(const std::optional<SavedEntry>& one, const ContentFacts& one_facts,
                     const std::optional<SavedEntry>& other, const ContentFacts& other_facts);

}  // namespace cfsgate::store
