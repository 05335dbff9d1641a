// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <utility>

#include "store/base/result.h"

namespace cfsgate::store {

/// Not ".new", under which administrators stage a database.
inline constexpr const char* kNewDatabaseSuffix = ".cfsgate-tmp";

/// A temporary database with a fixed name in a locked state directory. The destructor deletes it
/// unless it was renamed.
class NewDatabase {
public:
    explicit NewDatabase(std::string path) : path_(std::move(path)) {}
    ~NewDatabase();
    NewDatabase(const NewDatabase&) = delete;
    NewDatabase& operator=(const NewDatabase&) = delete;
    NewDatabase(NewDatabase&&) = delete;
    NewDatabase& operator=(NewDatabase&&) = delete;

    const std::string& path() const { return path_; }
    /// Creates the empty file with mode 0600, after deleting what a crash has left.
    Status create() const;
    Status sync() const;
    /// Replaces `target`, which is in the same directory. Durable on return.
    Status rename_to(const std::string& target) const;

private:
    /// Deletes every file whose name starts with this one's.
    void remove() const;

    const std::string path_;
};

/// fsync() of a file or directory.
Status sync_path(const std::string& path);

}  // namespace cfsgate::store
