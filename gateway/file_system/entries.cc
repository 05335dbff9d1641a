// SPDX-License-Identifier: Apache-2.0
#include "gateway/file_system/entries.h"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>

#include "store/model/limits.h"
#include "store/model/path.h"

namespace cfsgate::gateway {

FileKind kind_of(EntryType type) {
    return type == EntryType::Directory ? FileKind::Directory : FileKind::File;
}

std::uint64_t blocks_of(std::uint64_t bytes) {
    return (bytes + limits::kBlockBytes - 1) / limits::kBlockBytes;
}

int access_mask(OpenMode mode) { return (mode.read ? R_OK : 0) | (mode.write ? W_OK : 0); }

// --- Attributes ---

Attributes Entries::with_mode(const Inode& inode, std::uint32_t mode) const {
    Attributes attributes;
    attributes.id = to_file_id(inode.number);
    attributes.kind = kind_of(inode.type);
    attributes.mode = mode;
    attributes.gid = access_.group();
    attributes.nlink = inode.is_directory() ? 2 : 1;
    attributes.size = inode.size;
    // With fewer, cp takes the file for sparse, and cuts or pads its copy to a size that it saw earlier.
    attributes.blocks = blocks_of(inode.size) * (limits::kBlockBytes / kStatBlockBytes);
    // The root's time is that of the last change anywhere; it has always been shown as 0.
    attributes.mtime = inode.number == kRootInode ? 0 : inode.mtime;
    attributes.version = inode.number == kRootInode ? Version() : inode.version;
    return attributes;
}

Attributes Entries::attributes_with_mode(const store::ReadView& view, const Inode& inode,
                                         std::uint32_t mode) const {
    Attributes attributes = with_mode(inode, mode);
    if (inode.is_directory()) {
        // Clients know by it whether their listing is still good.
        const auto names = view.names_version(inode.number);
        if (names) attributes.version = std::max(attributes.version, *names);
    }
    return attributes;
}

Attributes Entries::attributes(const store::ReadView& view, const Inode& inode,
                               std::string_view path) const {
    return attributes_with_mode(view, inode, access_.mode(path, inode.is_directory()));
}

Result<Attributes> Entries::attributes(const store::ReadView& view, const Inode& inode) const {
    return attributes(view, inode, CFSGATE_TRY(view.path_of(inode.number)));
}

Attributes Entries::last_attributes(const Inode& inode, std::string_view path) const {
    Attributes attributes = with_mode(inode, access_.mode(path, inode.is_directory()));
    attributes.nlink = 0;
    return attributes;
}

Attributes Entries::attributes(VirtualEntry entry) const {
    Attributes attributes;
    attributes.id = to_file_id(entry);
    attributes.kind =
        kVirtualNames[static_cast<std::size_t>(entry)].is_link ? FileKind::Symlink : FileKind::File;
    attributes.mode = access_.mode(entry);
    attributes.gid = access_.group();
    const std::string text = virtual_files_.text(entry);
    attributes.size = text.size();
    attributes.version = text_version(text);
    return attributes;
}

Result<Attributes> Entries::attributes(FileId id) const {
    if (const auto entry = to_virtual(id)) return attributes(*entry);
    const auto view = CFSGATE_TRY(store_.read());
    const auto inode = view->inode(to_inode(id));
    if (inode) return attributes(*view, *inode);
    if (const auto removed = open_files_.attributes(to_inode(id))) return *removed;
    return fail(inode.error().code == Errno::NotFound ? Errno::StaleHandle : inode.error().code,
                inode.error().detail);
}

Result<Attributes> Entries::attributes(const Caller& caller, FileId id) const {
    if (const auto entry = to_virtual(id)) return attributes(*entry);
    const auto view = CFSGATE_TRY(store_.read());
    const Inode inode = CFSGATE_TRY(living(caller, *view, id));
    CFSGATE_TRY(may_see(caller, *view, inode));
    return attributes(*view, inode);
}

// --- Who may come there ---

Status Entries::check_number(std::optional<Sequence> as_of, const store::ReadView& view,
                             FileId id) const {
    if (!as_of || !reused_.is_reused(id, *as_of, view.journal())) return {};
    return fail(Errno::StaleHandle);
}

Result<Inode> Entries::living(const Caller& caller, const store::ReadView& view, FileId id) const {
    CFSGATE_TRY(check_number(caller.as_of, view, id));
    auto inode = view.inode(to_inode(id));
    if (!inode && inode.error().code == Errno::NotFound) return fail(Errno::StaleHandle);
    return inode;
}

Result<Inode> Entries::living_file(const Caller& caller, const store::ReadView& view,
                                   FileId id) const {
    Inode inode = CFSGATE_TRY(living(caller, view, id));
    CFSGATE_TRY(may_see(caller, view, inode));
    if (inode.is_directory()) return fail(Errno::IsDirectory);
    return inode;
}

Result<Inode> Entries::directory(const Caller& caller, const store::ReadView& view,
                                 FileId id) const {
    if (to_virtual(id)) return fail(Errno::NotDirectory);
    CFSGATE_TRY(check_number(caller.as_of, view, id));
    Inode inode = CFSGATE_TRY(view.inode(to_inode(id)));
    if (inode.is_directory()) return inode;
    CFSGATE_TRY(may_see(caller, view, inode));
    return fail(Errno::NotDirectory);
}

Status Entries::may_see(const Caller& caller, const store::ReadView& view,
                        const Inode& inode) const {
    if (caller.uid == 0 && caller.restriction == nullptr) return {};
    const std::string path = CFSGATE_TRY(view.path_of(inode.number));
    if (access_.may_see(caller, path)) return {};
    return fail(Errno::NoAccess);
}

Status Entries::may_see(const Caller& caller, const OpenFiles::Removal& removed) const {
    if (caller.uid == 0 && caller.restriction == nullptr) return {};
    // Without a path, the mode still tells whether the file was private.
    const bool is_visible = removed.path.empty() ? (removed.attributes.mode & S_IRGRP) != 0
                                                 : access_.may_see(caller, removed.path);
    if (is_visible) return {};
    return fail(Errno::NoAccess);
}

Status Entries::may_search(const Caller& caller, const store::ReadView& view,
                           const Inode& directory) const {
    if (caller.uid == 0 && caller.restriction == nullptr) return {};
    if (access_.may_search(caller, CFSGATE_TRY(view.path_of(directory.number)))) return {};
    return fail(Errno::NoAccess);
}

Status Entries::may_open(const Caller& caller, const store::ReadView& view, const Inode& inode,
                         OpenMode mode) const {
    if (inode.is_directory()) return fail(Errno::IsDirectory);
    if (mode.write && inode.parent == kRootInode) {
        CFSGATE_TRY(AccessRules::check_protected(inode.name));
    }
    if (caller.uid == 0 && caller.restriction == nullptr) return {};
    const std::string path = CFSGATE_TRY(view.path_of(inode.number));
    if (access_.may_see(caller, path) &&
        access_.grants(caller, access_.mode(path, false), access_mask(mode))) {
        return {};
    }
    return fail(Errno::NoAccess);
}

}  // namespace cfsgate::gateway
