// SPDX-License-Identifier: Apache-2.0
#include "clients/host/host_install.h"

#include <fcntl.h>
#include <grp.h>
#include <pwd.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <optional>
#include <utility>

#include "store/base/display.h"
#include "store/base/files.h"
#include "store/files/file_io.h"
#include "store/model/path.h"

namespace cfsgate::clients {
namespace {

constexpr int kWithoutLinks = O_NOFOLLOW | O_CLOEXEC;

struct HostWrite {
    std::string path;
    HostFile file;
    bool exists = false;
};

/// A name in an open directory, so that its parents cannot be exchanged for links.
struct HostPlace {
    UniqueFd directory;
    std::string name;
    std::string shown;
};

/// Errors: NotFound if a parent is missing.
Result<HostPlace> open_host_place(const std::string& root, const std::string& path) {
    UniqueFd directory = CFSGATE_TRY(store::open_file(root + "/", O_RDONLY | O_DIRECTORY));
    const std::vector<std::string_view> names = path_components(path);
    std::string shown = root;
    for (std::size_t i = 0; i + 1 < names.size(); ++i) {
        const std::string name(names[i]);
        shown += "/" + name;
        UniqueFd next(
            ::openat(directory.get(), name.c_str(), O_RDONLY | O_DIRECTORY | kWithoutLinks));
        if (!next.valid()) return fail_posix(errno, shown);
        directory = std::move(next);
    }
    return HostPlace{std::move(directory), std::string(names.back()), root + path};
}

/// The entry that is at `path` now. Its content is cut off after `bytes_max`.
Result<HostFile> read_present_file(const std::string& root, const std::string& path,
                                   std::size_t bytes_max) {
    const HostPlace place = CFSGATE_TRY(open_host_place(root, path));
    struct stat info{};
    if (::fstatat(place.directory.get(), place.name.c_str(), &info, AT_SYMLINK_NOFOLLOW) != 0)
        return fail_posix(errno, place.shown);
    HostFile file{info.st_mode, info.st_uid, info.st_gid};
    if (S_ISREG(file.mode)) file.content = CFSGATE_TRY(read_small_file(place.shown, bytes_max));
    std::error_code error;
    if (S_ISLNK(file.mode)) file.content = std::filesystem::read_symlink(place.shown, error);
    if (error) return fail_posix(error.value(), place.shown);
    return file;
}

/// A reinstalled host can have given the recorded numbers to other accounts.
Status match_owner_by_name(const std::string& path, HostFile& file) {
    const auto unknown = [&](const std::string& account) {
        return fail(Errno::NotFound, path + ": its " + account +
                                         " does not exist on this host; create it, or install the "
                                         "package that does");
    };
    // NOLINTBEGIN(concurrency-mt-unsafe): recover has one thread
    if (file.user != std::to_string(file.uid)) {
        const passwd* const user = ::getpwnam(file.user.c_str());
        if (user == nullptr) return unknown("owner " + file.user);
        file.uid = user->pw_uid;
    }
    if (file.group != std::to_string(file.gid)) {
        const group* const found = ::getgrnam(file.group.c_str());
        if (found == nullptr) return unknown("group " + file.group);
        file.gid = found->gr_gid;
    }
    // NOLINTEND(concurrency-mt-unsafe)
    return {};
}

/// Nothing if the target needs no change. An existing parent of a selected path never does.
Result<std::optional<HostWrite>> plan_host_write(const std::string& root, HostWrite write,
                                                 bool is_selected) {
    HostFile& file = write.file;
    const auto present = read_present_file(root, write.path, file.content.size() + 1);
    if (!present && present.error().code != Errno::NotFound) return tl::unexpected(present.error());
    write.exists = present.has_value();
    if (present && present->is_directory() && !file.is_directory())
        return fail(Errno::IsDirectory, root + write.path + " is a directory; move it away");
    if (present && !present->is_directory() && file.is_directory()) {
        return fail(Errno::NotDirectory,
                    root + write.path + " is a link or file instead of a directory; move it away");
    }
    if (present && !is_selected) return std::optional<HostWrite>();
    if (root.empty()) CFSGATE_TRY(match_owner_by_name(write.path, file));
    const bool is_same = present && present->mode == file.mode && present->uid == file.uid &&
                         present->gid == file.gid && present->content == file.content;
    return is_same ? std::nullopt : std::optional(std::move(write));
}

/// Changing the owner clears the set-user-ID bit, so the mode comes second.
Status set_owner_and_mode(int fd, const HostFile& file, const std::string& shown) {
    if (::fchown(fd, file.uid, file.gid) != 0 || ::fchmod(fd, file.mode & ALLPERMS) != 0 ||
        ::fsync(fd) != 0) {
        return fail_posix(errno, shown);
    }
    return {};
}

Status write_host_directory(const HostPlace& place, const HostWrite& write) {
    const int parent = place.directory.get();
    if (!write.exists && ::mkdirat(parent, place.name.c_str(), 0700) != 0)
        return fail_posix(errno, place.shown);
    const UniqueFd fd(::openat(parent, place.name.c_str(), O_RDONLY | O_DIRECTORY | kWithoutLinks));
    if (!fd.valid()) return fail_posix(errno, place.shown);
    return set_owner_and_mode(fd.get(), write.file, place.shown);
}

Status create_host_file(const HostPlace& place, const char* name, const HostFile& file) {
    const int parent = place.directory.get();
    if (S_ISLNK(file.mode)) {
        if (::symlinkat(file.content.c_str(), parent, name) != 0 ||
            ::fchownat(parent, name, file.uid, file.gid, AT_SYMLINK_NOFOLLOW) != 0) {
            return fail_posix(errno, place.shown);
        }
        return {};
    }
    const UniqueFd fd(::openat(parent, name, O_WRONLY | O_CREAT | O_EXCL | kWithoutLinks, 0));
    if (!fd.valid()) return fail_posix(errno, place.shown);
    CFSGATE_TRY(store::write_all(fd.get(), file.content, 0, place.shown));
    return set_owner_and_mode(fd.get(), file, place.shown);
}

/// Replaces a link instead of writing through it, and never a file that has appeared meanwhile.
Status write_host_file(const HostPlace& place, const HostWrite& write) {
    const int parent = place.directory.get();
    const std::string temporary = ".cfsgate-part-" + std::to_string(::getpid());
    Status done = create_host_file(place, temporary.c_str(), write.file);
    const char* const name = place.name.c_str();
    if (done && (write.exists ? ::renameat(parent, temporary.c_str(), parent, name)
                              : ::linkat(parent, temporary.c_str(), parent, name, 0)) != 0) {
        done = fail_posix(errno, place.shown);
    }
    if (::unlinkat(parent, temporary.c_str(), 0) != 0 && errno != ENOENT && done)
        return fail_posix(errno, place.shown + ": cannot remove " + temporary);
    return done;
}

}  // namespace

Result<std::vector<std::string>> install_host_files(const HostFiles& host,
                                                    const HostInstall& install) {
    for (const std::string& path : install.paths) {
        if (path.empty() || host.files.contains(path)) continue;
        return fail(Errno::NotFound, "the backup has no " + path + "; see --list");
    }
    std::vector<HostWrite> writes;
    std::vector<std::string> differing;
    for (const auto& entry : host.files) {
        const std::string& path = entry.first;
        const auto selects = [&](const std::string& one) { return is_within(path, one); };
        const auto needs = [&](const std::string& one) { return is_within(one, path); };
        const bool is_selected = std::ranges::any_of(install.paths, selects);
        if (!is_selected && std::ranges::none_of(install.paths, needs)) continue;
        auto write = CFSGATE_TRY(plan_host_write(install.root, {path, entry.second}, is_selected));
        if (write && write->exists) differing.push_back(install.root + path);
        if (write) writes.push_back(std::move(*write));
    }
    if (!differing.empty() && !install.overwrite) {
        return fail(Errno::Exists, "the content, owner or mode of " + joined(differing) +
                                       " differs from the backup; use --overwrite to replace it");
    }
    std::vector<std::string> changed;
    for (const HostWrite& write : writes) {
        const HostPlace place = CFSGATE_TRY(open_host_place(install.root, write.path));
        CFSGATE_TRY(write.file.is_directory() ? write_host_directory(place, write)
                                              : write_host_file(place, write));
        if (::fsync(place.directory.get()) != 0) return fail_posix(errno, place.shown);
        changed.push_back(place.shown);
    }
    return changed;
}

}  // namespace cfsgate::clients
