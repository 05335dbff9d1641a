// SPDX-License-Identifier: Apache-2.0
// A path is safe if each directory on the way, from "/" on, belongs to root and lets nobody else
// write to it. Where others may write (/tmp), the sticky bit keeps them from renaming and removing
// what is not theirs, so an entry that belongs to root stays what it is. That each step is safe
// before the next one is looked at makes the answer last.
//
// An access control list needs no look of its own: where there is one, the group's bits of the mode
// are the most that it grants to anybody but the owner and the others. A default one cannot grant
// more than the mode with which a file is made.
#include "store/base/directories.h"

#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <climits>
#include <filesystem>
#include <optional>
#include <system_error>
#include <vector>

namespace cfsgate {
namespace {

constexpr mode_t kOthersWrite = S_IWGRP | S_IWOTH;
constexpr mode_t kModeAbove = 0755;
constexpr int kLinksMax = 40;  // as the kernel's

bool is_ours(const struct stat& info) { return info.st_uid == 0 || info.st_uid == ::geteuid(); }

tl::unexpected<Error> refuse_owner(const std::string& path, const struct stat& info) {
    return fail(Errno::NoAccess,
                path + ": insecure directory: owned by user " + std::to_string(info.st_uid) +
                    ", who could redirect root's writes to other files; choose a directory that "
                    "only root can write to, or run: chown -h root " +
                    path);
}

tl::unexpected<Error> refuse_mode(const std::string& path) {
    return fail(
        Errno::NoAccess,
        path +
            ": insecure directory: writable by group or others, who could redirect root's writes "
            "to other files; choose a directory that only root can write to, or run: chmod go-w " +
            path);
}

class Walk {
public:
    /// With `mode` what is missing is made, the last directory with it.
    Walk(const std::string& path, std::optional<mode_t> mode) { go_on_with(path, mode); }

    /// The directory at the end of the path.
    Result<struct stat> run() {
        while (true) {
            const struct stat info = CFSGATE_TRY(look_at_directory());
            if (ahead_.empty()) return info;
            const Step step = std::move(ahead_.back());
            ahead_.pop_back();
            if (step.name == "..") {
                at_.resize(at_.empty() ? 0 : at_.rfind('/'));
            } else {
                CFSGATE_TRY(enter(step, (info.st_mode & kOthersWrite) != 0));
            }
        }
    }

    const std::string& at() const { return at_.empty() ? kRoot : at_; }

private:
    struct Step {
        std::string name;
        std::optional<mode_t> mode;  ///< with which it is made where it is missing
    };

    void go_on_with(const std::filesystem::path& path, std::optional<mode_t> mode) {
        if (path.is_absolute()) at_.clear();
        const std::vector<std::filesystem::path> names(path.begin(), path.end());
        for (auto name = names.rbegin(); name != names.rend(); ++name) {
            if (name->empty() || *name == "." || *name == "/") continue;
            ahead_.push_back({name->string(), mode});
            if (mode) mode = kModeAbove;
        }
    }

    Result<struct stat> look_at_directory() const {
        struct stat info{};
        if (::lstat(at().c_str(), &info) != 0) return fail_posix(errno, at());
        if (!S_ISDIR(info.st_mode)) return fail_posix(ENOTDIR, at());
        if (!is_ours(info)) return refuse_owner(at(), info);
        const bool others_write = (info.st_mode & kOthersWrite) != 0;
        if (others_write && (info.st_mode & S_ISVTX) == 0) return refuse_mode(at());
        return info;
    }

    /// Goes to the entry, or to where it leads.
    Status enter(const Step& step, bool others_write) {
        const std::string path = at_ + "/" + step.name;
        struct stat info{};
        if (::lstat(path.c_str(), &info) != 0) {
            if (errno != ENOENT || !step.mode) return fail_posix(errno, path);
            if (::mkdir(path.c_str(), *step.mode) != 0 && errno != EEXIST) {
                return fail_posix(errno, path + ": cannot create directory");
            }
        } else if (S_ISLNK(info.st_mode)) {
            if (others_write && !is_ours(info)) return refuse_owner(path, info);
            return follow(path);
        }
        at_ = path;
        return {};
    }

    Status follow(const std::string& link) {
        if (++links_ > kLinksMax) return fail_posix(ELOOP, link);
        std::string target(PATH_MAX, '\0');
        const ssize_t size = ::readlink(link.c_str(), target.data(), target.size());
        if (size < 0) return fail_posix(errno, link);
        target.resize(static_cast<std::size_t>(size));
        // A directory that is missing there may be a disk that is not mounted.
        go_on_with(target, {});
        return {};
    }

    inline static const std::string kRoot = "/";

    std::string at_;           ///< without links; empty for the root
    std::vector<Step> ahead_;  ///< the next one last
    int links_ = 0;
};

Result<std::string> absolute(const std::string& path) {
    std::error_code error;
    const auto whole = std::filesystem::absolute(path, error);
    if (error) return fail_posix(error.value(), path);
    return whole.string();
}

}  // namespace

Status make_directory(const std::string& path, mode_t mode) {
    CFSGATE_TRY(Walk(CFSGATE_TRY(absolute(path)), mode).run());
    return {};
}

Status make_private(const std::string& directory) {
    constexpr mode_t kNotOwner = S_IRWXG | S_IRWXO;
    struct stat info{};
    if (::stat(directory.c_str(), &info) == 0 &&
        ((info.st_mode & kNotOwner) == 0 ||
         ::chmod(directory.c_str(), info.st_mode & ~kNotOwner) == 0)) {
        return {};
    }
    return fail_posix(errno, "cannot restrict " + directory + " to its owner");
}

Status check_only_root_writes(const std::string& directory) {
    Walk walk(CFSGATE_TRY(absolute(directory)), {});
    const struct stat info = CFSGATE_TRY(walk.run());
    if ((info.st_mode & kOthersWrite) != 0) return refuse_mode(walk.at());
    return {};
}

}  // namespace cfsgate
