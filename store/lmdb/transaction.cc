// SPDX-License-Identifier: Apache-2.0
#include <atomic>
#include <utility>

#include "store/lmdb/environment.h"
#include "store/lmdb/handle.h"

namespace cfsgate::store::lmdb {
namespace {

MDB_val to_val(std::string_view bytes) { return {bytes.size(), const_cast<char*>(bytes.data())}; }

std::string_view to_view(const MDB_val& value) {
    return {static_cast<const char*>(value.mv_data), value.mv_size};
}

std::optional<std::string_view> value_of(const MemoryRecord& record) {
    return std::optional<std::string_view>(record.value);
}

std::vector<std::shared_ptr<const MemoryRecord>> latest_of(
    std::vector<std::weak_ptr<const MemoryRecord>> records) {
    std::vector<std::shared_ptr<const MemoryRecord>> latest;
    for (const auto& record : records) {
        if (auto alive = record.lock()) latest.push_back(std::move(alive));
    }
    return latest;
}

class TableCursor {
public:
    ~TableCursor() {
        if (cursor_ != nullptr) mdb_cursor_close(cursor_);
    }
    int open(MDB_txn* txn, MDB_dbi table) { return mdb_cursor_open(txn, table, &cursor_); }
    int get(MDB_val& key, MDB_val& value, MDB_cursor_op op) {
        return mdb_cursor_get(cursor_, &key, &value, op);
    }

private:
    MDB_cursor* cursor_ = nullptr;
};

}  // namespace

/// Memory is asked for first, here and in write(): LMDB's transaction must not stay behind where there is none.
Result<std::unique_ptr<Transaction>> Transaction::begin_reading(Environment& environment,
                                                                Kind kind) {
    std::unique_ptr<Transaction> transaction(new Transaction(environment, kind));
    transaction->txn_ = CFSGATE_TRY(environment.begin_read(transaction->handle_));
    const auto& handle = transaction->handle_;
    if (kind == Kind::Read) handle->readers.begin(transaction->reader_);
    transaction->layers_ = handle->memory->now();
    // A checkpoint ended in between: the file as it was before lacks what is not in memory any more.
    while (mdb_txn_id(transaction->txn_) < transaction->layers_.needs_transaction) {
        mdb_txn_reset(transaction->txn_);
        if (mdb_txn_renew(transaction->txn_) != 0) return begin_reading(environment, kind);
        transaction->layers_ = handle->memory->now();
    }
    return transaction;
}

Result<std::unique_ptr<Transaction>> Transaction::read(Environment& environment) {
    return begin_reading(environment, Kind::Read);
}

Result<std::unique_ptr<Transaction>> Transaction::write_to_memory(Environment& environment) {
    static std::atomic<std::uint64_t> last_writer{0};
    auto transaction = CFSGATE_TRY(begin_reading(environment, Kind::WriteMemory));
    transaction->writer_ = ++last_writer;
    return transaction;
}

Result<std::unique_ptr<Transaction>> Transaction::write(Environment& environment) {
    if (environment.stuck_) {
        return fail(Errno::InputOutput, environment.handle()->file + ": must be reopened");
    }
    std::unique_ptr<Transaction> transaction(new Transaction(environment, Kind::WriteFile));
    transaction->handle_ = environment.handle();
    MDB_txn* txn = nullptr;
    if (const int code = mdb_txn_begin(transaction->handle_->env, nullptr, 0, &txn)) {
        return fail_lmdb(code, environment.handle()->file + ": write transaction");
    }
    transaction->txn_ = txn;
    return transaction;
}

Transaction::~Transaction() { end(); }

void Transaction::end() noexcept {
    MDB_txn* const txn = std::exchange(txn_, nullptr);
    if (txn == nullptr) return;
    if (kind_ == Kind::WriteFile) return mdb_txn_abort(txn);
    if (kind_ == Kind::Read) handle_->readers.end(reader_);
    handle_->end_read(txn);
}

unsigned Transaction::id_of(Table table) const {
    return handle_->tables[static_cast<std::size_t>(table)];
}

tl::unexpected<Error> Transaction::fail_to(const char* what, int code) const {
    auto error = fail_lmdb(code, handle_->file + ": " + what);
    if (error.value().code == Errno::Corrupt) tell_damage(error.value().detail);
    return error;
}

tl::unexpected<Error> Transaction::fail_for_length() const {
    return fail(Errno::Busy, handle_->file +
                                 ": a long-running read transaction was aborted because it made "
                                 "the file grow too much; retry the operation");
}

/// A writer's errors reach whoever has begun the change.
void Transaction::tell_damage(const std::string& what) const {
    if (kind_ == Kind::Read) handle_->tell_damage(what);
}

Result<std::optional<std::string_view>> Transaction::get(Table table, std::string_view key) const {
    if (must_end()) return fail_for_length();
    if (const MemoryRecord* const record = layers_.find(table, key)) return value_of(*record);
    MDB_val raw_key = to_val(key);
    MDB_val value{};
    const int code = mdb_get(txn_, id_of(table), &raw_key, &value);
    if (code == MDB_NOTFOUND) return std::optional<std::string_view>();
    if (code != 0) return fail_to("get", code);
    return std::optional<std::string_view>(to_view(value));
}

Transaction::Lookups::Lookups(const Transaction& transaction, Table table)
    : transaction_(transaction),
      table_(table),
      failure_(mdb_cursor_open(transaction.txn_, transaction.id_of(table), &cursor_)) {}

Transaction::Lookups::~Lookups() {
    if (cursor_ != nullptr) mdb_cursor_close(cursor_);
}

Result<std::optional<std::string_view>> Transaction::Lookups::get(std::string_view key) {
    MDB_val raw_key = to_val(key);
    MDB_val value{};
    if (failure_ != 0) return transaction_.fail_to("look-up", failure_);
    if (transaction_.must_end()) return transaction_.fail_for_length();
    if (const auto* const record = transaction_.layers_.find(table_, key)) return value_of(*record);
    // Mostly it is the next one.
    MDB_val next_key{};
    if (positioned_ && mdb_cursor_get(cursor_, &next_key, &value, MDB_NEXT) == 0 &&
        to_view(next_key) == key) {
        return std::optional<std::string_view>(to_view(value));
    }
    const int code = mdb_cursor_get(cursor_, &raw_key, &value, MDB_SET_KEY);
    positioned_ = code == 0;
    if (code == MDB_NOTFOUND) return std::optional<std::string_view>();
    if (code != 0) return transaction_.fail_to("look-up", code);
    return std::optional<std::string_view>(to_view(value));
}

void Transaction::keep(Table table, std::string_view key, std::optional<std::string_view> value) {
    auto record = std::make_shared<const MemoryRecord>(
        MemoryRecord{table, std::string(key), std::optional<std::string>(value)});
    put_.push_back(record);
    layers_.newer.put(std::move(record), writer_);
}

Status Transaction::write_record(const MemoryRecord& record) {
    MDB_val key = to_val(record.key);
    if (record.value) {
        MDB_val value = to_val(*record.value);
        const int code = mdb_put(txn_, id_of(record.table), &key, &value, 0);
        if (code != 0) return environment_.fail_to_write(code, "put");
        return {};
    }
    const int code = mdb_del(txn_, id_of(record.table), &key, nullptr);
    // It may have come and gone since the last checkpoint.
    if (code != 0 && code != MDB_NOTFOUND) return fail_to("delete", code);
    return {};
}

/// LMDB rarely reuses the pages that a transaction has freed, and each write to a file stores all of
/// it. So from the first content that it replaces or erases, a writer of the file holds contents back,
/// and commit() writes only the last of each key.
Status Transaction::put(Table table, std::string_view key, std::string_view value) {
    if (kind_ == Kind::WriteMemory ||
        (table == Table::Content && (!layers_.empty() || CFSGATE_TRY(get(table, key))))) {
        keep(table, key, value);
        return {};
    }
    MDB_val raw_key = to_val(key);
    MDB_val raw_value = to_val(value);
    const int code = mdb_put(txn_, id_of(table), &raw_key, &raw_value, 0);
    if (code != 0) return environment_.fail_to_write(code, "put");
    return {};
}

Status Transaction::erase(Table table, std::string_view key) {
    const auto fail_missing = [this] {
        return fail(Errno::Corrupt, handle_->file + ": a key is missing");
    };
    if (kind_ == Kind::WriteMemory || table == Table::Content) {
        if (!CFSGATE_TRY(get(table, key))) return fail_missing();
        keep(table, key, {});
        return {};
    }
    MDB_val raw_key = to_val(key);
    const int code = mdb_del(txn_, id_of(table), &raw_key, nullptr);
    if (code == MDB_NOTFOUND) return fail_missing();
    if (code != 0) return fail_to("delete", code);
    return {};
}

Status Transaction::scan_file(
    Table table, std::string_view from,
    const std::function<bool(std::string_view key, std::string_view value)>& sink) const {
    TableCursor cursor;
    if (const int code = cursor.open(txn_, id_of(table))) {
        return fail_to("cursor", code);
    }
    MDB_val key = to_val(from);
    MDB_val value{};
    int code = cursor.get(key, value, from.empty() ? MDB_FIRST : MDB_SET_RANGE);
    while (code == 0 && sink(to_view(key), to_view(value))) {
        if (must_end()) return fail_for_length();
        code = cursor.get(key, value, MDB_NEXT);
    }
    if (code != 0 && code != MDB_NOTFOUND) return fail_to("scan", code);
    return {};
}

Status Transaction::scan(
    Table table, std::string_view from,
    const std::function<bool(std::string_view key, std::string_view value)>& sink) const {
    if (layers_.empty()) return scan_file(table, from, sink);
    LayersCursor memory(layers_, table, from);
    bool wants_more = true;
    // Passes on what is in memory up to a key, and tells whether that key is among it.
    const auto pass_memory = [&](std::optional<std::string_view> upto) {
        bool has_that = false;
        for (; wants_more && memory.record() != nullptr; memory.advance()) {
            const MemoryRecord& record = *memory.record();
            if (upto && record.key > *upto) break;
            has_that = has_that || (upto && record.key == *upto);
            if (record.value) wants_more = sink(record.key, *record.value);
        }
        return has_that;
    };
    CFSGATE_TRY(scan_file(table, from, [&](std::string_view key, std::string_view value) {
        if (!pass_memory(key) && wants_more) wants_more = sink(key, value);
        return wants_more;
    }));
    if (wants_more) pass_memory({});
    return {};
}

Result<std::uint64_t> Transaction::count(Table table) const {
    if (!layers_.empty()) {
        std::uint64_t entries = 0;
        CFSGATE_TRY(
            scan(table, {}, [&](std::string_view, std::string_view) { return ++entries > 0; }));
        return entries;
    }
    MDB_stat stat{};
    const int code = mdb_stat(txn_, id_of(table), &stat);
    if (code != 0) return fail_to("stat", code);
    return std::uint64_t{stat.ms_entries};
}

/// For so much that it might not find room later, when nobody can be refused any more.
Status Transaction::commit_to_file() {
    end();
    handle_.reset();  // should the file have to be opened anew
    CFSGATE_TRY(environment_.checkpoint());
    const auto txn = CFSGATE_TRY(write(environment_));
    txn->put_ = std::move(put_);
    return txn->commit();
}

Status Transaction::commit() {
    if (kind_ == Kind::WriteMemory) {
        if (!environment_.has_room_beyond(layers_.newer)) return commit_to_file();
        handle_->memory->commit(std::move(layers_), latest_of(std::move(put_)), writer_);
        return {};
    }
    auto held_back = latest_of(std::move(put_));
    layers_ = {};  // so that each record is freed once LMDB has its copy
    for (auto& record : held_back) CFSGATE_TRY(write_record(*std::exchange(record, nullptr)));
    MDB_txn* txn = txn_;
    txn_ = nullptr;
    if (const int code = mdb_txn_commit(txn)) {
        MDB_txn* next = nullptr;
        const int then = mdb_txn_begin(handle_->env, nullptr, MDB_RDONLY, &next);
        if (then == 0) mdb_txn_abort(next);
        if (then == MDB_PANIC) environment_.stuck_ = true;
        return environment_.fail_to_write(code, "commit");
    }
    // Not the number that this one had: LMDB leaves out a transaction that has changed nothing.
    MDB_envinfo info{};
    mdb_env_info(handle_->env, &info);
    handle_->memory->file_changed(info.me_last_txnid);
    handle_->keep_size();
    return {};
}

}  // namespace cfsgate::store::lmdb
