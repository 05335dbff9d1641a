// SPDX-License-Identifier: Apache-2.0
// For a door that goes on where another process has ended, with the files that its callers have open.
#pragma once

#include <memory>
#include <optional>
#include <string_view>

#include "gateway/file_system/file_system.h"

namespace cfsgate::gateway {

/// A change that an earlier process applied here, and whose caller may still be waiting.
struct EarlierChange {
    Version version;  ///< that it gave the tree
    bool is_configuration = true;
    bool is_discarded = false;  ///< a state transfer is known to have removed it, or may have
};

/// Threads: any.
class Continuation {
public:
    /// Borrows it.
    explicit Continuation(FileSystem& files) : files_(files) {}

    /// Opens what the caller had open, removed or not. No access check: that was done then. Its first fsync() makes
    /// durable whatever was applied before.
    std::shared_ptr<OpenFile> reopen(const Caller& caller, FileId id, OpenMode mode) const;
    /// For a file that was displaced in the previous process. Call it before the file is used.
    void restore_displacement(OpenFile& file, bool is_reused) const;
    /// Borrows it: told of removed files that are open. Null: nobody any more.
    void keep_removed_files(RemovedFileKeeper* keeper) const;
    /// An open of this file may reach the next process, so the keeper gets it if it is removed.
    void expect_open(FileId id) const;
    /// One that was open. Before its reopen().
    void restore_removed_file(RemovedFile file) const;

    /// The tree's.
    Version version() const;
    /// Whether others change this tree as well.
    bool is_shared() const;
    /// The version that the last change of an entry gave the tree, if this node has sent that change. Never in local
    /// mode.
    std::optional<Version> last_change_of_this_node(FileId id) const;
    /// Whether the replica is current, so that the tree shows what other nodes have applied.
    bool is_in_sync() const;
    /// Whether a change to this entry, or to a name in it, changes the configuration. True if the
    /// entry is gone.
    bool is_configuration(FileId id, std::string_view name = {}) const;

    /// Answers when the caller of the change may be told that it has succeeded. Errors: InputOutput.
    void confirm(const EarlierChange& change, FileSystem::Done<void> done) const;
    /// As Sequencer::observe_discards(), for a front end that has to tell its next process.
    void observe_discards(const replication::DiscardObserver& observer) const;

private:
    FileSystem& files_;
};

}  // namespace cfsgate::gateway
