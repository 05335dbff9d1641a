// SPDX-License-Identifier: Apache-2.0
#include "gateway/daemon/startup/database.h"

#include <malloc.h>
#include <sys/stat.h>

#include <utility>

#include "gateway/daemon/startup/config_db_keeper.h"
#include "gateway/daemon/startup/database_choice.h"
#include "store/base/files.h"
#include "store/config_db/known_config_db.h"
#include "store/files/notices.h"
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

}  // namespace

Database::Database(std::string directory) : directory_(std::move(directory)) {}

Database::~Database() = default;

Result<std::unique_ptr<Database>> Database::open(const StartupOptions& options,
                                                 const Logger& store_log,
                                                 const Logger& config_db_log) {
    // A daemon is stopped before its node joins a cluster; a restart or a crash leaves the mount.
    const bool joins_cluster = !options.local && !options.inherits_mount &&
                               has_cluster_configuration(options.corosync_conf);
    OpenDatabase opened = CFSGATE_TRY(open_database({.store = options.store,
                                                     .use = options.use,
                                                     .choice = options.choice,
                                                     .joins_cluster = joins_cluster},
                                                    store_log));
    std::unique_ptr<Database> database(new Database(options.store.directory));
    database->store_ = std::move(opened.store);
    if (options.use == ConfigDbUse::Keep) {
        database->keeper_ = std::make_unique<ConfigDbKeeper>(
            *database->store_,
            ConfigDbKeeper::Options{.directory = options.store.directory,
                                    .age_max = options.config_db_age,
                                    .copied = opened.copied},
            config_db_log);
    }
    // An import, or the journal's last segment, was in memory whole; malloc would keep that.
    ::malloc_trim(0);
    if (options.local) return database;
    const Status imported = import_corosync_conf(*database->store_, options, store_log);
    if (imported) return database;
    if (const Status closed = database->close([](const char*) {}); !closed) {
        store_log->error("cannot close the store: {}", closed.error().detail);
    }
    return tl::unexpected(imported.error());
}

void Database::start(replication::Sequencer& /*sequencer*/) {
    if (keeper_) keeper_->start();
}

void Database::stop() {
    if (keeper_) keeper_->stop();
}

/// config.db comes last: if writing it takes too long, the store is already closed cleanly.
Status Database::close(const std::function<void(const char*)>& phase) {
    phase("stopping config.db updates");
    stop();
    const auto tree = store_->read();
    const Sequence last = store_->journal_status().appended;
    phase("closing the store");
    CFSGATE_TRY(store_->close());
    phase("writing config.db");
    if (keeper_ && tree) keeper_->finish(**tree, last);
    return {};
}

std::function<Status()> Database::renew_copy() {
    if (!keeper_) return {};
    return [this] { return keeper_->renew(); };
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
    for (const store::Notice& notice : *notices) {
        status.notices.push_back(
            {notice.id, notice.kind, notice.time, notice.location, notice.message});
    }
    if (!keeper_) return;
    responses::ConfigDb part;
    struct stat info {};
    if (::stat(store::config_db_path(directory_).c_str(), &info) == 0) part.written = info.st_mtime;
    part.failure = keeper_->failure();
    status.config_db = std::move(part);
}

}  // namespace cfsgate::gateway::daemon
