// SPDX-License-Identifier: Apache-2.0
#include "clients/history/plain_files.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <map>
#include <sstream>
#include <utility>

#include "store/base/files.h"
#include "store/files/file_io.h"
#include "store/model/embedded_secrets.h"
#include "store/model/limits.h"
#include "store/model/path.h"
#include "store/model/path_rules.h"

namespace cfsgate::clients {
namespace {

/// Restoring from half a checkout would delete the other half.
constexpr const char* kIncompleteMark = ".cfsgate-checkout-incomplete";
/// Lists the files that a checkout omitted, each ended by a NUL, so that a restore keeps them.
constexpr const char* kPurgedList = ".cfsgate-purged";
/// Never the number of an entry in the live tree, which a restore would take for a rename.
constexpr std::uint64_t kFirstPlainInode = 1ULL << 60;
constexpr std::array<std::string_view, 12> kSkippedAtTop{
    kPurgedList, ".clusterlog", ".debug", ".members", ".rrd",   ".version",
    ".vmlist",   ".git",        "local",  "lxc",      "openvz", "qemu-server"};

Result<std::vector<std::string>> names_in(const std::string& directory) {
    std::vector<std::string> names = CFSGATE_TRY(store::list_files(directory, ""));
    std::erase_if(names, [](const std::string& name) { return name == "." || name == ".."; });
    return names;
}

Status set_plain_mtime(const std::string& file, std::uint32_t mtime) {
    const std::array<timespec, 2> times{timespec{0, UTIME_OMIT}, timespec{mtime, 0}};
    if (::utimensat(AT_FDCWD, file.c_str(), times.data(), AT_SYMLINK_NOFOLLOW) == 0) return {};
    return fail_posix(errno, file);
}

Status write_plain_entry(const Entry& entry, const std::string& path, const std::string& file) {
    const bool is_secret =
        is_private_path(path) ||
        (classify_path(path) == PathClass::Credentials && path.ends_with(".key"));
    if (entry.inode.is_directory()) {
        if (::mkdir(file.c_str(), is_secret ? 0700 : 0750) == 0) return {};
        return fail_posix(errno, file);
    }
    const UniqueFd fd = CFSGATE_TRY(
        store::open_file(file, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW, is_secret ? 0600 : 0640));
    std::string content = entry.content;
    content.resize(entry.inode.size);
    CFSGATE_TRY(store::write_all(fd.get(), content, 0, file));
    return set_plain_mtime(file, entry.inode.mtime);
}

Status make_empty_directory(const std::string& directory) {
    if (::mkdir(directory.c_str(), 0750) == 0) return {};
    if (errno != EEXIST) return fail_posix(errno, directory);
    if (CFSGATE_TRY(names_in(directory)).empty()) return {};
    return fail(Errno::NotEmpty, directory + ": not empty; name a new or empty directory");
}

Result<Entry> read_plain_entry(const std::string& file, const struct stat& info) {
    Entry entry;
    entry.inode.mtime =
        static_cast<std::uint32_t>(std::clamp<std::int64_t>(info.st_mtime, 0, UINT32_MAX));
    if (S_ISDIR(info.st_mode)) {
        entry.inode.type = EntryType::Directory;
        return entry;
    }
    if (!S_ISREG(info.st_mode)) {
        return fail(Errno::Invalid,
                    file + ": the cluster file system cannot hold links or special files");
    }
    entry.content = CFSGATE_TRY(store::read_file(file, limits::kFileBytesMax + 1));
    if (entry.content.size() > limits::kFileBytesMax) {
        return fail(Errno::FileTooBig, file + ": larger than 1 MiB, the limit for a file");
    }
    entry.inode.size = static_cast<std::uint32_t>(entry.content.size());
    return entry;
}

void add_plain_entry(store::SavedTree& tree, Entry entry, InodeNumber parent,
                     std::string_view name) {
    entry.inode.number = InodeNumber(kFirstPlainInode + tree.entries.size());
    entry.inode.version = tree.head.version = Version(entry.inode.number.value());
    entry.inode.parent = parent;
    entry.inode.name = name;
    tree.entries.push_back(std::move(entry));
}

Result<PlainFiles> with_purged_files(store::SavedTree tree, const std::string& directory) {
    PlainFiles files{std::move(tree), {}};
    const auto list = store::read_file(directory + "/" + kPurgedList, limits::kTreeBytesMax + 1);
    if (!list && list.error().code == Errno::NotFound) return files;
    if (!list) return tl::unexpected(list.error());
    if (list->size() > limits::kTreeBytesMax)
        return fail(Errno::FileTooBig,
                    directory + "/" + kPurgedList + ": too large for a list of paths");
    std::istringstream paths(*list);
    for (std::string path; std::getline(paths, path, '\0');) {
        const SplitPath split = cfsgate::split_path(path);
        const auto parent =
            split.directory == "." ? kRootInode : store::resolve(files.tree, split.directory);
        if (path.empty() || !parent || store::resolve(files.tree, path)) continue;
        add_plain_entry(files.tree, {}, *parent, split.name);
        files.purged.push_back(path);
    }
    return files;
}

}  // namespace

Result<WrittenFiles> write_plain_files(const store::SavedTree& tree,
                                       const std::set<InodeNumber>& purged,
                                       const std::string& directory) {
    CFSGATE_TRY(make_empty_directory(directory));
    const std::string mark = directory + "/" + kIncompleteMark;
    CFSGATE_TRY(store::open_file(mark, O_WRONLY | O_CREAT | O_EXCL));
    std::multimap<InodeNumber, const Entry*> children;
    for (const Entry& entry : tree.entries) children.emplace(entry.inode.parent, &entry);

    WrittenFiles written;
    std::vector<std::pair<std::string, InodeNumber>> waiting{{"", kRootInode}};
    while (!waiting.empty()) {
        const auto [parent, number] = std::move(waiting.back());
        waiting.pop_back();
        for (auto [child, end] = children.equal_range(number); child != end; ++child) {
            const Inode& inode = child->second->inode;
            const std::string path = join_path(parent, inode.name);
            if (inode.name == ".." || inode.name.find('/') != std::string::npos) {
                return fail(Errno::Invalid, "'" + path + "': not a valid file name");
            }
            if (purged.contains(inode.number)) {
                written.purged.push_back(path);
                continue;
            }
            CFSGATE_TRY(write_plain_entry(*child->second, path, directory + "/" + path));
            if (inode.is_directory()) waiting.emplace_back(path, inode.number);
            if (!inode.is_directory()) written.files += 1;
        }
    }
    std::string omitted;
    for (const std::string& path : written.purged) omitted += path + '\0';
    if (!omitted.empty())
        CFSGATE_TRY(write_file_atomically(directory + "/" + kPurgedList, omitted, 0600, Flush::No));
    CFSGATE_TRY(store::remove_file(mark));
    return written;
}

Result<PlainFiles> read_plain_files(const std::string& directory, const std::string& wanted) {
    if (exists(directory + "/" + kIncompleteMark)) {
        return fail(Errno::Invalid, directory + ": its checkout did not finish; check out again");
    }
    store::SavedTree tree;
    std::uint64_t bytes = 0;
    std::vector<std::pair<std::string, InodeNumber>> waiting{{directory, kRootInode}};
    while (!waiting.empty()) {
        const auto [parent, number] = std::move(waiting.back());
        waiting.pop_back();
        for (const std::string& name : CFSGATE_TRY(names_in(parent))) {
            if (number == kRootInode && std::find(kSkippedAtTop.begin(), kSkippedAtTop.end(),
                                                  name) != kSkippedAtTop.end()) {
                continue;
            }
            const std::string file = parent + "/" + name;
            struct stat info{};
            if (::lstat(file.c_str(), &info) != 0) return fail_posix(errno, file);
            Entry entry = CFSGATE_TRY(read_plain_entry(file, info));
            if (is_within(file.substr(directory.size() + 1), wanted) &&
                entry.content.find(kHiddenSecret) != std::string::npos) {
                return fail(Errno::Invalid, file + ": the Git export has replaced a secret with '" +
                                                std::string(kHiddenSecret) +
                                                "'; enter the secret there first");
            }
            bytes += entry.inode.size;
            add_plain_entry(tree, std::move(entry), number, name);
            const Inode& added = tree.entries.back().inode;
            if (added.is_directory()) waiting.emplace_back(file, added.number);
            if (bytes > limits::kTreeBytesMax || tree.entries.size() > limits::kEntriesMax) {
                return fail(Errno::FileTooBig,
                            directory + ": too large for the cluster file system");
            }
        }
    }
    if (tree.entries.empty()) {
        return fail(Errno::Invalid, directory + ": empty; restoring it would delete everything");
    }
    return with_purged_files(std::move(tree), directory);
}

}  // namespace cfsgate::clients
