// SPDX-License-Identifier: Apache-2.0
// A save: the effect of one journal record on one path that history keeps.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "store/model/inode.h"
#include "store/model/operation.h"
#include "store/model/origin.h"
#include "store/model/path.h"

namespace cfsgate::store {

/// An entry at one point in time. Copies share the content.
struct SavedEntry {
    InodeNumber inode;
    Version version;
    NodeId writer;
    std::uint32_t mtime = 0;
    std::uint32_t size = 0;
    EntryType type = EntryType::File;
    bool purged = false;
    /// Null for a directory, for purged content, and if the reader did not ask for it.
    std::shared_ptr<const std::string> content = {};

    bool is_directory() const { return type == EntryType::Directory; }
    std::string_view text() const { return content ? *content : std::string_view(); }
    void purge() {
        purged = !is_directory();
        content.reset();
    }
};

/// Entries by path, without the root.
using PathTree = std::unordered_map<std::string, SavedEntry>;

/// A state of the tree. `time` is the timestamp of the change that produced it.
struct HistoryPoint {
    Sequence sequence;
    Version version{1};
    std::uint32_t time = 0;
};

/// The values are stored.
enum class SaveKind : std::uint8_t {
    Whole = 0,        ///< any change that is not listed below
    Partial = 1,      ///< a write at an offset, which may continue the preceding one
    Transferred = 2,  ///< one of the differences that follow a Jump
    Jump =
        3,  ///< no path: a state transfer or a gap in the journal skipped the states after `from`
};

/// A lock in priv/lock expires unless it is renewed.
inline constexpr std::uint32_t kLockLeaseSeconds = 120;
/// No grouping rule joins saves that are further apart. A guest's lock lasts for a whole backup.
inline constexpr std::int64_t kEditSecondsMax = 24LL * 3600;

/// What the journal shows of how a save was made, even if it has no origin.
struct SaveHints {
    /// It renamed NAME.tmp.PID, as Proxmox VE does; 0 otherwise.
    std::uint32_t writer_pid = 0;
    /// Such a save was made while its node held the file's lock, taken at this version; 0 otherwise.
    Version locked_at = {};
    bool makes_backup = false;  ///< it renamed the file to an editor's backup

    friend bool operator==(const SaveHints&, const SaveHints&) = default;
};

struct Save {
    SaveKind kind = SaveKind::Whole;
    Sequence sequence;
    Version version;  ///< the tree's, afterwards
    Stamp stamp;
    Origin origin = {};
    std::string path = {};
    /// A rename is two saves, and so is a guest that a state transfer has moved. Each names the
    /// other's path here.
    std::string other_path = {};
    std::optional<SavedEntry> before = {};
    std::optional<SavedEntry> after = {};
    HistoryPoint from = {};  ///< only for a Jump
    SaveHints hints = {};
};

/// The paths that condensed history omits: runtime state, and the administrator's patterns.
struct IgnoredPaths {
    /// Shell patterns. A pattern that matches a directory also matches its contents.
    std::vector<std::string> patterns;

    bool contains(const std::string& path) const;
};

}  // namespace cfsgate::store
