// SPDX-License-Identifier: Apache-2.0
// Thin owners of an LMDB environment and its transactions; the only users of <lmdb.h>.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "store/base/mutex.h"
#include "store/base/result.h"
#include "store/lmdb/memory_layers.h"
#include "store/lmdb/open_file.h"
#include "store/lmdb/readers.h"
#include "store/lmdb/table.h"

struct MDB_cursor;
struct MDB_env;
struct MDB_txn;

namespace cfsgate::store::lmdb {

/// LMDB's compiled-in limit.
inline constexpr std::size_t kKeyBytesMax = 511;

struct EnvironmentOptions {
    std::string file;
    std::uint64_t map_bytes = 0;
    bool read_only = false;
    bool alone = false;  ///< nobody else has the file: takes no locks
};

/// One environment, opened once per process. Commits are not flushed: the journal is what makes a
/// change durable. Threads: any; one write transaction at a time.
///
/// A transaction can be committed to memory instead of the file. Everybody sees it then as if it were in the file, where
/// checkpoint() brings what has gathered: so many small changes write a page once.
class Environment {
public:
    /// Errors: Busy if the file is open already, unless both environments are read-only; Corrupt
    /// where it is no LMDB file of ours or is cut short; else what the system says.
    static Result<std::unique_ptr<Environment>> open(const EnvironmentOptions& options);
    ~Environment();
    Environment(const Environment&) = delete;
    Environment& operator=(const Environment&) = delete;

    /// Forces everything to stable storage.
    Status sync();
    /// Up to the last page that was ever taken. Asks no kernel.
    std::uint64_t bytes_used() const;

    /// Told of whatever cannot be read as what was written, on the thread that has met it, which holds a
    /// lock of this class: it must neither read nor wait. To be set before others use the environment.
    using DamageObserver = std::function<void(const std::string& what)>;
    void observe_damage(DamageObserver observer) CFSGATE_EXCLUDES(mutex_);
    std::optional<OldestReader> oldest_reader() const CFSGATE_EXCLUDES(mutex_);

    /// Whether a transaction may be committed to memory: there is little, and the file has room for all of it. If not,
    /// a checkpoint is due. For the writer.
    bool memory_has_room();
    /// Writes what was committed to memory to the file. While a transaction of the file is open on this thread, nothing
    /// may be in memory. Errors: those of Transaction::commit(); nothing is lost then, and the next one tries again.
    Status checkpoint() CFSGATE_EXCLUDES(checkpoint_mutex_);

    /// After a commit that failed at its very end LMDB refuses every further transaction, and the file could not be
    /// opened anew yet.
    bool is_stuck() const { return cannot_open_; }
    /// Opens the file anew if it is stuck. Read transactions that are open end as they began; a write
    /// transaction must not be open. Errors: Busy while readers of before are there; as open().
    Status unstick() CFSGATE_EXCLUDES(checkpoint_mutex_);
    /// Opens the file anew in any case: then nothing of earlier pages is in LMDB's buffers, from
    /// where it could come into the file again. As unstick(). Errors: Busy while somebody reads for long; changes
    /// are possible meanwhile, and it can be called again. After another error it is stuck.
    Status renew() CFSGATE_EXCLUDES(checkpoint_mutex_);
    /// Another file takes over, at this or another path: whoever begins to read reads that one. Readers of before end
    /// as they began, and nobody waits for them. What was committed to memory is dropped: the new file has it. A write
    /// transaction must not be open. After an error it is stuck.
    Status change_file(const std::string& file) CFSGATE_EXCLUDES(mutex_, checkpoint_mutex_);

private:
    friend class Transaction;
    struct Handle;
    Environment() = default;
    std::shared_ptr<Handle> handle() const;
    Result<MDB_txn*> begin_read(std::shared_ptr<Handle>& handle);
    void wait_for_another(const std::shared_ptr<Handle>& stuck) const;
    tl::unexpected<Error> fail_to_write(int code, const char* what) const;
    /// Locks the file that is now at the path.
    Status lock_file(const EnvironmentOptions& options);
    Status wait_for_retired();
    Status open_if_stuck() CFSGATE_REQUIRES(checkpoint_mutex_);
    /// Whether the file can take what may lie in memory, and so many records and bytes more.
    bool has_room(std::size_t records = 0, std::uint64_t bytes = 0) const;
    /// The same for a layer that has become larger than one should.
    bool has_room_beyond(const Memtable& layer) const;
    /// Returns the one of before, where nobody begins to read any more.
    Result<std::shared_ptr<Handle>> open_anew(const std::string& file, bool keeps_memory)
        CFSGATE_EXCLUDES(mutex_);
    Status write_to_file(const Memtable& memtable);

    EnvironmentOptions options_;  ///< the handle has the current file name
    DataFileLock file_lock_;
    Mutex checkpoint_mutex_;  ///< held while one is under way, or the file is opened anew
    mutable Mutex mutex_;
    std::shared_ptr<Handle> handle_ CFSGATE_GUARDED_BY(mutex_);
    std::shared_ptr<Handle> retired_;  ///< of before unstick(), while it has readers
    std::chrono::steady_clock::time_point retired_since_;
    std::atomic<bool> stuck_{false};  ///< has to be opened anew
    std::atomic<bool> cannot_open_{false};
    std::atomic<bool> checkpoint_failed_{false};
    DamageObserver damage_observer_ CFSGATE_GUARDED_BY(mutex_);
};

/// Ends with abort unless committed. Views of values live until the next write or the end.
class Transaction {
public:
    /// May last longer than the environment, which then closes the file at its end.
    /// Every method has one error more: Busy, where it has made the file grow too much (readers.h).
    static Result<std::unique_ptr<Transaction>> read(Environment& environment);
    /// A change of the file. Waits for another writer. Begin and end it on one thread. It sees nothing of what lies in
    /// memory: a checkpoint comes first, unless it leaves everything as it is.
    static Result<std::unique_ptr<Transaction>> write(Environment& environment);
    /// A change in memory, or of the file if it becomes too large. One at a time, and none of the file beside it that
    /// changes anything.
    static Result<std::unique_ptr<Transaction>> write_to_memory(Environment& environment);
    ~Transaction();
    Transaction(const Transaction&) = delete;
    Transaction& operator=(const Transaction&) = delete;

    Result<std::optional<std::string_view>> get(Table table, std::string_view key) const;
    /// Errors: NoSpace where the map is full; for Table::Content, commit() may be the one to tell.
    Status put(Table table, std::string_view key, std::string_view value);
    /// The key must exist: Corrupt if not.
    Status erase(Table table, std::string_view key);
    /// Pairs with a key ≥ `from`, ascending, until `sink` returns false.
    Status scan(
        Table table, std::string_view from,
        const std::function<bool(std::string_view key, std::string_view value)>& sink) const;
    /// Get for many keys that lie close together: from one to the next it stays in the page. Ends
    /// before its transaction; nothing may be changed meanwhile.
    class Lookups {
    public:
        Lookups(const Transaction& transaction, Table table);
        ~Lookups();
        Lookups(const Lookups&) = delete;
        Lookups& operator=(const Lookups&) = delete;
        Result<std::optional<std::string_view>> get(std::string_view key);

    private:
        const Transaction& transaction_;
        Table table_;
        MDB_cursor* cursor_ = nullptr;
        int failure_;
        bool positioned_ = false;
    };
    Result<std::uint64_t> count(Table table) const;
    /// For who finds that a value is not what was put.
    void tell_damage(const std::string& what) const;
    bool writes_memory() const { return kind_ == Kind::WriteMemory; }
    /// Errors: NoSpace, InputOutput; nothing was changed then.
    Status commit();

private:
    friend class Environment;
    enum class Kind : std::uint8_t { Read, WriteFile, WriteMemory };
    Transaction(Environment& environment, Kind kind) : environment_(environment), kind_(kind) {}
    static Result<std::unique_ptr<Transaction>> begin_reading(Environment& environment, Kind kind);
    void end() noexcept;
    Status commit_to_file();
    void keep(Table table, std::string_view key, std::optional<std::string_view> value);
    Status write_record(const MemoryRecord& record);
    Status scan_file(
        Table table, std::string_view from,
        const std::function<bool(std::string_view key, std::string_view value)>& sink) const;
    unsigned id_of(Table table) const;
    tl::unexpected<Error> fail_to(const char* what, int code) const;
    bool must_end() const { return reader_.must_end.load(std::memory_order_relaxed); }
    tl::unexpected<Error> fail_for_length() const;

    Environment& environment_;  ///< of a writer
    std::shared_ptr<Environment::Handle> handle_;
    MDB_txn* txn_ = nullptr;
    Kind kind_;
    Reader reader_;
    Layers layers_;  ///< a writer of the file has only the contents that it holds back
    std::uint64_t writer_ = 0;
    /// This writer's records in `layers_`. One expires when its key is changed again.
    std::vector<std::weak_ptr<const MemoryRecord>> put_;
};

}  // namespace cfsgate::store::lmdb
