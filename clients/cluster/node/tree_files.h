// SPDX-License-Identifier: Apache-2.0
// Files of the tree, through the daemon's control socket: without the mount, which may hang.
#pragma once

#include <string>
#include <vector>

#include "store/base/result.h"

namespace cfsgate::clients {

/// Paths are relative to the root of the tree. Errors: the daemon's words.
class TreeFiles {
public:
    explicit TreeFiles(std::string control) : control_(std::move(control)) {}

    struct Item {
        std::string name;
        bool is_directory = false;
    };
    /// Sorted by name. Errors: NotFound, also for a directory whose parent is missing.
    Result<std::vector<Item>> list(const std::string& directory) const;
    /// Empty if the file is missing. A file that cannot be read now is never taken for a missing one.
    Result<std::string> read(const std::string& path) const;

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

private:
    Status make_parents(const std::string& directory) const;

    std::string control_;
};

}  // namespace cfsgate::clients
