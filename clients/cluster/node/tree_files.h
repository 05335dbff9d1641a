// SPDX-License-Identifier: Apache-2.0
// Files of the tree, through the daemon's control socket: without the mount, which may hang.
#pragma once

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "store/base/result.h"

namespace cfsgate::clients {

struct TreeItem {
    std::string name;
    bool is_directory = false;
};

/// Single requests to the daemon. The simulator implements them in memory.
class TreeAccess {
public:
    virtual ~TreeAccess() = default;

    /// Sorted by name.
    virtual Result<std::vector<TreeItem>> list(const std::string& directory) = 0;
    virtual Result<std::string> get(const std::string& path) = 0;
    virtual Status put(const std::string& path, const std::string& content) = 0;
    virtual Status move(const std::string& from, const std::string& to) = 0;
    virtual Status make_directory(const std::string& path) = 0;
    /// A file or an empty directory. Errors: NotFound.
    virtual Status remove(const std::string& path) = 0;
    /// Errors: Exists.
    virtual Status create_snapshot(const std::string& name) = 0;
};

/// Paths are relative to the root of the tree. Errors: the daemon's words.
class TreeFiles {
public:
    /// `control`: the daemon's socket.
    explicit TreeFiles(std::string control);
    explicit TreeFiles(std::shared_ptr<TreeAccess> access) : access_(std::move(access)) {}

    using Item = TreeItem;
    /// Sorted by name. Errors: NotFound, also for a directory whose parent is missing.
    Result<std::vector<Item>> list(const std::string& directory) const;
    /// Empty if the file is missing. A file that cannot be read now is never taken for a missing one.
    Result<std::string> read(const std::string& path) const;
    /// A file that is known to exist, or one that the daemon computes, such as .vmlist.
    Result<std::string> read_virtual(const std::string& name) const { return access_->get(name); }

    /// Makes the directories that it is in, where they are missing.
    Status write(const std::string& path, const std::string& content) const;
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
    std::shared_ptr<TreeAccess> access_;
};

}  // namespace cfsgate::clients
