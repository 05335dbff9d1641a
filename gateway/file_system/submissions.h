// SPDX-License-Identifier: Apache-2.0
// Turns a caller's wish into an operation on a path that can be submitted. Here it is decided whether he may
// change the entry, and whether there is room.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "gateway/file_system/access.h"
#include "gateway/file_system/entries.h"
#include "gateway/file_system/file_system.h"

namespace cfsgate::gateway {

/// Errors are those of the function of the same name in FileSystem. What another change may have altered until
/// the operation is applied is checked once more then. Threads: any.
class Submissions {
public:
    using Submission = replication::Submission;
    using Check = std::function<Status(const store::ReadView&, const Operation&)>;

    /// Borrows all.
    Submissions(store::Store& store, replication::Sequencer& sequencer, const AccessRules& access,
                const Entries& entries, const FileSystemOptions& options)
        : store_(store),
          sequencer_(sequencer),
          access_(access),
          entries_(entries),
          options_(options) {}

    Result<Submission> create(const Caller& caller, FileId parent, const std::string& name) const;
    Result<Submission> make_directory(const Caller& caller, FileId parent,
                                      const std::string& name) const;
    Result<Submission> remove(const Caller& caller, FileId parent, const std::string& name,
                              FileKind kind) const;
    /// Errors: NotFound for what is no lock.
    Result<Submission> removal_of_lock(FileId id) const;
    Result<Submission> rename(const Caller& caller, FileId parent, const std::string& name,
                              FileId new_parent, const std::string& new_name) const;
    Result<Submission> write(const Caller& caller, FileId id, std::uint64_t offset,
                             std::string data) const;
    Result<Submission> resize(const Caller& caller, FileId id, std::uint64_t size) const;
    /// For a lock, the time 0 asks to unlock it.
    Result<Submission> set_mtime(const Caller& caller, FileId id, std::int64_t seconds) const;

    /// Whether a file that is not there cannot be made either, since another node or type has the guest.
    bool is_guest_elsewhere(FileId parent, const std::string& name) const;

    /// The check for a write to this file.
    Check room_for_write(InodeNumber inode) const;
    /// Cuts or extends a file.
    static Operation truncation(std::string path, std::uint64_t size);

private:
    struct Place;

    Result<Place> new_place(const Caller& caller, const store::ReadView& view, FileId parent,
                            const std::string& name) const;
    Result<Place> existing_place(const Caller& caller, const store::ReadView& view, FileId parent,
                                 const std::string& name) const;
    Status may_name(const Caller& caller, std::string_view path) const;
    Status check_room(const store::ReadView& view, const Operation& operation,
                      std::uint64_t more_bytes, std::uint64_t more_entries) const;

    store::Store& store_;
    replication::Sequencer& sequencer_;
    const AccessRules& access_;
    const Entries& entries_;
    const FileSystemOptions& options_;
};

}  // namespace cfsgate::gateway
