// SPDX-License-Identifier: Apache-2.0
// Entries of the tree as callers see them: their attributes, and whether the caller may come there.
#pragma once

#include <string_view>

#include "gateway/file_system/access.h"
#include "gateway/file_system/listings.h"
#include "gateway/file_system/open_files.h"
#include "gateway/file_system/reused_numbers.h"
#include "gateway/file_system/types.h"
#include "gateway/file_system/virtual_files.h"
#include "store/store.h"

namespace cfsgate::gateway {

/// Functions with a view speak of the tree that it shows; the others of the published one. Threads: any.
class Entries {
public:
    /// Borrows all.
    Entries(const store::Store& store, const AccessRules& access, const VirtualFiles& virtual_files,
            const OpenFiles& open_files, const ReusedNumbers& reused)
        : store_(store),
          access_(access),
          virtual_files_(virtual_files),
          open_files_(open_files),
          reused_(reused) {}

    // --- Attributes ---

    // As FileSystem.
    Result<Attributes> attributes(FileId id) const;
    Result<Attributes> attributes(const Caller& caller, FileId id) const;

    Attributes attributes(VirtualEntry entry) const;
    Result<Attributes> attributes(const store::ReadView& view, const Inode& inode) const;
    /// The same for one whose path is known.
    Attributes attributes(const store::ReadView& view, const Inode& inode,
                          std::string_view path) const;
    /// The same for one whose mode is known too.
    Attributes attributes_with_mode(const store::ReadView& view, const Inode& inode,
                                    std::uint32_t mode) const;
    /// The attributes that a removed file keeps for those who have it open.
    Attributes last_attributes(const Inode& inode, std::string_view path) const;

    Listings& listings() { return listings_; }

    // --- Who may come there ---

    /// Whether the number means the same in this tree as it did at `as_of`. Errors: StaleHandle.
    Status check_number(std::optional<Sequence> as_of, const store::ReadView& view,
                        FileId id) const;
    /// An entry that is there. Errors: StaleHandle.
    Result<Inode> living(const Caller& caller, const store::ReadView& view, FileId id) const;
    /// A file that the caller could find by its name. Errors: StaleHandle, NoAccess, IsDirectory.
    Result<Inode> living_file(const Caller& caller, const store::ReadView& view, FileId id) const;
    /// A directory. Errors: NotFound; StaleHandle; NotDirectory; NoAccess, where the caller may not even know that it is
    /// none.
    Result<Inode> directory(const Caller& caller, const store::ReadView& view, FileId id) const;
    /// Whether the caller could find the entry by its name. Errors: NoAccess.
    Status may_see(const Caller& caller, const store::ReadView& view, const Inode& inode) const;
    Status may_see(const Caller& caller, const OpenFiles::Removal& removed) const;
    Status may_search(const Caller& caller, const store::ReadView& view,
                      const Inode& directory) const;
    Status may_open(const Caller& caller, const store::ReadView& view, const Inode& inode,
                    OpenMode mode) const;

private:
    Attributes with_mode(const Inode& inode, std::uint32_t mode) const;

    const store::Store& store_;
    const AccessRules& access_;
    const VirtualFiles& virtual_files_;
    const OpenFiles& open_files_;
    const ReusedNumbers& reused_;
    Listings listings_;
};

FileKind kind_of(EntryType type);
/// The blocks of a file with so many bytes.
std::uint64_t blocks_of(std::uint64_t bytes);
/// R_OK and W_OK.
int access_mask(OpenMode mode);

}  // namespace cfsgate::gateway
