// SPDX-License-Identifier: Apache-2.0
#include "clients/diagnosis/hidden_files.h"

#include <fcntl.h>
#include <sys/mount.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <set>
#include <system_error>
#include <utility>
#include <vector>

#include "clients/terminal/output.h"
#include "store/base/mount_table.h"
#include "store/base/unique_fd.h"

namespace cfsgate::clients {
namespace {

constexpr const char* kMountPointCheck = "mount point";
constexpr std::size_t kHiddenNamesShown = 3;

bool is_export_mount(const MountEntry& mount, const std::string& p9_socket) {
    if (mount.type == "nfs") return mount.source.ends_with(":/etc/pve");
    return mount.type == "9p" && mount.source == p9_socket;
}

/// The sorted names in the directory under a mount. A missing directory has none, nor has a file.
Result<std::vector<std::string>> list_under_mount(const std::filesystem::path& place) {
    std::vector<std::string> names;
    // A copy of the parent's mount lacks the mounts below it.
    const UniqueFd parent(
        ::open_tree(AT_FDCWD, place.parent_path().c_str(), OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC));
    if (!parent.valid()) return fail_posix(errno, "open_tree");
    const auto directory =
        std::filesystem::path("/proc/self/fd") / std::to_string(parent.get()) / place.filename();
    std::error_code error;
    for (std::filesystem::directory_iterator entry(directory, error), end; !error && entry != end;
         entry.increment(error)) {
        names.push_back(entry->path().filename());
    }
    if (error && error.value() != ENOENT && error.value() != ENOTDIR) {
        return fail_posix(error.value(), "readdir");
    }
    std::erase(names, "lost+found");
    std::sort(names.begin(), names.end());
    return names;
}

health::Finding report_hidden_names(const std::string& place, std::vector<std::string> names) {
    std::string more;
    if (names.size() > kHiddenNamesShown) {
        more = " and " + std::to_string(names.size() - kHiddenNamesShown) + " more";
        names.resize(kHiddenNamesShown);
    }
    return make_finding(health::warning("files-hidden", kMountPointCheck),
                        "the mount at " + place + " hides " + joined(names) + more +
                            "; such files are on the local disk, not in the cluster file system",
                        "To list them, run: `unshare --mount sh -c 'umount -cl " + place +
                            "; ls -lAR " + place + "'`");
}

health::Finding report_not_inspected(const std::string& place, const Error& error) {
    return health::not_checked(
        kMountPointCheck, "cannot check for files hidden under " + place + ": " + error.detail);
}

}  // namespace

health::Findings check_hidden_files(const std::string& mount_point, const std::string& p9_socket) {
    const auto table = read_mount_table();
    if (!table) return {report_not_inspected(mount_point, table.error())};
    health::Findings findings;
    std::set<std::string> places;
    if (const auto own = to_mount_point(mount_point)) {
        places.insert(*own);
    } else if (own.error().code != Errno::NotFound) {
        findings.push_back(report_not_inspected(mount_point, own.error()));
    }
    for (const MountEntry& mount : *table) {
        if (is_export_mount(mount, p9_socket)) places.insert(mount.mount_point);
    }
    for (const std::string& place : places) {
        auto names = list_under_mount(place);
        if (!names) {
            findings.push_back(report_not_inspected(place, names.error()));
        } else if (!names->empty()) {
            findings.push_back(report_hidden_names(place, std::move(*names)));
        }
    }
    return findings;
}

}  // namespace cfsgate::clients
