// SPDX-License-Identifier: Apache-2.0
// Files of the tree, through the daemon's control socket: without the mount, which may hang.
//
// Each change of a file is one step of the daemon's change-set engine. It is atomic, runs under the
// cluster lock that Proxmox VE uses for the file, and fails unless the file is still as it was read.
// Runtime files are exempt, because their services rewrite them all the time. An older daemon
// makes the change without these checks.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "store/base/result.h"

namespace cfsgate::clients {

struct TreeItem {
    std::string name;
    bool is_directory = false;
};

/// A file as a command has read it.
struct SeenFile {
    std::string path;
    std::optional<std::string> content;  ///< none if it was missing
    bool is_locked = false;              ///< by the command, so the daemon must not wait for that
};

/// Single requests to the daemon. The simulator implements them in memory.
class TreeAccess {
public:
    virtual ~TreeAccess() = default;

    /// Sorted by name.
    virtual Result<std::vector<TreeItem>> list(const std::string& directory) = 0;
    virtual Result<std::string> get(const std::string& path) = 0;
    virtual Status put(const SeenFile& file, const std::string& content) = 0;
    /// `to` must be missing.
    virtual Status move(const SeenFile& from, const std::string& to) = 0;
    virtual Status remove(const SeenFile& file) = 0;
    virtual Status make_directory(const std::string& path) = 0;
    /// It must be empty.
    virtual Status remove_directory(const std::string& path) = 0;
    /// Errors: Exists.
    virtual Status create_snapshot(const std::string& name) = 0;
};

/// Paths are relative to the root of the tree. Errors: the daemon's words.
class TreeFiles {
public:
    /// `control`: the daemon's socket.
    explicit TreeFiles(std::string control);
    explicit TreeFiles(std::shared_ptr<TreeAccess> access) : access_(std::move(access)) {}

    /// The same files, for a caller that holds the cluster locks of those that it changes.
    TreeFiles locked() const;

    using Item = TreeItem;
    /// Sorted by name. Errors: NotFound, also for a directory whose parent is missing.
    Result<std::vector<Item>> list(const std::string& directory) const;
    /// Empty if the file is missing. A file that cannot be read now is never taken for a missing one.
    Result<std::string> read(const std::string& path) const;
    /// A file that is known to exist, or one that the daemon computes, such as .vmlist.
    Result<std::string> read_virtual(const std::string& name) const { return access_->get(name); }

    /// Makes the directories that it is in, where they are missing.
    Status write(const std::string& path, const std::string& content) const;
    using Edit = std::function<Result<std::string>(const std::string&)>;
    /// Writes the result of `edit` for the file's content, if it differs.
    Status update(const std::string& path, const Edit& edit) const;
    /// Never replaces a file.
    Status move(const std::string& from, const std::string& to) const;
    Status make_directory(const std::string& path) const;
    /// Does nothing if it is missing.
    Status remove_file(const std::string& path) const;
    /// A directory with all that is in it, into one that may be there already. Does nothing if it is missing.
    Status move_all(const std::string& from, const std::string& to) const;
    /// With all that is in it. Does nothing if it is missing.
    Status remove_all(const std::string& path) const;
    /// Keeps the tree as it is now under this name. One that is there stays: with a time in its name it is that of a
    /// call that was killed within the same second.
    Status keep_snapshot(const std::string& name) const;
    /// Creates the directory and its parents, if they are missing.
    Status make_parents(const std::string& directory) const;

private:
    Result<SeenFile> see(const std::string& path) const;
    Status replace(const SeenFile& file, const std::string& content) const;

    std::shared_ptr<TreeAccess> access_;
    bool is_locked_ = false;
};

}  // namespace cfsgate::clients
