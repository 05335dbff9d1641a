// SPDX-License-Identifier: Apache-2.0
#include "store/lmdb/environment.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <thread>
#include <utility>

#include "store/base/contain.h"
#include "store/base/unique_fd.h"
#include "store/lmdb/handle.h"
#include "store/lmdb/open_file.h"

namespace cfsgate::store::lmdb {
namespace {

constexpr unsigned kReadersMax = 1022;
constexpr std::size_t kIdleReadersMax = 128;
constexpr std::uint64_t kGrowthPart = 16;  ///< of the map, that one reader may cost
/// More than one of LMDB's writes.
constexpr off_t kProbeBytes = 4 << 20;
constexpr std::chrono::seconds kReadersPatience{1};
/// A reader who has taken longer may take much longer.
constexpr std::chrono::milliseconds kShortRead{100};
// As much as some hundred changes need. A checkpoint of so much takes a few milliseconds.
constexpr std::uint64_t kMemoryPageBytesMax = 8 << 20;  // at one page per record
constexpr std::uint64_t kMemoryBytesMax = 2 << 20;
/// A small map has less in memory.
constexpr std::uint64_t kMemoryPart = 64;
/// Room is taken in steps, and not the last of a disk.
constexpr std::uint64_t kRoomStep = 8 << 20;
constexpr std::uint64_t kRoomStepPart = 16;
constexpr std::uint64_t kRoomForOthers = 16 << 20;
/// One step takes at most a quarter of the free space.
constexpr std::uint64_t kRoomForOthersFactor = 3;
constexpr const char* kTableNames[kTables] = {nullptr, "inode", "content", "dirent", "child"};

/// A file keeps the page size of the host that created it, up to 32 KiB.
std::uint64_t page_bytes_of(MDB_env* env) {
    MDB_stat stat{};
    mdb_env_stat(env, &stat);
    return stat.ms_psize;
}

struct MemoryLimits {
    MemoryLimits(std::uint64_t map_bytes, MDB_env* env)
        : page_bytes(page_bytes_of(env)),
          records(std::min(kMemoryPageBytesMax, map_bytes / kMemoryPart) / page_bytes),
          bytes(std::min(kMemoryBytesMax, map_bytes / kMemoryPart)) {}
    /// So much a layer of them may need in the file.
    std::uint64_t room() const { return records * page_bytes + 2 * bytes; }

    const std::uint64_t page_bytes;
    const std::size_t records;
    const std::uint64_t bytes;
};

/// LMDB writes as much as fits and calls what does not an I/O error, so the disk has to be asked.
bool disk_is_full(const std::string& beside) {
    const std::string path = beside + ".probe";
    ::unlink(path.c_str());
    const int flags = O_RDWR | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC;
    const UniqueFd fd(::open(path.c_str(), flags, 0600));
    if (!fd.valid()) return errno == ENOSPC || errno == EDQUOT;
    const int code = ::posix_fallocate(fd.get(), 0, kProbeBytes);
    ::unlink(path.c_str());
    return code == ENOSPC || code == EDQUOT;
}

}  // namespace

tl::unexpected<Error> fail_lmdb(int code, const std::string& what) {
    const std::string detail = what + ": " + mdb_strerror(code);
    switch (code) {
        case MDB_MAP_FULL: return fail(Errno::NoSpace, detail);
        case MDB_CORRUPTED:
        case MDB_PAGE_NOTFOUND:
        case MDB_INVALID:
        case MDB_VERSION_MISMATCH: return fail(Errno::Corrupt, detail);
        case MDB_PANIC: return fail(Errno::InputOutput, detail);
        default: return fail(code > 0 ? from_posix(code) : Errno::InputOutput, detail);
    }
}

Environment::Handle::Handle(const EnvironmentOptions& options)
    : file(options.file), readers(options.map_bytes / kGrowthPart) {
    idle_readers.reserve(kIdleReadersMax);
    readers.reserve(kReadersMax);
}

Environment::Handle::~Handle() {
    for (MDB_txn* txn : idle_readers) mdb_txn_abort(txn);
    if (env != nullptr) mdb_env_close(env);
}

Result<std::shared_ptr<Environment::Handle>> Environment::Handle::open(
    const EnvironmentOptions& options) {
    auto handle = std::make_shared<Handle>(options);
    const auto step = [&](int code) -> Status {
        if (code == 0) return {};
        return fail_lmdb(code, options.file);
    };
    CFSGATE_TRY(step(mdb_env_create(&handle->env)));
    MDB_env* env = handle->env;
    CFSGATE_TRY(step(mdb_env_set_maxdbs(env, kTables)));
    CFSGATE_TRY(step(mdb_env_set_maxreaders(env, kReadersMax)));
    CFSGATE_TRY(step(mdb_env_set_mapsize(env, options.map_bytes)));
    // A reader's lock keeps writers out, so it needs no reader table.
    const unsigned flags = MDB_NOTLS | MDB_NOSYNC |
                           (options.read_only ? unsigned{MDB_RDONLY} : 0U) |
                           (options.read_only || options.alone ? unsigned{MDB_NOLOCK} : 0U);
    CFSGATE_TRY(step(open_with_private_readers(env, options.file, flags)));
    struct stat status{};
    if (::fstat(handle->descriptor(), &status) != 0) return fail_posix(errno, options.file);
    handle->inode = status.st_ino;
    if (!options.alone) CFSGATE_TRY(handle->check_size());
    CFSGATE_TRY(handle->open_tables(options));
    return handle;
}

std::uint64_t Environment::Handle::bytes_needed() const {
    MDB_envinfo info{};
    mdb_env_info(env, &info);
    return (std::uint64_t{info.me_last_pgno} + 1) * page_bytes_of(env);
}

/// LMDB does not look: a page behind the end of the file would end the process when it is read.
Status Environment::Handle::check_size() {
    const MutexLock lock(size_mutex);
    struct stat status{};
    if (::stat(file.c_str(), &status) != 0) return fail_posix(errno, file);
    bytes = static_cast<std::uint64_t>(status.st_size);
    readers.file_has(bytes);
    if (bytes >= bytes_needed()) return {};
    return fail(Errno::Corrupt, file + ": truncated to " + std::to_string(bytes) + " bytes of " +
                                    std::to_string(bytes_needed()));
}

/// LMDB does not write a page at the end that was taken and given back in one transaction. With the
/// file as long as it says, one that is shorter is one that was cut.
void Environment::Handle::keep_size() {
    const std::uint64_t needed = bytes_needed();
    const MutexLock lock(size_mutex);
    if (bytes >= needed) return;
    struct stat status{};
    if (::stat(file.c_str(), &status) != 0) return;
    bytes = static_cast<std::uint64_t>(status.st_size);
    // Never shorter: another transaction may have made it grow meanwhile.
    if (bytes < needed && ::posix_fallocate(descriptor(), static_cast<off_t>(needed) - 1, 1) == 0) {
        bytes = needed;
    }
    readers.file_has(bytes);
}

int Environment::Handle::descriptor() const {
    int descriptor = -1;
    mdb_env_get_fd(env, &descriptor);
    return descriptor;
}

std::uint64_t Environment::Handle::map_bytes() const {
    MDB_envinfo info{};
    mdb_env_info(env, &info);
    return info.me_mapsize;
}

bool Environment::Handle::reserve(std::uint64_t upto) {
    const MutexLock lock(size_mutex);
    if (upto <= reserved) return true;
    const std::uint64_t wanted = upto + std::min(kRoomStep, map_bytes() / kRoomStepPart);
    struct stat status{};
    struct statvfs disk{};
    if (::fstat(descriptor(), &status) != 0 || ::fstatvfs(descriptor(), &disk) != 0) return false;
    const std::uint64_t has = std::uint64_t(status.st_blocks) * 512;
    // A call that fails keeps what it has got.
    const std::uint64_t growth = wanted - std::min(wanted, has);
    const std::uint64_t for_others = std::max(kRoomForOthers, kRoomForOthersFactor * growth);
    if (disk.f_bavail * disk.f_frsize < growth + for_others) return false;
    if (::fallocate(descriptor(), FALLOC_FL_KEEP_SIZE, 0, static_cast<off_t>(wanted)) == 0) {
        reserved = wanted;
        return true;
    }
    // Some file systems cannot promise room. There a checkpoint may fail, as each change may elsewhere.
    if (errno != EOPNOTSUPP && errno != ENOSYS) return false;
    reserved = UINT64_MAX;
    return true;
}

Status Environment::Handle::open_tables(const EnvironmentOptions& options) {
    MDB_txn* txn = nullptr;
    if (const int code = mdb_txn_begin(env, nullptr, options.read_only ? MDB_RDONLY : 0, &txn)) {
        return fail_lmdb(code, options.file);
    }
    for (std::size_t i = 0; i < kTables; ++i) {
        const unsigned create =
            options.read_only || kTableNames[i] == nullptr ? 0U : unsigned{MDB_CREATE};
        if (const int code = mdb_dbi_open(txn, kTableNames[i], create, &tables[i])) {
            mdb_txn_abort(txn);
            return fail_lmdb(code == MDB_NOTFOUND ? MDB_INVALID : code, options.file);
        }
    }
    const int code = mdb_txn_commit(txn);
    if (code == EIO && disk_is_full(options.file)) return fail_lmdb(ENOSPC, options.file);
    if (code != 0) return fail_lmdb(code, options.file);
    return {};
}

MDB_txn* Environment::Handle::take_idle_reader() {
    const MutexLock lock(mutex);
    if (idle_readers.empty()) return nullptr;
    MDB_txn* const txn = idle_readers.back();
    idle_readers.pop_back();
    return txn;
}

void Environment::Handle::end_read(MDB_txn* txn) noexcept {
    mdb_txn_reset(txn);
    const MutexLock lock(mutex);
    if (retired || idle_readers.size() == kIdleReadersMax) {
        mdb_txn_abort(txn);
    } else {
        idle_readers.push_back(txn);
    }
}

void Environment::Handle::retire() {
    const MutexLock lock(mutex);
    retired = true;
    for (MDB_txn* txn : idle_readers) mdb_txn_abort(txn);
    idle_readers.clear();
}

void Environment::Handle::observe_damage(DamageObserver observer) {
    const MutexLock lock(mutex);
    damage_observer = std::move(observer);
}

/// With the lock, so that the observer is still there. Nobody needs to know of a file that is not in use
/// any more.
void Environment::Handle::tell_damage(const std::string& what) {
    const MutexLock lock(mutex);
    if (!retired && damage_observer) damage_observer(what);
}

Result<std::unique_ptr<Environment>> Environment::open(const EnvironmentOptions& options) {
    std::unique_ptr<Environment> environment(new Environment);
    environment->options_ = options;
    CFSGATE_TRY(environment->lock_file(options));
    auto handle = CFSGATE_TRY(Handle::open(options));
    const MutexLock lock(environment->mutex_);
    environment->handle_ = std::move(handle);
    return environment;
}

Status Environment::lock_file(const EnvironmentOptions& options) {
    if (options.alone || file_lock_.is_on(options.file)) return {};
    file_lock_ = CFSGATE_TRY(DataFileLock::acquire(options.file, options.read_only));
    return {};
}

/// A read transaction may last longer.
Environment::~Environment() {
    if (handle_ != nullptr) handle_->retire();
}

std::shared_ptr<Environment::Handle> Environment::handle() const {
    const MutexLock lock(mutex_);
    return handle_;
}

Status Environment::sync() {
    if (const int code = mdb_env_sync(handle()->env, 1)) return fail_to_write(code, "sync");
    return {};
}

std::uint64_t Environment::bytes_used() const { return handle()->bytes_needed(); }

/// Readers of the retired handle stand in a table that writers of the new one do not look at.
Status Environment::wait_for_retired() {
    const auto deadline = retired_since_ + kReadersPatience;
    while (retired_ != nullptr && retired_.use_count() > 1) {
        if (std::chrono::steady_clock::now() > deadline) {
            return fail(Errno::Busy,
                        handle()->file + ": read transactions on the old file are still open");
        }
        std::this_thread::sleep_for(std::chrono::milliseconds(1));
    }
    retired_.reset();
    return {};
}

Result<std::shared_ptr<Environment::Handle>> Environment::open_anew(const std::string& file,
                                                                    bool keeps_memory) {
    EnvironmentOptions options = options_;
    options.alone = options_.alone && file == options_.file;
    options.file = file;
    CFSGATE_TRY(lock_file(options));
    auto fresh = CFSGATE_TRY(Handle::open(options));
    if (keeps_memory) {
        const auto before = handle();
        if (fresh->inode != before->inode) {
            return fail(Errno::Corrupt, handle()->file + ": was replaced by another file");
        }
        fresh->memory = before->memory;
    }
    std::shared_ptr<Handle> old;
    {
        const MutexLock lock(mutex_);
        fresh->observe_damage(damage_observer_);
        old = std::exchange(handle_, std::move(fresh));
    }
    old->retire();
    return old;
}

Status Environment::open_if_stuck() {
    if (!stuck_) return {};
    const Status opened = [&]() -> Status {
        if (retired_ == nullptr) {
            retired_ = CFSGATE_TRY(open_anew(handle()->file, true));
            retired_since_ = std::chrono::steady_clock::now();
        }
        return wait_for_retired();
    }();
    // Readers of before end by themselves.
    cannot_open_ = !opened && retired_ == nullptr;
    stuck_ = !opened;
    return opened;
}

Status Environment::unstick() {
    const MutexLock checkpoint(checkpoint_mutex_);
    return open_if_stuck();
}

Status Environment::renew() {
    const MutexLock checkpoint(checkpoint_mutex_);
    // Once the file is opened anew, nothing can be written to it until those who read now have ended.
    const auto reader = oldest_reader();
    if (!stuck_ && reader && std::chrono::milliseconds(reader->age_ms) > kShortRead) {
        return fail(Errno::Busy, handle()->file + ": read transaction held for " +
                                     std::to_string(reader->age_ms) + " ms by " + reader->purpose);
    }
    stuck_ = true;
    return open_if_stuck();
}

Status Environment::change_file(const std::string& file) {
    const MutexLock checkpoint(checkpoint_mutex_);
    stuck_ = true;
    cannot_open_ = true;
    const auto before = CFSGATE_TRY(open_anew(file, false));
    checkpoint_failed_ = false;
    cannot_open_ = false;
    retired_.reset();  // is of the file of before as well
    stuck_ = false;
    return {};
}

// --- What is in memory ---

bool Environment::has_room(std::size_t records, std::uint64_t bytes) const {
    const auto handle = this->handle();
    const MemoryLimits limits(options_.map_bytes, handle->env);
    // A record may need a page of its own, and a content whole ones. A page that is copied is free only later.
    const std::uint64_t most = 2 * limits.room() + records * limits.page_bytes + 2 * bytes;
    const std::uint64_t needed = handle->bytes_needed() + most;
    return needed <= handle->map_bytes() && handle->reserve(needed);
}

bool Environment::has_room_beyond(const Memtable& layer) const {
    const MemoryLimits limits(options_.map_bytes, handle()->env);
    if (layer.records() <= limits.records && layer.bytes() <= limits.bytes) return true;
    return has_room(layer.records(), layer.bytes());
}

bool Environment::memory_has_room() {
    if (checkpoint_failed_) return false;
    const Layers layers = handle()->memory->now();
    const MemoryLimits limits(options_.map_bytes, handle()->env);
    return layers.newer.records() + layers.older.records() < limits.records &&
           layers.newer.bytes() + layers.older.bytes() < limits.bytes && has_room();
}

Status Environment::checkpoint() {
    const MutexLock lock(checkpoint_mutex_);
    CFSGATE_TRY(open_if_stuck());
    const auto memory = handle()->memory;
    for (bool more = true; more;) {
        const CheckpointPart part = memory->begin_checkpoint();
        if (part.records.empty()) break;
        const Status written =
            contain("writing a checkpoint", [&] { return write_to_file(part.records); });
        checkpoint_failed_ = !written;
        if (!written) {
            static_cast<void>(
                open_if_stuck());  // else the next transaction of the file fails, and says so
            return written;
        }
        memory->end_checkpoint();
        more = part.is_retry;
    }
    return {};
}

Status Environment::write_to_file(const Memtable& memtable) {
    const auto txn = CFSGATE_TRY(Transaction::write(*this));
    for (std::size_t table = 0; table < kTables; ++table) {
        MemtableCursor cursor(memtable, static_cast<Table>(table), {});
        for (; cursor.record() != nullptr; cursor.advance()) {
            CFSGATE_TRY(txn->write_record(*cursor.record()));
        }
    }
    return txn->commit();
}

void Environment::observe_damage(DamageObserver observer) {
    const MutexLock lock(mutex_);
    damage_observer_ = std::move(observer);
    handle_->observe_damage(damage_observer_);
}

std::optional<OldestReader> Environment::oldest_reader() const {
    return handle()->readers.oldest();
}

tl::unexpected<Error> Environment::fail_to_write(int code, const char* what) const {
    if (code == EIO && disk_is_full(handle()->file)) code = ENOSPC;
    return fail_lmdb(code, handle()->file + ": " + what);
}

/// After a commit that failed at its very end the file is opened anew at once, and reading goes on.
void Environment::wait_for_another(const std::shared_ptr<Handle>& stuck) const {
    const auto deadline = std::chrono::steady_clock::now() + kReadersPatience;
    while (handle() == stuck && std::chrono::steady_clock::now() < deadline) {
        std::this_thread::sleep_for(std::chrono::milliseconds(1));
    }
}

Result<MDB_txn*> Environment::begin_read(std::shared_ptr<Handle>& handle) {
    for (bool is_first = true;; is_first = false) {
        handle = this->handle();
        MDB_txn* txn = handle->take_idle_reader();
        const bool is_known = txn != nullptr;
        const int code =
            is_known ? mdb_txn_renew(txn) : mdb_txn_begin(handle->env, nullptr, MDB_RDONLY, &txn);
        if (code == 0) return txn;
        if (is_known) mdb_txn_abort(txn);
        if (code != MDB_PANIC || !is_first) {
            return fail_lmdb(code, handle->file + ": read transaction");
        }
        wait_for_another(handle);
    }
}

}  // namespace cfsgate::store::lmdb
