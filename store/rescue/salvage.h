// SPDX-License-Identifier: Apache-2.0
// Finds the best tree that the files of a state directory still give, whatever has happened to them. Changes
// nothing, and works on read-only media.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "store/files/state_file.h"
#include "store/recovery/plan.h"
#include "store/rescue/mending.h"

namespace cfsgate::store {

struct SalvageOptions {
    /// Also rebuilds the tree from snapshot and journal and compares: finds damage in tree.mdb that
    /// breaks no rule of the tree. Without it only what a start would read is read, if that is well.
    bool thorough = true;
    std::function<std::string()> boot_id;  ///< empty: this boot
};

struct Salvage {
    MemoryTree tree;     ///< the newest good one, mended
    std::string source;  ///< of what it was made, in words

    StateFile state;  ///< as read, or put together from what the other files say
    bool state_known = false;

    std::vector<Finding> damage;      ///< what is wrong with files
    Mending mending;                  ///< what was wrong with the tree
    std::vector<Finding> lost;        ///< changes that nothing has any more
    std::vector<std::string> unused;  ///< files that cannot belong to a good store any more
    bool has_leftovers = false;       ///< newer files were ignored in favor of an unpacked archive
    Sequence last_known;              ///< the last journal record that anything tells of
    Version newest_known;             ///< the newest version of the tree that anything tells of
    std::uint64_t last_segment = 0;   ///< the highest number of a segment

    /// A start finds nothing wrong either.
    bool is_well() const { return damage.empty() && mending.nothing() && lost.empty(); }
    bool loses_something() const { return !lost.empty() || !mending.taken_out.empty(); }
};

/// The newest tree. The caller has seen to it that nobody uses the directory. Errors: NotFound where
/// there is no store; Corrupt where no tree can be had at all, or only with a loss that `loss` does not
/// accept; leftover_refusal(); InputOutput and what the system says.
Result<Salvage> read_stopped_store(const std::string& directory, Loss loss,
                                   const SalvageOptions& options = {});

/// read_stopped_store() that accepts any loss.
Result<Salvage> salvage(const std::string& directory, const SalvageOptions& options = {});

}  // namespace cfsgate::store
