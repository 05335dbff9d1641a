// SPDX-License-Identifier: Apache-2.0
// The directory that a mirror writes.
//
// Entries are prepared in a private staging directory beside it, and then renamed into place. Each one
// has a marker there, named after its inode number: a second hard link for a file, so that the number
// cannot be reused, and an empty file for a directory. An entry without a marker is never changed.
#pragma once

#include <sys/stat.h>

#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "clients/mirror/declaration.h"
#include "store/base/result.h"
#include "store/base/unique_fd.h"

namespace cfsgate::clients::mirror {

/// Paths are relative to the target; "" is the target itself. No link in it is followed.
/// Errors: Exists for an entry that the mirror did not write; system errors. Threads: one.
class Target {
public:
    /// Creates and locks the target. Refuses one with foreign entries before it changes anything in it.
    /// Errors: also Busy if another mirror writes it; NoAccess if others can write to its parent.
    static Result<Target> open(const Declaration& declaration);

    Result<bool> has(const std::string& path) const;
    /// Whether it is a file with this content and the declared owner and mode.
    Result<bool> holds(const std::string& path, std::string_view content) const;
    /// Replaces whatever is there. Creates missing parents, as does make_directory().
    Status write(const std::string& path, std::string_view content);
    /// Returns the names in it.
    Result<std::set<std::string>> make_directory(const std::string& path);
    /// Removes it with everything in it. It need not exist.
    Status remove(const std::string& path);
    /// Removes the target and the staging directory.
    Status destroy();

    /// The files written or removed since the last call.
    std::set<std::string> take_changes();
    bool was_empty() const { return was_empty_; }

private:
    /// An open parent directory, and the entry of a name in it.
    struct Place {
        UniqueFd directory;  ///< invalid if a parent is missing
        std::string name;
        std::optional<struct stat> entry;
    };

    explicit Target(const Declaration& declaration);
    Status lock_staging();
    Status survey(const std::string& path, std::set<std::string>& markers) const;
    Status drop_markers_except(const std::set<std::string>& markers);
    Result<std::optional<struct stat>> inspect(int directory, const std::string& name,
                                               const std::string& path) const;
    Result<Place> find(const std::string& path) const;
    Result<Place> make_room(const std::string& path, bool for_directory);
    Result<UniqueFd> open_directory(const std::string& path);
    Result<std::set<std::string>> names_in(const Place& place, const std::string& path) const;
    Status set_access(int descriptor, mode_t mode, const std::string& path) const;
    Status publish(const Place& place, const std::string& path);
    std::string shown(const std::string& path) const;

    Declaration declaration_;
    std::string name_;          ///< of the target in its parent
    std::string staging_name_;  ///< likewise
    UniqueFd parent_;
    UniqueFd staging_;
    std::set<std::string> changes_;
    bool was_empty_ = false;
};

}  // namespace cfsgate::clients::mirror
