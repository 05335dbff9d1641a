// SPDX-License-Identifier: Apache-2.0
#include "gateway/shadow/view_check.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "store/base/unique_fd.h"
#include "store/model/path.h"

namespace cfsgate::gateway::shadow {
namespace {

/// pmxcfs can change a file between the follower's read and ours, so one difference proves nothing.
constexpr int kComparisonsMax = 10;

Result<std::optional<Entry>> recorded_entry(const store::Store& store, const std::string& path) {
    const auto view = CFSGATE_TRY(store.read());
    const auto number = view->resolve(path);
    if (number) return std::optional(CFSGATE_TRY(store::entry_as_stored(*view, *number)));
    const Errno code = number.error().code;
    if (code == Errno::NotFound || code == Errno::NotDirectory) return std::optional<Entry>();
    return tl::unexpected(number.error());
}

tl::unexpected<Error> fail_mount_read(const std::string& path) {
    const int error = errno;
    return fail_posix(error, "cannot read " + path + " from pmxcfs");
}

Result<bool> has_mounted_content(int root, const std::string& path, const std::string& expected) {
    const UniqueFd file(::openat(root, path.c_str(), O_RDONLY | O_NOFOLLOW | O_CLOEXEC));
    if (!file.valid() && errno == ENOENT) return false;
    if (!file.valid()) return fail_mount_read(path);
    std::string content(expected.size() + 1, '\0');
    std::size_t filled = 0;
    while (filled < content.size()) {
        const ssize_t count = ::read(file.get(), &content[filled], content.size() - filled);
        if (count < 0 && (errno == ENOENT || errno == ESTALE)) return false;
        if (count < 0) return fail_mount_read(path);
        if (count == 0) break;
        filled += static_cast<std::size_t>(count);
    }
    content.resize(filled);
    return content == expected;
}

Result<bool> is_mounted_as(int root, const std::string& path, const std::optional<Entry>& entry) {
    struct statx info{};
    // The kernel caches attributes for a second, also after a change on another node.
    if (::statx(root, path.c_str(), AT_SYMLINK_NOFOLLOW | AT_STATX_FORCE_SYNC,
                STATX_TYPE | STATX_SIZE, &info) != 0) {
        if (errno == ENOENT || errno == ENOTDIR) return !entry;
        return fail_mount_read(path);
    }
    if (!entry) return false;
    if (entry->inode.is_directory()) return S_ISDIR(info.stx_mode);
    if (!S_ISREG(info.stx_mode) || info.stx_size != entry->content.size()) return false;
    return has_mounted_content(root, path, entry->content);
}

Status check_view_of(int root, const store::Store& store, Follower& follower,
                     const std::string& path) {
    // pmxcfs arbitrates its locks, and a lock must be released whatever the view is.
    if (is_lock_path(path)) return {};
    std::optional<Entry> previous;
    bool is_changing = false;
    for (int comparison = 0; comparison < kComparisonsMax; ++comparison) {
        CFSGATE_TRY(follower.catch_up());
        std::optional<Entry> entry = CFSGATE_TRY(recorded_entry(store, path));
        if (CFSGATE_TRY(is_mounted_as(root, path, entry))) return {};
        is_changing = is_changing || (comparison > 0 && entry != previous);
        previous = std::move(entry);
    }
    if (is_changing) {
        return fail(Errno::Busy, path + " is being changed; run the command again");
    }
    const std::string difference = path + " in pmxcfs's mount differs from the recorded state";
    follower.report_gap(difference);
    return fail(Errno::Busy, difference + "; see: cfsgate shadow status");
}

}  // namespace

Status check_view(int root, const store::Store& store, Follower& follower,
                  const Operation& operation) {
    if (const auto* rename = std::get_if<Rename>(&operation)) {
        CFSGATE_TRY(check_view_of(root, store, follower, rename->target));
    }
    return std::visit(
        [&](const auto& one) { return check_view_of(root, store, follower, one.path); }, operation);
}

}  // namespace cfsgate::gateway::shadow
