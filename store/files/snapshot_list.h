// SPDX-License-Identifier: Apache-2.0
// The names of the snapshots in a state directory.
//
//   snapshot.SEQUENCE               automatic; a start rebuilds the tree from the newest
//   lost.snapshot.SEQUENCE          a tree that another node's has replaced; the newest four stay
//   lost.old.snapshot.SEQUENCE      the same, if that tree was most likely just older; the newest four stay
//   named.NAME.snapshot.SEQUENCE    made by an administrator, or by the guard (NAME is guard-TIME)
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "store/base/result.h"
#include "store/model/inode.h"

namespace cfsgate::store {

/// Snapshots under this prefix hold trees that lost to another member's.
inline constexpr const char* kLostTreePrefix = "lost.";
inline constexpr const char* kOldTreePrefix = "lost.old.";
inline constexpr const char* kNamedSnapshotPrefix = "named.";
inline constexpr const char* kGuardNamePrefix = "guard-";

enum class SnapshotKind : std::uint8_t { Automatic, Lost, Named };
std::string_view to_string(SnapshotKind kind);

struct SnapshotFile {
    std::string file;  ///< in the state directory
    std::string name;  ///< as commands call it: NAME of a named one, else the file's name
    SnapshotKind kind = SnapshotKind::Automatic;
    Sequence journal;  ///< the last journal record that is in it
    std::uint64_t bytes = 0;
    std::int64_t written = 0;  ///< when, in seconds since 1970
};

/// All of them, oldest first. One that goes away meanwhile is left out.
Result<std::vector<SnapshotFile>> list_snapshots(const std::string& directory);

/// Letters, digits, '-' and '_', at most 64, and a letter among them: so it is no version.
bool is_snapshot_name(std::string_view name);
std::string named_snapshot_file(const std::string& name, Sequence journal);

/// None unless `file` is exactly the name of a snapshot. Size and time are left at 0.
std::optional<SnapshotFile> parse_snapshot_file_name(const std::string& file);

}  // namespace cfsgate::store
