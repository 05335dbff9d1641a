// SPDX-License-Identifier: Apache-2.0
// The file system that every adapter serves. Access, quorum, virtual names and limits are decided
// here and nowhere else. types.h has what goes in and out.
#pragma once

#include <sys/types.h>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "gateway/api/responses_frontends.h"
#include "gateway/file_system/open_file.h"
#include "gateway/file_system/reused_numbers.h"
#include "gateway/file_system/types.h"
#include "replication/cluster_status.h"
#include "replication/sequencer.h"
#include "store/base/log.h"
#include "store/base/result.h"
#include "store/store.h"

namespace cfsgate::replication {
class Values;
}

namespace cfsgate::gateway {

/// The call of a program that asks for durability.
enum class SyncCall : std::uint8_t { Fsync, Close };

/// Whether the close of a file with this name waits for the disk. Not that of a temporary one, which is
/// flushed with its rename.
bool flushes_at_close(std::string_view name);

/// Told of each published change, on the thread that published it; must not block.
using InvalidationSink = std::function<void(const std::vector<store::Change>&)>;

struct FileSystemOptions {
    std::string node_name;
    gid_t www_data = 0;
    ChmodPolicy chmod_policy = ChmodPolicy::Strict;
    std::uint64_t tree_bytes_max = 128UL << 20;
    std::uint64_t entries_max = 256UL << 10;
    std::chrono::milliseconds deadline{30000};  ///< then callers get TimedOut
    std::uint32_t start_time = 0;               ///< of the daemon, for `.version`
    WallClock clock = system_wall_clock();
    std::string generations_file;  ///< see ReusedNumbers
    /// Reads and switches debug logging, for `.debug`.
    std::function<bool()> debug_enabled;
    std::function<void(bool)> set_debug;
    /// The values of nodes and the cluster log, borrowed. Without them there are only this node's.
    replication::Values* values = nullptr;
    /// The state of the cluster; empty in local mode.
    std::function<std::optional<replication::ClusterStatus>()> cluster;
};

// The parts of the façade, each in its own file.
class AccessRules;
class ChangeSignal;
class Deadlines;
class LockTable;
class OperationTimes;
class Orders;
class Origins;
class Submissions;
class VirtualFiles;

/// Reads answer at once from the store. Changes answer through their Order, once, on any thread; then they
/// are durable, but for those through an OpenFile, which fsync() makes durable.
///
/// Errors that every change may have: NoAccess (also without quorum), ReadOnly, NoSpace, InputOutput,
/// TimedOut (the outcome is unknown). Threads: any thread may call; `done` must not block.
class FileSystem {
public:
    template <class T>
    using Done = std::function<void(Result<T>)>;

    /// Borrows both; they must outlive this object.
    FileSystem(store::Store& store, replication::Sequencer& sequencer, FileSystemOptions options,
               Logger log);
    ~FileSystem();

    // --- Reading ---

    /// Errors: NotFound, NotDirectory, NoAccess, NameTooLong. `name` may be "." but not "..".
    Result<Attributes> lookup(const Caller& caller, FileId parent, std::string_view name) const;
    /// For an entry that the caller has found before, at `as_of`. Errors: StaleHandle. A removed entry answers
    /// while it is open, and for a moment after.
    Result<Attributes> attributes(FileId id, std::optional<Sequence> as_of = {}) const;
    Result<Attributes> attributes(const OpenFile& file) const;
    /// For an entry that the caller knows by its number alone. Errors: StaleHandle, also for a removed entry that
    /// is open; NoAccess.
    Result<Attributes> attributes(const Caller& caller, FileId id) const;
    /// The caller's rights: a mask of R_OK, W_OK and X_OK. Errors: as attributes().
    Result<int> granted(const Caller& caller, FileId id) const;
    /// Errors: NoAccess, also without quorum; ReadOnly.
    Status may_change(const Caller& caller) const;
    /// Whether a write by this caller would wait for a state sync, which can replace the file. An open
    /// for writing must then call catch_up(), and resolve its path again.
    bool must_catch_up(const Caller& caller, FileId id) const;
    /// The directory that holds an entry, and its name there; the root holds itself. Errors: StaleHandle,
    /// NoAccess, also for a virtual entry.
    Result<EntryPlace> place_of(const Caller& caller, FileId id) const;
    /// Errors: StaleHandle, Invalid for what is no link.
    Result<std::string> readlink(FileId id) const;
    /// Entries behind `cookie` (0: the start), "." and ".." first, until `sink` returns false.
    /// Cookies stay good while other entries come and go. Errors: NotDirectory, NoAccess, StaleHandle.
    Status readdir(const Caller& caller, FileId directory, std::uint64_t cookie, Listing listing,
                   const std::function<bool(const DirectoryEntry&)>& sink) const;
    FileSystemStatistics statfs() const;

    /// Errors: StaleHandle, NoAccess, IsDirectory; TryAgain if the caller has too many open files.
    Result<std::shared_ptr<OpenFile>> open(const Caller& caller, FileId id, OpenMode mode);
    /// At most `count` bytes at `offset`, from one version of the file. Errors: StaleHandle;
    /// NoAccess if the file has moved to a private path that the opener cannot see.
    Result<std::string> read(const OpenFile& opened, std::uint64_t offset, std::size_t count) const;
    /// The same without an open file. Errors: StaleHandle, NoAccess, IsDirectory, Invalid for a link.
    Result<ReadResult> read(const Caller& caller, FileId id, std::uint64_t offset,
                            std::size_t count) const;

    // --- Changing names ---

    /// Makes a file, or takes the one that is there. Errors: Exists, NotFound, NotDirectory, IsDirectory,
    /// NameTooLong, NoSpace, NoAccess.
    void create(Order order, FileId parent, std::string name, CreateMode mode);
    /// Errors: Exists, NotFound, NotDirectory, NameTooLong, NoSpace, NoAccess.
    void make_directory(Order order, FileId parent, std::string name);
    /// Removes a directory that was made after its maker had been told that it was not, if it is a lock: nobody has that.
    void drop_unowned_lock(const Caller& maker, FileId id);
    /// Errors: NotFound, IsDirectory and NotDirectory where it is of another kind, NotEmpty, Busy for the
    /// root, NoAccess (also for a virtual entry).
    /// With `only`, it fails with NotFound if the name refers to another entry by then.
    void remove(Order order, FileId parent, std::string name, FileKind kind,
                std::optional<FileId> only = {});
    /// Replaces an existing target; onto itself: success, nothing happens. Errors: NotFound, Exists
    /// (guest configured elsewhere), NotEmpty, IsDirectory, NotDirectory, Invalid (into itself),
    /// NameTooLong, NoAccess (also for locks and virtual entries).
    void rename(Order order, FileId parent, std::string name, FileId new_parent,
                std::string new_name);

    // --- Changing content and attributes ---

    /// Writes all of `data`; the file grows if it must. Answers with the bytes written when they can
    /// be read; durable with fsync(). open_file.h says which file it reaches.
    /// Errors: StaleHandle, FileTooBig, NoSpace, InputOutput for a virtual file.
    void write(OpenFile& file, std::uint64_t offset, std::string data, WriteMode mode,
               Done<std::uint32_t> done);
    /// Cuts or extends. Errors: as write().
    void truncate(OpenFile& file, std::uint64_t size, Done<Attributes> done,
                  BeforeCommit before_commit = {});
    /// Writes without an open file: durable when answered. Errors: as with one, and NoAccess.
    void write(Order order, FileId id, std::uint64_t offset, std::string data);
    /// In this order: guard, mode and owner, size, time. Errors: StaleHandle, FileTooBig, NoSpace,
    /// IsDirectory, NoAccess (also for the root's time, virtual entries and locks of others), Invalid,
    /// NotPermitted; TryAgain: the guard does not hold.
    void set_attributes(Order order, FileId id, NewAttributes wanted);
    /// Whether the mode and owner of `wanted` may be set. They have no effect but for the answer.
    /// Errors: NotPermitted.
    Status may_set_mode(const Caller& caller, FileId id, const NewAttributes& wanted);

    /// Answers when what was written to the file is durable, by whomever; a close, when what was written through `opened`
    /// is. If nothing was, catch_up() comes first.
    /// The close of a temporary file (is_temporary_name()) is answered at once: the rename that follows makes it
    /// durable, and without one it is flushed soon.
    void fsync(OpenFile& opened, Done<void> done, SyncCall call = SyncCall::Fsync);
    /// Answers when this node has applied what any node was told is done before the call.
    /// Errors: NoAccess without quorum, Busy, TimedOut.
    void catch_up(Done<void> done);
    /// catch_up(), and all of that is durable here.
    void sync_directory(Done<void> done);
    /// Answers when everything is durable that was applied before the call.
    void sync_all(Done<void> done);

    // --- For adapters and the daemon ---

    /// Finds an entry by its path, for commands and logs. Errors: NotFound, NotDirectory.
    Result<FileId> resolve(std::string_view path) const;
    /// Set before the first adapter serves.
    void add_invalidation_sink(InvalidationSink sink);
    /// The same for what must be recorded for the next process before a state transfer is published.
    /// The sink runs when open files and numbers() already show its effect, and must not block.
    void add_transfer_sink(std::function<void()> sink);
    std::optional<std::uint64_t> publications() const { return store_.publications(); }
    ReusedNumbers& numbers() const { return *numbers_; }
    responses::Files counters() const;
    /// Names this file system in handles; never 0.
    std::uint64_t id() const { return store_.file_system_id(); }
    /// Whether it is, or was, this file system's.
    bool was_id(std::uint64_t id) const { return store_.is_own_file_system_id(id); }
    /// While it lives, changes gather and become one batch at its end.
    replication::Sequencer::Gathering gather() {
        return replication::Sequencer::Gathering(sequencer_);
    }
    /// The notes of the last changes; see Store::notes.
    Result<std::vector<store::Note>> notes(std::uint32_t since, std::size_t most) const {
        return store_.past().notes(since, most);
    }
    /// Advisory locks of this node, of all adapters. They hold nothing but each other.
    LockTable& locks() const { return *locks_; }
    std::uint32_t now() const { return options_.clock(); }
    bool quorate() const { return sequencer_.quorate(); }

    /// The text of a virtual file as it is now.
    std::string virtual_text(VirtualEntry entry) const;

private:
    friend class Activity;
    friend class Continuation;
    friend class RemovedFiles;
    struct Creation;

    /// Counts the file as open, without any check.
    std::shared_ptr<OpenFile> begin_open(const Caller& caller, FileId id, OpenMode mode) const;
    Status open_removed(const Caller& caller, OpenFile& file) const;
    void write_virtual(VirtualEntry entry, std::uint64_t offset, std::string_view data,
                       const Done<std::uint32_t>& done);
    void write_or_follow(const std::shared_ptr<OpenFile>& opened, WriteFile write, WriteMode mode,
                         int follows_left, Done<std::uint32_t> done);
    Status follow(OpenFile& opened, const OpenedPath& path);
    void submit_write(const std::shared_ptr<OpenFile>& held, WriteFile write, const WriteMode& mode,
                      std::function<void(Result<std::uint32_t>, WriteFile)> done);
    void set_attributes_virtual(const Order& order, VirtualEntry entry,
                                const NewAttributes& wanted);
    void change_attributes(Order order, FileId id, NewAttributes wanted);

    store::Store& store_;
    replication::Sequencer& sequencer_;
    FileSystemOptions options_;
    Logger log_;
    std::unique_ptr<AccessRules> access_;
    std::shared_ptr<ReusedNumbers> numbers_;
    std::shared_ptr<OpenFiles> open_files_;
    std::shared_ptr<OpenQuota> quota_;
    std::unique_ptr<LockTable> locks_;
    std::unique_ptr<ChangeSignal> change_signal_;
    std::unique_ptr<ChangeSignal> edit_signal_;
    std::unique_ptr<replication::Values> own_values_;  ///< where none were given
    std::unique_ptr<VirtualFiles> virtual_files_;
    std::unique_ptr<Entries> entries_;
    std::unique_ptr<Submissions> submissions_;
    std::unique_ptr<Deadlines> deadlines_;
    std::unique_ptr<Origins> origins_;
    std::shared_ptr<OperationTimes> times_;
    std::unique_ptr<Orders> orders_;
    std::vector<InvalidationSink> sinks_;
    std::vector<std::function<void()>> transfer_sinks_;
};

}  // namespace cfsgate::gateway
