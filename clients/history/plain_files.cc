// SPDX-License-Identifier: Apache-2.0
#include "clients/history/plain_files.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <sstream>
#include <utility>

#include "clients/cluster/formats/lists.h"
#include "clients/instance/offline_store.h"
#include "clients/instance/status_client.h"
#include "store/base/base64.h"
#include "store/base/files.h"
#include "store/base/list_files.h"
#include "store/changeset/listing.h"
#include "store/files/file_io.h"
#include "store/model/limits.h"
#include "store/model/name.h"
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
/// The time to plan a restore grows with the cube of the depth.
constexpr std::ptrdiff_t kPlainLevelsMax = 128;
constexpr std::array<std::string_view, 12> kSkippedAtTop{
    kPurgedList, ".clusterlog", ".debug", ".members", ".rrd",   ".version",
    ".vmlist",   ".git",        "local",  "lxc",      "openvz", "qemu-server"};

Status set_plain_mtime(const std::string& file, std::uint32_t mtime) {
    const std::array<timespec, 2> times{timespec{0, UTIME_OMIT}, timespec{mtime, 0}};
    if (::utimensat(AT_FDCWD, file.c_str(), times.data(), AT_SYMLINK_NOFOLLOW) == 0) return {};
    return fail_posix(errno, file);
}

Status write_plain_entry(const store::ListedEntry& entry, const std::string& path,
                         const std::string& file) {
    const bool is_secret =
        is_private_path(path) ||
        (classify_path(path) == PathClass::Credentials && path.ends_with(".key"));
    if (entry.inode.is_directory()) {
        if (::mkdir(file.c_str(), is_secret ? 0700 : 0750) == 0) return {};
        return fail_posix(errno, file);
    }
    const UniqueFd fd = CFSGATE_TRY(
        store::open_file(file, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW, is_secret ? 0600 : 0640));
    CFSGATE_TRY(store::write_all(fd.get(), entry.content, 0, file));
    return set_plain_mtime(file, entry.inode.mtime);
}

Status make_empty_directory(const std::string& directory) {
    if (::mkdir(directory.c_str(), 0750) == 0) return {};
    if (errno != EEXIST) return fail_posix(errno, directory);
    if (CFSGATE_TRY(list_files(directory, "")).empty()) return {};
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

InodeNumber add_plain_entry(store::MemoryTree& tree, Entry entry, InodeNumber parent,
                            std::string_view name) {
    entry.inode.number = InodeNumber(kFirstPlainInode + tree.nodes().size());
    entry.inode.version = Version(entry.inode.number.value());
    entry.inode.parent = parent;
    entry.inode.name = name;
    tree.set_head({entry.inode.version, NodeId(), 0});
    tree.put(entry.inode, std::move(entry.content));
    return entry.inode.number;
}

Result<PlainFiles> with_purged_files(PlainFiles files, const std::string& directory) {
    const auto list = store::read_file(directory + "/" + kPurgedList, limits::kTreeBytesMax + 1);
    if (!list && list.error().code == Errno::NotFound) return files;
    if (!list) return tl::unexpected(list.error());
    if (list->size() > limits::kTreeBytesMax)
        return fail(Errno::FileTooBig,
                    directory + "/" + kPurgedList + ": too large for a list of paths");
    std::istringstream paths(*list);
    for (std::string path; std::getline(paths, path, '\0');) {
        const SplitPath split = cfsgate::split_path(path);
        const auto parent = files.tree.resolve(split.directory);
        if (path.empty() || !parent || files.tree.resolve(path)) continue;
        add_plain_entry(files.tree, {}, *parent, split.name);
        files.purged.push_back(path);
    }
    return files;
}

/// No mark of the Git export may reach /etc/pve, not even in a file that a restore adds by itself.
Status remove_marks(Entry& entry, const std::string& path, const std::optional<std::string>& wanted,
                    const std::string& control, const pve::ExportFilter& filter,
                    PlainFiles& files) {
    if (entry.content.find(pve::kHiddenSecret) == std::string::npos) return {};
    // If the live file cannot be read, nothing is filled in.
    const std::string live =
        decode_base64(ask(control, requests::Get{path}).decoded().data).value_or("");
    const std::string filled = filter.fill_in(path, entry.content, live);
    entry.content = wanted ? pve::without_hidden_comments(filled) : filled;
    if (!wanted || entry.content.find(pve::kHiddenSecret) == std::string::npos) {
        if (entry.content != filled) files.without_comments.push_back(path);
    } else if (is_within(path, *wanted)) {
        return fail(Errno::Invalid,
                    path + ": the Git export has replaced a value with '" +
                        std::string(pve::kHiddenSecret) +
                        "', and the live file does not supply it for that setting; enter it in "
                        "that copy first");
    } else {
        files.purged.push_back(path);
        entry.content.clear();
    }
    entry.inode.size = static_cast<std::uint32_t>(entry.content.size());
    return {};
}

}  // namespace

Result<WrittenFiles> write_plain_files(const store::MemoryTree& tree,
                                       const std::set<InodeNumber>& purged,
                                       const std::string& directory) {
    CFSGATE_TRY(make_empty_directory(directory));
    const std::string mark = directory + "/" + kIncompleteMark;
    CFSGATE_TRY(store::open_file(mark, O_WRONLY | O_CREAT | O_EXCL));
    WrittenFiles written;
    for (const auto& [path, entry] : CFSGATE_TRY(store::list_tree(tree))) {
        if (find_name_fault(entry.inode.name))
            return fail(Errno::Invalid, "'" + path + "': not a valid file name");
        if (purged.contains(entry.inode.number)) {
            written.purged.push_back(path);
            continue;
        }
        CFSGATE_TRY(write_plain_entry(entry, path, directory + "/" + path));
        if (!entry.is_directory()) written.files += 1;
    }
    std::string omitted;
    for (const std::string& path : written.purged) omitted += path + '\0';
    if (!omitted.empty())
        CFSGATE_TRY(write_file_atomically(directory + "/" + kPurgedList, omitted, 0600, Flush::No));
    CFSGATE_TRY(store::remove_file(mark));
    return written;
}

Result<PlainFiles> read_plain_files(const std::string& directory,
                                    const std::optional<std::string>& wanted,
                                    const std::string& control) {
    if (exists(directory + "/" + kIncompleteMark)) {
        return fail(Errno::Invalid, directory + ": its checkout did not finish; check out again");
    }
    const std::string state =
        ask_status(control).status.value_or(responses::Status()).store.directory;
    const pve::ExportFilter filter = CFSGATE_TRY(recorded_export_filter(state));
    PlainFiles files;
    store::MemoryTree& tree = files.tree;
    std::vector<std::pair<std::string, InodeNumber>> waiting{{directory, kRootInode}};
    while (!waiting.empty()) {
        const auto [parent, number] = std::move(waiting.back());
        waiting.pop_back();
        for (const std::string& name : CFSGATE_TRY(list_files(parent, ""))) {
            if (number == kRootInode && contains(kSkippedAtTop, name)) continue;
            const std::string file = parent + "/" + name;
            struct stat info{};
            if (::lstat(file.c_str(), &info) != 0) return fail_posix(errno, file);
            Entry entry = CFSGATE_TRY(read_plain_entry(file, info));
            const std::string path = file.substr(directory.size() + 1);
            if (std::ranges::count(path, '/') >= kPlainLevelsMax) {
                return fail(Errno::Invalid, directory + ": more than " +
                                                std::to_string(kPlainLevelsMax) +
                                                " levels deep; name a copy of /etc/pve");
            }
            CFSGATE_TRY(remove_marks(entry, path, wanted, control, filter, files));
            const InodeNumber added = add_plain_entry(tree, std::move(entry), number, name);
            if (S_ISDIR(info.st_mode)) waiting.emplace_back(file, added);
            if (tree.usage().content_bytes > limits::kTreeBytesMax ||
                tree.nodes().size() > limits::kEntriesMax) {
                return fail(Errno::FileTooBig,
                            directory + ": too large for the cluster file system");
            }
        }
    }
    if (tree.nodes().empty()) {
        return fail(Errno::Invalid, directory + ": empty; restoring it would delete everything");
    }
    if (exists(directory + "/.git") || !tree.resolve("priv")) files.purged.emplace_back("/");
    return with_purged_files(std::move(files), directory);
}

}  // namespace cfsgate::clients
