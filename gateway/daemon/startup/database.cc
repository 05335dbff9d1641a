// SPDX-License-Identifier: Apache-2.0
#include "gateway/daemon/startup/database.h"

#include <sys/stat.h>

#include <cstdint>
#include <utility>

#include "gateway/daemon/startup/config_db_keeper.h"
#include "gateway/daemon/startup/open_store.h"
#include "gateway/daemon/startup/pending_edits.h"
#include "replication/lineage/lineage_file.h"
#include "store/base/files.h"
#include "store/base/memory.h"
#include "store/config_db/known_config_db.h"
#include "store/files/lineage_copy.h"
#include "store/files/notices.h"
#include "store/files/state_file.h"
#include "store/model/corosync_conf.h"
#include "store/model/limits.h"

namespace cfsgate::gateway::daemon {
namespace {

/// A node that starts with an unchanged tree beside corosync's configuration is a cluster member.
Status import_corosync_conf(store::Store& store, const StartupOptions& options, const Logger& log) {
    if (CFSGATE_TRY(store.read())->head().version != Version(1)) return {};
    const auto text = read_small_file(options.corosync_conf, limits::kFileBytesMax);
    if (!text) {
        if (text.error().code == Errno::NotFound) return {};
        return tl::unexpected(text.error());
    }
    if (is_example(*text)) return {};
    CFSGATE_TRY(Status(options.member_address));
    const Stamp stamp{NodeId(0), options.store.clock()};
    auto batch = CFSGATE_TRY(store.begin());
    const std::string path(kCorosyncConfFile);
    for (const Operation& operation :
         {Operation(CreateFile{path}), Operation(WriteFile{path, *text})}) {
        const store::Applied applied = batch->apply(operation, stamp);
        if (!applied.ok) {
            return fail(applied.error, options.corosync_conf + " could not be imported");
        }
    }
    CFSGATE_TRY(store.sync(CFSGATE_TRY(batch->commit())));
    log->info("cluster mode enabled: imported {}", options.corosync_conf);
    return {};
}

/// Whether config.db must be written whole, and that is quick enough not to delay the start.
Result<bool> needs_quick_first_copy(const store::Store& store, const std::string& directory) {
    constexpr std::uint64_t kQuickBytes = 16U << 20U;
    constexpr std::uint64_t kQuickEntries = 20'000;
    const store::Usage usage = CFSGATE_TRY(store.read())->usage();
    if (usage.content_bytes > kQuickBytes || usage.entries > kQuickEntries) return false;
    const auto survey = store::survey_config_db(directory);  // the keeper reports a failure
    return survey && (!survey->is_current_copy || survey->was_extracted);
}

/// Offline commands cannot read the file `lineage`.
Status leave_lineage_copy(const std::string& directory, const store::ReadView& tree) {
    const std::string lineage = replication::copy_lineage(directory, tree).value_or("");
    if (lineage.empty()) return {};
    const std::uint64_t id = CFSGATE_TRY(store::read_state_file(directory)).ids.store;
    return store::write_lineage_copy(directory, {id, tree.journal(), tree.head().version}, lineage);
}

}  // namespace

Database::Database(std::string directory) : directory_(std::move(directory)) {}

Database::~Database() = default;

Result<std::unique_ptr<Database>> Database::open(const StartupOptions& options,
                                                 const Logger& store_log,
                                                 const Logger& config_db_log) {
    std::unique_ptr<Database> database(new Database(options.store.directory));
    database->log_ = store_log;
    database->store_ = CFSGATE_TRY(open_planned_store(options, store_log));
    const Status prepared = database->prepare(options, store_log, config_db_log);
    // An import was in memory whole; malloc would keep that.
    release_free_memory(store_log);
    if (prepared) return database;
    if (const Status closed = database->close([](const char*) {}); !closed) {
        store_log->error("cannot close the store: {}", closed.error().detail);
    }
    return tl::unexpected(prepared.error());
}

std::unique_ptr<Database> Database::without_config_db(std::unique_ptr<store::Store> store,
                                                      std::string directory) {
    std::unique_ptr<Database> database(new Database(std::move(directory)));
    database->store_ = std::move(store);
    return database;
}

Status Database::prepare(const StartupOptions& options, const Logger& store_log,
                         const Logger& config_db_log) {
    if (const Status adopted = replication::adopt_lineage_copy(directory_, *store_); !adopted)
        store_log->warn("cannot use the lineage of the restored state: {}", adopted.error().detail);
    merger_ = std::make_unique<EditMerger>(*store_, directory_, config_db_log);
    if (options.use == ConfigDbUse::Keep) {
        const std::uint64_t store_id = CFSGATE_TRY(store::read_state_file(directory_)).ids.store;
        keeper_ = std::make_unique<ConfigDbKeeper>(*store_, directory_, store_id, config_db_log);
    }
    if (!options.local) CFSGATE_TRY(import_corosync_conf(*store_, options, store_log));
    CFSGATE_TRY(merger_->merge_at_start(options.local, options.store.clock));
    // Only edits of the daemon's own copy can be merged, so it should exist once the start ends.
    // The keeper logs and reports a failure, and retries.
    if (keeper_ && CFSGATE_TRY(needs_quick_first_copy(*store_, directory_)) && !keeper_->update()) {
        config_db_log->info("starting without an up-to-date config.db");
    }
    return {};
}

void Database::start(replication::Sequencer& sequencer) {
    merger_->start(sequencer);
    if (keeper_) keeper_->start();
}

void Database::stop() {
    if (merger_) merger_->stop();
    if (keeper_) keeper_->stop();
}

Status Database::update_copy() { return keeper_ ? keeper_->update() : Status(); }

/// config.db comes last: if writing it takes too long, the store is already closed cleanly.
Status Database::close(const std::function<void(const char*)>& phase) {
    phase("stopping config.db updates");
    stop();
    // An edited copy is made exact, so that its edits reach pmxcfs if no further start succeeds.
    const bool hands_over = may_hand_over_ && (!keeper_ || keeper_->can_hand_over());
    const auto tree = store_->read();
    phase("closing the store");
    using enum store::Store::Ending;
    if (CFSGATE_TRY(store_->end(hands_over ? Handover : Clean)) == Handover) return {};
    if (const Status left = tree ? leave_lineage_copy(directory_, **tree) : Status(); !left)
        log_->warn("offline backups will lack the lineage: {}", left.error().detail);
    phase("writing config.db");
    if (keeper_ && tree) keeper_->finish(**tree);
    return {};
}

std::function<Status()> Database::renew_copy() {
    if (!keeper_) return {};
    return [this] { return keeper_->scrub(); };
}

void Database::report(responses::Status& status) const {
    auto notices = store::list_notices(directory_);
    if (!notices) {
        notices = std::vector{
            store::Notice{.id = {},
                          .kind = "unreadable",
                          .location = {},
                          .message = "Notices cannot be read: " + notices.error().detail}};
    }
    status.notices = std::move(*notices);
    if (!keeper_) return;
    responses::ConfigDb& part = status.config_db.emplace(keeper_->condition());
    struct stat info{};
    if (::stat(store::config_db_path(directory_).c_str(), &info) == 0) part.written = info.st_mtime;
    part.unmerged = merger_->obstacle();
}

}  // namespace cfsgate::gateway::daemon
