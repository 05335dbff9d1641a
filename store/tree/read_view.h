// SPDX-License-Identifier: Apache-2.0
// A consistent view of the tree: what everybody who reads uses.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "store/base/ids.h"
#include "store/base/result.h"
#include "store/model/inode.h"
#include "store/model/operation.h"

namespace cfsgate::store {

/// Totals that the limits and statfs speak of.
struct Usage {
    std::uint64_t entries = 1;        ///< root counted
    std::uint64_t content_bytes = 0;  ///< sum of all file sizes

    friend bool operator==(const Usage&, const Usage&) = default;
};

/// A consistent view of a tree: the live one (tables.h) or one in memory (memory_tree.h). A view of
/// the live tree takes no lock and no copy (MVCC). Keep it short-lived: an open one keeps old pages
/// from being reused. Not for use by two threads at once.
/// Errors of every method: InputOutput, Corrupt; others as named.
class ReadView {
public:
    virtual ~ReadView() = default;

    virtual TreeHead head() const = 0;
    virtual Usage usage() const = 0;
    /// The last journal record whose change it has.
    virtual Sequence journal() const = 0;
    /// Errors: NotFound.
    virtual Result<Inode> inode(InodeNumber number) const = 0;
    /// The bytes of a file, at most inode.size; borrowed until the view ends or a write in the same
    /// transaction. Empty for directories.
    Result<std::string_view> content(const Inode& inode) const;
    /// The same as stored: empty if the entry is unbacked.
    virtual Result<std::string_view> stored_content(const Inode& inode) const = 0;
    /// Errors: NotFound.
    virtual Result<InodeNumber> lookup(InodeNumber parent, std::string_view name) const = 0;
    /// Follows the components of `path` from the root. Errors: NotFound, also below a file.
    Result<InodeNumber> resolve(std::string_view path) const;
    /// The path of an inode, without leading slash; "" for the root. Errors: NotFound.
    Result<std::string> path_of(InodeNumber number) const;

    struct Child {
        InodeNumber inode;
        EntryType type = EntryType::File;
        std::string_view name;  ///< borrowed like content()
    };
    /// The children of `directory` with an inode above `after`, ascending; stops when `sink`
    /// returns false. `after` 0 starts at the first.
    virtual Status children(InodeNumber directory, InodeNumber after,
                            const std::function<bool(const Child&)>& sink) const = 0;
    /// The same with the header of each child. Children whose header is missing are left out.
    virtual Status headers(InodeNumber directory, InodeNumber after,
                           const std::function<bool(const Inode&)>& sink) const = 0;
    /// The tree version when an entry of `directory` was last added, removed or renamed. A directory
    /// has no trace of that in its own record, since the replicated format knows none. Kept on this
    /// node alone. Errors: Corrupt for what is no directory.
    virtual Result<Version> names_version(InodeNumber directory) const = 0;
    /// Every entry, ascending by inode, the root included; stops when `sink` returns an error.
    virtual Status for_each(
        const std::function<Status(const Inode&, std::string_view content)>& sink) const = 0;
    /// The same without the contents, which costs less.
    virtual Status for_each_header(const std::function<Status(const Inode&)>& sink) const = 0;
    Result<bool> has_children(InodeNumber directory) const;
    Result<std::vector<Inode>> children_by_name(InodeNumber directory) const;

protected:
    /// The Corrupt error for an entry.
    virtual tl::unexpected<Error> damaged(InodeNumber number, const char* what) const;
};

/// The steps that operations and state transfers consist of (store/change). They check nothing. After
/// an error, the tree must be dropped.
class WritableTree : public virtual ReadView {
public:
    /// A new entry below its parent, which must be a directory without that name.
    virtual Status add(const Inode& inode, std::string_view content) = 0;
    /// Header only: version, writer, mtime.
    virtual Status update(const Inode& inode) = 0;
    /// Header and content; `before` is the header as stored. inode.size says the length.
    virtual Status replace_content(const Inode& before, const Inode& after,
                                   std::string_view content) = 0;
    virtual Status remove(const Inode& inode) = 0;
    /// Takes an entry out, or puts one in, and leaves no trace of that, whatever else is there of its
    /// directory. For a tree that is put together anew; set_all_names_versions() must follow.
    virtual Status take_out(const Inode& inode) = 0;
    virtual Status put_in(const Inode& inode, std::string_view content) = 0;
    /// The entry as stored under `before`, now with the parent and name of `after`.
    virtual Status move(const Inode& before, const Inode& after) = 0;
    /// For a tree that comes from elsewhere: nobody knows when the names of its directories last
    /// changed, so all of them count as changed at `version`.
    virtual Status set_all_names_versions(Version version) = 0;
    virtual void set_head(const TreeHead& head) = 0;
    virtual void set_journal(Sequence sequence) = 0;
};

/// The root's entry in a tree with this head.
Inode root_with(const TreeHead& head);

/// The entry as a peer needs it to have the same. Errors: NotFound.
///
/// The content is as stored: none where the entry is unbacked. An update message has to carry as
/// many bytes as it says, so there such a file is sent with zeros in their place; who takes it over
/// finds out by its digest (Takeover::index), which leaves the bytes out.
Result<Entry> entry_as_stored(const ReadView& view, InodeNumber inode);
/// The same for every entry but the root, ascending by inode.
Result<std::vector<Entry>> copy_entries(const ReadView& view);
/// Hashes every entry.
Result<Digest> compute_checksum(const ReadView& view);

}  // namespace cfsgate::store
