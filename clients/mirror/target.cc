// SPDX-License-Identifier: Apache-2.0
#include "clients/mirror/target.h"

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <utility>

#include "store/base/directories.h"
#include "store/base/list_files.h"
#include "store/files/file_io.h"
#include "store/model/path.h"

namespace cfsgate::clients::mirror {
namespace {

constexpr int kOpenDirectory = O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC;
/// The entry that is being prepared in the staging directory.
constexpr const char* kStaged = "new";

std::string marker_of(const struct stat& entry) {
    return (S_ISDIR(entry.st_mode) ? "d" : "f") + std::to_string(entry.st_ino);
}

/// Searchable by whoever may read the files, and not writable.
mode_t directory_mode(mode_t file_mode) { return (file_mode & 0444) | (file_mode & 0444) >> 2; }

Status checked(int result, const std::string& operation) {
    if (result != 0) return fail_posix(errno, operation);
    return {};
}

Status unlink_any(int directory, const std::string& name, const std::string& shown) {
    if (::unlinkat(directory, name.c_str(), 0) == 0 || errno == ENOENT) return {};
    if (errno == EISDIR && ::unlinkat(directory, name.c_str(), AT_REMOVEDIR) == 0) return {};
    return fail_posix(errno, "cannot remove " + shown);
}

Result<std::set<std::string>> list_names(int directory) {
    const auto names = CFSGATE_TRY(list_files(store::descriptor_path(directory), ""));
    return std::set<std::string>(names.begin(), names.end());
}

}  // namespace

Target::Target(const Declaration& declaration)
    : declaration_(declaration),
      name_(cfsgate::split_path(declaration.target).name),
      staging_name_("." + name_ + ".cfsgate-mirror") {}

Result<Target> Target::open(const Declaration& declaration) {
    Target target(declaration);
    const std::string parent = std::filesystem::path(declaration.target).parent_path();
    CFSGATE_TRY(cfsgate::make_directory(parent, 0755));
    CFSGATE_TRY(check_only_root_writes(parent));
    target.parent_ = CFSGATE_TRY(store::open_file(parent, O_RDONLY | O_DIRECTORY));
    CFSGATE_TRY(target.lock_staging());
    std::set<std::string> markers;
    if (Status surveyed = target.survey("", markers); !surveyed) {
        // Succeeds only for a staging directory that was never used.
        ::unlinkat(target.parent_.get(), target.staging_name_.c_str(), AT_REMOVEDIR);
        return tl::unexpected(std::move(surveyed).error());
    }
    CFSGATE_TRY(target.drop_markers_except(markers));
    target.was_empty_ = CFSGATE_TRY(target.make_directory("")).empty();
    return target;
}

Status Target::lock_staging() {
    const std::string path =
        std::filesystem::path(declaration_.target).replace_filename(staging_name_);
    if (::mkdirat(parent_.get(), staging_name_.c_str(), 0700) != 0 && errno != EEXIST) {
        return fail_posix(errno, "cannot create " + path);
    }
    staging_.reset(::openat(parent_.get(), staging_name_.c_str(), kOpenDirectory));
    if (!staging_.valid()) return fail_posix(errno, "cannot open " + path);
    if (::flock(staging_.get(), LOCK_EX | LOCK_NB) == 0) return {};
    if (errno != EWOULDBLOCK) return fail_posix(errno, "cannot lock " + path);
    return fail(Errno::Busy, declaration_.target + " is in use by a running mirror; stop it first");
}

Status Target::survey(const std::string& path, std::set<std::string>& markers) const {
    const Place place = CFSGATE_TRY(find(path));
    if (!place.entry) return {};
    markers.insert(marker_of(*place.entry));
    if (!S_ISDIR(place.entry->st_mode)) return {};
    struct stat staging{};
    CFSGATE_TRY(checked(::fstat(staging_.get(), &staging), "cannot inspect " + staging_name_));
    if (place.entry->st_dev != staging.st_dev) {
        return fail(Errno::Invalid, shown(path) + " is a mount point, so files cannot be renamed " +
                                        "into it; set target to a directory below it");
    }
    for (const std::string& name : CFSGATE_TRY(names_in(place, path))) {
        CFSGATE_TRY(survey(join_path(path, name), markers));
    }
    return {};
}

Status Target::drop_markers_except(const std::set<std::string>& markers) {
    for (const std::string& name : CFSGATE_TRY(list_names(staging_.get()))) {
        if (!markers.contains(name)) CFSGATE_TRY(unlink_any(staging_.get(), name, staging_name_));
    }
    return {};
}

std::string Target::shown(const std::string& path) const {
    return path.empty() ? declaration_.target : declaration_.target + "/" + path;
}

Result<std::optional<struct stat>> Target::inspect(int directory, const std::string& name,
                                                   const std::string& path) const {
    struct stat entry{};
    if (::fstatat(directory, name.c_str(), &entry, AT_SYMLINK_NOFOLLOW) != 0) {
        if (errno == ENOENT) return std::optional<struct stat>();
        return fail_posix(errno, "cannot inspect " + shown(path));
    }
    const bool is_marked = ::faccessat(staging_.get(), marker_of(entry).c_str(), F_OK, 0) == 0;
    // The administrator may have created the target itself.
    if (path.empty() ? S_ISDIR(entry.st_mode) : is_marked) return std::optional(entry);
    return fail(Errno::Exists, shown(path) +
                                   (S_ISLNK(entry.st_mode) ? " is a symbolic link"
                                                           : " was not written by this mirror") +
                                   "; move it away, or choose another target");
}

Result<Target::Place> Target::find(const std::string& path) const {
    Place place{UniqueFd(::fcntl(parent_.get(), F_DUPFD_CLOEXEC, 0)), name_, {}};
    if (!place.directory.valid()) return fail_posix(errno, "cannot open " + shown(path));
    std::string reached;
    place.entry = CFSGATE_TRY(inspect(place.directory.get(), place.name, reached));
    for (const std::string_view name : path_components(path)) {
        if (!place.entry || !S_ISDIR(place.entry->st_mode)) return Place();
        UniqueFd inner(::openat(place.directory.get(), place.name.c_str(), kOpenDirectory));
        if (!inner.valid()) return fail_posix(errno, "cannot open " + shown(reached));
        place.directory = std::move(inner);
        place.name = name;
        reached = join_path(reached, name);
        place.entry = CFSGATE_TRY(inspect(place.directory.get(), place.name, reached));
    }
    return place;
}

Result<std::set<std::string>> Target::names_in(const Place& place, const std::string& path) const {
    const UniqueFd directory(::openat(place.directory.get(), place.name.c_str(), kOpenDirectory));
    if (!directory.valid()) return fail_posix(errno, "cannot open " + shown(path));
    return list_names(directory.get());
}

Status Target::set_access(int descriptor, mode_t mode, const std::string& path) const {
    struct stat entry{};
    CFSGATE_TRY(checked(::fstat(descriptor, &entry), "cannot inspect " + shown(path)));
    // Each call would cause an inotify event.
    if (entry.st_uid != declaration_.uid || entry.st_gid != declaration_.gid) {
        CFSGATE_TRY(checked(::fchown(descriptor, declaration_.uid, declaration_.gid),
                            "cannot set the owner of " + shown(path)));
    }
    if ((entry.st_mode & ALLPERMS) == mode) return {};
    return checked(::fchmod(descriptor, mode), "cannot set the mode of " + shown(path));
}

/// Marks the staged entry and moves it to its place.
Status Target::publish(const Place& place, const std::string& path) {
    const std::string operation = "cannot write " + shown(path);
    const int staging = staging_.get();
    struct stat entry{};
    CFSGATE_TRY(checked(::fstatat(staging, kStaged, &entry, 0), operation));
    const std::string marker = marker_of(entry);
    CFSGATE_TRY(unlink_any(staging, marker, staging_name_));
    CFSGATE_TRY(checked(S_ISDIR(entry.st_mode)
                            ? ::mknodat(staging, marker.c_str(), S_IFREG | 0600, 0)
                            : ::linkat(staging, kStaged, staging, marker.c_str(), 0),
                        operation));
    if (::renameat(staging, kStaged, place.directory.get(), place.name.c_str()) != 0) {
        const int error = errno;
        CFSGATE_TRY(unlink_any(staging, marker, staging_name_));
        return fail_posix(error, operation);
    }
    return place.entry ? unlink_any(staging, marker_of(*place.entry), staging_name_) : Status();
}

/// Creates the missing parents, and removes an entry of the other kind.
Result<Target::Place> Target::make_room(const std::string& path, bool for_directory) {
    Place place = CFSGATE_TRY(find(path));
    if (!place.directory.valid()) {
        place.directory = CFSGATE_TRY(open_directory(std::filesystem::path(path).parent_path()));
        place.name = cfsgate::split_path(path).name;
    }
    if (place.entry && S_ISDIR(place.entry->st_mode) != for_directory) {
        CFSGATE_TRY(remove(path));
        place.entry.reset();
    }
    return place;
}

/// Creates it, and its parents, in place of whatever the mirror has there.
Result<UniqueFd> Target::open_directory(const std::string& path) {
    const Place place = CFSGATE_TRY(make_room(path, true));
    if (!place.entry) {
        CFSGATE_TRY(unlink_any(staging_.get(), kStaged, staging_name_));
        CFSGATE_TRY(
            checked(::mkdirat(staging_.get(), kStaged, 0700), "cannot create " + shown(path)));
    }
    UniqueFd directory(place.entry
                           ? ::openat(place.directory.get(), place.name.c_str(), kOpenDirectory)
                           : ::openat(staging_.get(), kStaged, kOpenDirectory));
    if (!directory.valid()) return fail_posix(errno, "cannot open " + shown(path));
    CFSGATE_TRY(set_access(directory.get(), directory_mode(declaration_.mode), path));
    if (!place.entry) CFSGATE_TRY(publish(place, path));
    return directory;
}

Result<std::set<std::string>> Target::make_directory(const std::string& path) {
    const UniqueFd directory = CFSGATE_TRY(open_directory(path));
    return list_names(directory.get());
}

Result<bool> Target::has(const std::string& path) const {
    return CFSGATE_TRY(find(path)).entry.has_value();
}

Result<bool> Target::holds(const std::string& path, std::string_view content) const {
    const Place place = CFSGATE_TRY(find(path));
    if (!place.entry || place.entry->st_mode != (S_IFREG | declaration_.mode) ||
        place.entry->st_uid != declaration_.uid || place.entry->st_gid != declaration_.gid ||
        std::cmp_not_equal(place.entry->st_size, content.size())) {
        return false;
    }
    // By the marker, which nobody else can replace.
    const std::string file = store::descriptor_path(staging_.get()) + "/" + marker_of(*place.entry);
    return CFSGATE_TRY(store::read_file(file, content.size())) == content;
}

Status Target::write(const std::string& path, std::string_view content) {
    if (path.empty()) {
        return fail(Errno::NotDirectory,
                    "base is a file; set it to the directory that holds the file");
    }
    const Place place = CFSGATE_TRY(make_room(path, false));
    CFSGATE_TRY(unlink_any(staging_.get(), kStaged, staging_name_));
    UniqueFd file(::openat(staging_.get(), kStaged, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
    if (!file.valid()) return fail_posix(errno, "cannot write " + shown(path));
    CFSGATE_TRY(store::write_all(file.get(), content, 0, shown(path)));
    CFSGATE_TRY(set_access(file.get(), declaration_.mode, path));
    CFSGATE_TRY(store::sync_data(file.get(), shown(path)));
    // Now, or watchers would get a second event.
    file.reset();
    CFSGATE_TRY(publish(place, path));
    changes_.insert(path);
    return {};
}

Status Target::remove(const std::string& path) {
    const Place place = CFSGATE_TRY(find(path));
    if (!place.entry) return {};
    if (S_ISDIR(place.entry->st_mode)) {
        // A foreign entry must not keep the others from being removed.
        Status result;
        for (const std::string& name : CFSGATE_TRY(names_in(place, path))) {
            Status removed = remove(join_path(path, name));
            if (result) result = std::move(removed);
        }
        CFSGATE_TRY(std::move(result));
    } else {
        changes_.insert(path);
    }
    CFSGATE_TRY(unlink_any(place.directory.get(), place.name, shown(path)));
    return unlink_any(staging_.get(), marker_of(*place.entry), staging_name_);
}

Status Target::destroy() {
    CFSGATE_TRY(remove(""));
    CFSGATE_TRY(drop_markers_except({}));
    return unlink_any(parent_.get(), staging_name_, staging_name_);
}

std::set<std::string> Target::take_changes() { return std::exchange(changes_, {}); }

}  // namespace cfsgate::clients::mirror
