// SPDX-License-Identifier: Apache-2.0
#include "gateway/file_system/submissions.h"

#include <utility>

#include "gateway/file_system/ha_reserve.h"
#include "store/model/digest.h"
#include "store/model/limits.h"
#include "store/model/name.h"
#include "store/model/path.h"
#include "store/model/path_rules.h"

namespace cfsgate::gateway {

using replication::Need;
using replication::Submission;

namespace {

/// For a change of a directory. Those below `priv/lock` are locks: leases of two minutes, which nobody wants
/// back after a power cut.
Need need_of_directory(std::string_view path) {
    return is_below_lock_directory(path) ? Need::Agreed : Need::Durable;
}

/// Checks the name of a new entry.
Status check_new_name(std::string_view name) {
    const auto fault = find_name_fault(name, limits::kNameBytesMax);
    if (!fault) return {};
    switch (*fault) {
        case NameFault::Empty: return fail(Errno::NotFound);
        case NameFault::TooLong: return fail(Errno::NameTooLong);
        case NameFault::Reserved: return fail(Errno::Exists);
        case NameFault::Separator: break;
    }
    return fail(Errno::Invalid);
}

/// Whether a directory at this path, which is not private itself, may have private subtrees.
bool may_hold_private(std::string_view path) {
    const auto components = path_components(path);
    return !components.empty() && components.size() <= 2 && components[0] == "nodes";
}

Result<bool> is_empty(const store::ReadView& now, InodeNumber directory) {
    bool found = false;
    CFSGATE_TRY(now.children(directory, InodeNumber(), [&found](const store::ReadView::Child&) {
        found = true;
        return false;
    }));
    return !found;
}

/// Checks the tree that the rename will meet. Of kinds and places the kernel does the same for a local mount; for other
/// doors nobody else does. A full directory is refused here, since older peers damage their tree by such a message.
Submissions::Check kinds_of_rename(InodeNumber source) {
    return [source](const store::ReadView& now, const Operation& operation) -> Status {
        const auto& rename = std::get<Rename>(operation);
        const InodeNumber moved = CFSGATE_TRY(now.resolve(rename.path));
        if (moved != source) return fail(Errno::NotFound);
        const Inode from = CFSGATE_TRY(now.inode(source));
        if (from.is_directory()) {
            InodeNumber above = CFSGATE_TRY(now.resolve(split_path(rename.target).directory));
            while (above != kRootInode) {
                if (above == source) return fail(Errno::Invalid);
                above = CFSGATE_TRY(now.inode(above)).parent;
            }
        }
        std::vector<InodeNumber> directories;
        if (from.is_directory()) directories.push_back(source);
        if (const auto replaced = now.resolve(rename.target)) {
            const Inode to = CFSGATE_TRY(now.inode(*replaced));
            if (from.is_directory() && !to.is_directory()) return fail(Errno::NotDirectory);
            if (!from.is_directory() && to.is_directory()) return fail(Errno::IsDirectory);
            if (to.is_directory()) directories.push_back(*replaced);
        }
        if (from.is_directory() && is_below_lock_directory(rename.path))
            return fail(Errno::NoAccess);
        for (const InodeNumber directory : directories) {
            if (!CFSGATE_TRY(is_empty(now, directory))) return fail(Errno::NotEmpty);
        }
        return {};
    };
}

}  // namespace

/// The place where a name is, or would be.
struct Submissions::Place {
    InodeNumber directory;
    std::string path;
    std::optional<Inode> existing;
};

/// A caller cannot change what his export leaves out.
Status Submissions::may_name(const Caller& caller, std::string_view path) const {
    if (access_.exports(caller, path)) return {};
    return fail(Errno::NoAccess, "private directories are not exported");
}

/// The place of a new entry. Errors: Exists, also for virtual names; NoAccess; those of the name.
Result<Submissions::Place> Submissions::new_place(const Caller& caller, const store::ReadView& view,
                                                  FileId parent, const std::string& name) const {
    CFSGATE_TRY(check_new_name(name));
    const Inode directory = CFSGATE_TRY(entries_.directory(caller, view, parent));
    CFSGATE_TRY(entries_.may_search(caller, view, directory));
    if (parent == kRootId && find_virtual(name)) return fail(Errno::Exists);
    Place place;
    place.directory = directory.number;
    place.path = join_path(CFSGATE_TRY(view.path_of(directory.number)), name);
    if (place.path.size() > limits::kPathBytesMax) return fail(Errno::NameTooLong, place.path);
    CFSGATE_TRY(may_name(caller, place.path));
    if (const auto existing = view.lookup(directory.number, name)) {
        place.existing = CFSGATE_TRY(view.inode(*existing));
    }
    return place;
}

/// The place of an entry that must exist. Errors: NotFound; NoAccess, also for virtual entries.
Result<Submissions::Place> Submissions::existing_place(const Caller& caller,
                                                       const store::ReadView& view, FileId parent,
                                                       const std::string& name) const {
    const Inode directory = CFSGATE_TRY(entries_.directory(caller, view, parent));
    CFSGATE_TRY(entries_.may_search(caller, view, directory));
    if (name == "." || name == "..") return fail(Errno::Invalid);
    if (parent == kRootId && find_virtual(name)) return fail(Errno::NoAccess);
    Place place;
    place.directory = directory.number;
    place.path = join_path(CFSGATE_TRY(view.path_of(directory.number)), name);
    CFSGATE_TRY(may_name(caller, place.path));
    const InodeNumber number = CFSGATE_TRY(view.lookup(directory.number, name));
    place.existing = CFSGATE_TRY(view.inode(number));
    return place;
}

Status Submissions::check_room(const store::ReadView& view, const Operation& operation,
                               std::uint64_t more_bytes, std::uint64_t more_entries) const {
    const store::Usage usage = view.usage();
    const bool lacks_entries =
        more_entries > 0 && usage.entries + more_entries > options_.entries_max;
    const bool lacks_bytes =
        more_bytes > 0 && usage.content_bytes + more_bytes > options_.tree_bytes_max;
    if (!lacks_entries && !lacks_bytes) return {};
    const std::string path = std::visit([](const auto& one) { return one.path; }, operation);
    const store::Usage more{.entries = more_entries, .content_bytes = more_bytes};
    if (CFSGATE_TRY(fits_ha_reserve(view, path, more))) return {};
    return fail(Errno::NoSpace,
                lacks_entries ? "the limit on files and directories has been reached (entries-max)"
                              : "the limit on total file size has been reached (tree-bytes-max)");
}

// --- Names ---

Result<Submission> Submissions::create(const Caller& caller, FileId parent,
                                       const std::string& name) const {
    const auto view = CFSGATE_TRY(store_.read());
    const Place place = CFSGATE_TRY(new_place(caller, *view, parent, name));
    if (place.existing) return fail(Errno::Exists);
    CFSGATE_TRY(access_.may_change(caller));
    CFSGATE_TRY(AccessRules::check_protected(place.path));
    Submission submission;
    submission.operation = CreateFile{place.path};
    submission.parent = place.directory;
    submission.check = [this](const store::ReadView& now, const Operation& operation) {
        return check_room(now, operation, 0, 1);
    };
    return submission;
}

/// Whether a file that is not there cannot be made either, since another node or type has the guest.
bool Submissions::is_guest_elsewhere(FileId parent, const std::string& name) const {
    const auto view = store_.read();
    const auto directory = view ? (*view)->path_of(to_inode(parent)) : fail(Errno::NotFound);
    if (!directory) return false;
    const std::string path = join_path(*directory, name);
    const auto guest = parse_guest_path(path);
    return guest && store_.guests().conflicts(*guest);
}

Result<Submission> Submissions::make_directory(const Caller& caller, FileId parent,
                                               const std::string& name) const {
    Submission submission = CFSGATE_TRY(create(caller, parent, name));
    std::string path = std::get<CreateFile>(submission.operation).path;
    submission.need = need_of_directory(path);
    submission.operation = MakeDirectory{std::move(path)};
    return submission;
}

Result<Submission> Submissions::remove(const Caller& caller, FileId parent, const std::string& name,
                                       FileKind kind) const {
    const bool directory = kind == FileKind::Directory;
    const auto check_kind = [directory](const Inode& inode) -> Status {
        if (inode.is_directory() == directory) return {};
        return fail(directory ? Errno::NotDirectory : Errno::IsDirectory);
    };
    const auto view = CFSGATE_TRY(store_.read());
    const Place place = CFSGATE_TRY(existing_place(caller, *view, parent, name));
    CFSGATE_TRY(check_kind(*place.existing));
    CFSGATE_TRY(access_.may_change(caller));
    // Local mode beside corosync.conf is for repairs: a node that was cut off from its cluster gets an
    // identifier of its own by losing that one.
    const auto is_repair = [&] {
        const bool is_member = options_.cluster && options_.cluster();
        return !is_member && view->lookup(kRootInode, "corosync.conf").has_value();
    };
    const Status unprotected = AccessRules::check_protected(place.path);
    if (!directory && !unprotected && !is_repair()) return tl::unexpected(unprotected.error());
    Submission submission;
    if (directory) submission.need = need_of_directory(place.path);
    submission.operation = Delete{place.path};
    submission.parent = place.directory;
    submission.check = [check_kind](const store::ReadView& now,
                                    const Operation& operation) -> Status {
        const auto inode = now.inode(CFSGATE_TRY(now.resolve(std::get<Delete>(operation).path)));
        return check_kind(CFSGATE_TRY(Result<Inode>(inode)));
    };
    return submission;
}

Result<Submission> Submissions::removal_of_lock(FileId id) const {
    const auto view = CFSGATE_TRY(store_.read());
    Submission submission;
    submission.entry = to_inode(id);
    std::string path = CFSGATE_TRY(view->path_of(*submission.entry));
    if (!is_lock_path(path)) return fail(Errno::NotFound);
    submission.need = need_of_directory(path);
    submission.operation = Delete{std::move(path)};
    return submission;
}

Result<Submission> Submissions::rename(const Caller& caller, FileId parent, const std::string& name,
                                       FileId new_parent, const std::string& new_name) const {
    const auto view = CFSGATE_TRY(store_.read());
    const Place from = CFSGATE_TRY(existing_place(caller, *view, parent, name));
    if (new_parent == kRootId && find_virtual(new_name)) return fail(Errno::NoAccess);
    const Place to = CFSGATE_TRY(new_place(caller, *view, new_parent, new_name));
    // An entry is private by its path: moved together with its parents it would become public.
    if (caller.restriction != nullptr && from.existing->is_directory() &&
        (may_hold_private(from.path) || may_hold_private(to.path))) {
        return fail(Errno::NoAccess,
                    "cannot rename a directory that may contain private files through an export");
    }
    Submission submission;
    submission.operation = Rename{from.path, to.path};
    if (is_volatile(submission.operation)) submission.need = Need::Agreed;
    submission.parent = from.directory;
    submission.target_parent = to.directory;
    submission.check = kinds_of_rename(from.existing->number);
    CFSGATE_TRY(submission.check(*view, submission.operation));
    CFSGATE_TRY(access_.may_change(caller));
    CFSGATE_TRY(AccessRules::check_protected(from.path));
    CFSGATE_TRY(AccessRules::check_protected(to.path));
    return submission;
}

// --- Content and time ---

Submissions::Check Submissions::room_for_write(InodeNumber inode) const {
    return [this, inode](const store::ReadView& now, const Operation& operation) -> Status {
        const auto& write = std::get<WriteFile>(operation);
        const std::uint64_t end = std::uint64_t{write.offset} + write.data.size();
        if (end > limits::kFileBytesMax) return fail(Errno::FileTooBig);
        const std::uint64_t size = CFSGATE_TRY(now.inode(inode)).size;
        return check_room(now, operation, end > size ? end - size : 0, 0);
    };
}

Operation Submissions::truncation(std::string path, std::uint64_t size) {
    WriteFile write;
    write.path = std::move(path);
    write.truncate = true;
    write.offset = static_cast<std::uint32_t>(size);
    return write;
}

Result<Submission> Submissions::write(const Caller& caller, FileId id, std::uint64_t offset,
                                      std::string data) const {
    const auto view = CFSGATE_TRY(store_.read());
    const Inode inode = CFSGATE_TRY(entries_.living_file(caller, *view, id));
    CFSGATE_TRY(access_.may_change(caller));
    if (offset > limits::kFileBytesMax || data.size() > limits::kFileBytesMax - offset) {
        return fail(Errno::FileTooBig);
    }
    WriteFile write;
    write.path = CFSGATE_TRY(view->path_of(inode.number));
    CFSGATE_TRY(AccessRules::check_protected(write.path));
    write.data = std::move(data);
    write.offset = static_cast<std::uint32_t>(offset);
    Submission submission;
    submission.operation = std::move(write);
    submission.entry = inode.number;
    submission.check = room_for_write(inode.number);
    return submission;
}

Result<Submission> Submissions::resize(const Caller& caller, FileId id, std::uint64_t size) const {
    Submission submission = CFSGATE_TRY(write(caller, id, size, {}));
    std::get<WriteFile>(submission.operation).truncate = true;
    return submission;
}

Result<Submission> Submissions::set_mtime(const Caller& caller, FileId id,
                                          std::int64_t seconds) const {
    if (id == kRootId) return fail(Errno::NoAccess);
    CFSGATE_TRY(access_.may_change(caller));
    const auto view = CFSGATE_TRY(store_.read());
    const Inode inode = CFSGATE_TRY(entries_.living(caller, *view, id));
    std::string path = CFSGATE_TRY(view->path_of(inode.number));
    CFSGATE_TRY(may_name(caller, path));
    if (seconds < 0 || seconds > std::int64_t{UINT32_MAX}) return fail(Errno::Invalid);
    if (!inode.is_directory()) CFSGATE_TRY(AccessRules::check_protected(path));
    Submission submission;
    if (inode.is_directory()) submission.need = need_of_directory(path);
    if (seconds == 0 && inode.is_directory() && is_below_lock_directory(path)) {
        // "Please unlock": it removes the lock if its lease has run out. In a cluster the lowest
        // node decides that, by its own clock, and nobody waits for it.
        const Digest checksum = entry_checksum(inode, {});
        if (!sequencer_.request_unlock(path, checksum) &&
            store_.lock_leases().expired(path, checksum)) {
            submission.operation = Unlock{std::move(path), checksum};
            return submission;
        }
    }
    submission.operation = SetMtime{std::move(path), static_cast<std::uint32_t>(seconds)};
    submission.entry = inode.number;
    return submission;
}

}  // namespace cfsgate::gateway
