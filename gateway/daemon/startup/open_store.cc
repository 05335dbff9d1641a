// SPDX-License-Identifier: Apache-2.0
#include "gateway/daemon/startup/open_store.h"

#include <ctime>
#include <string>
#include <utility>

#include "gateway/daemon/startup/inspection.h"
#include "gateway/daemon/startup/pending_edits.h"
#include "gateway/daemon/startup/plan_text.h"
#include "gateway/daemon/startup/replace_tree.h"
#include "store/base/files.h"
#include "store/config_db/generation.h"
#include "store/config_db/leftover_files.h"
#include "store/config_db/record.h"
#include "store/files/exchange.h"
#include "store/files/file_io.h"
#include "store/files/layout.h"
#include "store/files/notices.h"
#include "store/live/create.h"
#include "store/recovery/leftovers.h"
#include "store/rescue/checker.h"
#include "store/tree/scan.h"

namespace cfsgate::gateway::daemon {
namespace {

/// Offline commands move leftovers too, and a crash can follow the move, so each start looks for
/// directories that have not been reported.
Status report_leftovers(const std::string& directory) {
    const std::string prefix = directory + "/";
    for (const std::string& name : CFSGATE_TRY(store::leftover_folders(directory))) {
        const std::string folder = prefix + name;
        if (exists(folder + "/reported")) continue;
        CFSGATE_TRY(store::post_notice(
            directory, {.id = name,
                        .kind = "leftovers-set-aside",
                        .time = std::time(nullptr),
                        .location = folder,
                        .message = "An archive was unpacked over the state directory, and newer "
                                   "files were set aside"}));
        CFSGATE_TRY(write_file_atomically(folder + "/reported", {}, 0600, Flush::Yes));
    }
    return {};
}

class PlanExecutor {
public:
    PlanExecutor(const StartupOptions& options, Inspection found, Logger log)
        : options_(options.store),
          found_(std::move(found)),
          file_(store::config_db_path(found_.directory)),
          log_(std::move(log)) {}

    Result<std::unique_ptr<store::Store>> run() {
        const StartupPlan plan = CFSGATE_TRY(plan_and_open());
        if (plan.action == StartupAction::Refuse) return refuse(plan.refusal);
        CFSGATE_TRY(remove_stale_wal());
        CFSGATE_TRY(abandon_leftover_edits(found_.directory, log_));
        CFSGATE_TRY(report_leftovers(found_.directory));
        CFSGATE_TRY(execute(plan));
        if (found_.facts.use == ConfigDbUse::Import) {
            CFSGATE_TRY(store::forget_config_db_written(found_.directory));
        } else if (const Status renewed =
                       store::renew_next_generation(found_.directory, found_.facts.has_exact_copy);
                   !renewed) {
            // A full disk must not prevent the start. The first update announces a generation too.
            log_->warn("cannot update the record of config.db: {}", renewed.error().detail);
        }
        CFSGATE_TRY(store::clear_recorded_choice(found_.directory));
        return std::move(store_);
    }

private:
    /// Only opening the store shows that it is corrupt, so that fact can change the plan.
    Result<StartupPlan> plan_and_open() {
        const StartupPlan plan = plan_startup(found_.facts);
        if (plan.action == StartupAction::Refuse || plan.action == StartupAction::Import ||
            plan.action == StartupAction::StartEmpty) {
            return plan;
        }
        CFSGATE_TRY(record_intent(plan.action));
        const Status opened = open();
        if (opened) return plan;
        if (opened.error().code != Errno::Corrupt) return tl::unexpected(opened.error());
        found_.facts.store = StoreCondition::Corrupt;
        found_.store_error = opened.error();
        const StartupPlan other = plan_startup(found_.facts);
        if (other.action != StartupAction::Refuse) log_->error("{}", opened.error().detail);
        return other;
    }

    /// Opening the store clears `has_copy`. If the plan depends on it, a retry must not plan anew.
    Status record_intent(StartupAction action) const {
        StartupFacts retry = found_.facts;
        retry.has_exact_copy = false;
        if (plan_startup(retry).action == action) return {};
        // The choice is tied to the size and time of the file and its WAL.
        CFSGATE_TRY(remove_stale_wal());
        return store::record_choice(found_.directory, action == StartupAction::Replace
                                                          ? store::StartupChoice::ConfigDb
                                                          : store::StartupChoice::Empty);
    }

    Status remove_stale_wal() const {
        if (!found_.survey.has_stale_wal) return {};
        if (store::has_leftover_wal(file_)) {
            CFSGATE_TRY(store::set_leftover_aside(found_.directory, "config.db-wal"));
        }
        return store::discard_wal(file_);
    }

    Status open() {
        store_ = CFSGATE_TRY(store::Store::open(options_, log_));
        return {};
    }

    tl::unexpected<Error> refuse(StartupRefusal refusal) const {
        std::string version;
        if (refusal == StartupRefusal::Conflict) {
            const auto report = store::check_directory(found_.directory);
            if (report) version = std::to_string(report->version);
        }
        return tl::unexpected(refusal_error(refusal, found_, version));
    }

    Status execute(const StartupPlan& plan) {
        switch (plan.action) {
            case StartupAction::Serve: return plan.overrides_config_db ? override() : serve();
            case StartupAction::Import: return import();
            case StartupAction::Merge: return queue_edits(found_.directory);
            case StartupAction::Replace: return replace();
            case StartupAction::StartEmpty: return start_empty();
            case StartupAction::ResetForJoin: return reset_for_join();
            case StartupAction::Refuse: break;
        }
        return refuse(plan.refusal);
    }

    Status serve() const {
        if (found_.facts.choice == store::StartupChoice::ConfigDb) {
            log_->warn("using the store: {} has not changed since it was last imported or written",
                       file_);
        }
        return {};
    }

    /// Opening the store has cleared `has_copy`, so a crash here cannot look like a deletion.
    Status override() const {
        const std::string& directory = found_.directory;
        CFSGATE_TRY(store::forget_config_db_written(directory));
        if (found_.facts.use == ConfigDbUse::Import) {
            log_->warn("using the store as chosen: ignoring {}", file_);
        } else if (found_.facts.config_db != store::ConfigDbChange::Missing) {
            const bool is_corrupt = found_.facts.config_db == store::ConfigDbChange::Corrupt;
            const std::time_t now = std::time(nullptr);
            const std::string name =
                store::config_db_aside_name(directory, store::folder_time(now));
            CFSGATE_TRY(store::post_notice(
                directory, {.id = name,
                            .kind = is_corrupt ? "config-db-corrupt" : "config-db-set-aside",
                            .time = now,
                            .location = directory + "/" + name,
                            .message = std::string(is_corrupt ? "A corrupt" : "A changed") +
                                       " config.db was set aside in favor of the store"}));
            CFSGATE_TRY(store::put_config_db_aside(directory, name));
            log_->warn("using the store {}: renamed {} to {}",
                       is_corrupt ? "because config.db is corrupt" : "as chosen", file_, name);
        }
        return store::remember_config_db(directory);
    }

    Status import() {
        const Replacement replacement{
            .tree = std::move(found_.config_db.value()),
            .source = file_,
            .kind = "store-replaced",
            .message = "config.db was imported, and the previous store was set aside"};
        CFSGATE_TRY(replace_store(options_, replacement, log_));
        log_->info("imported {}: version {}, {} entries", file_,
                   replacement.tree.head.version.value(), replacement.tree.entries.size());
        return open();
    }

    Status start_empty() {
        if (found_.facts.store != StoreCondition::Missing) {
            log_->warn("starting with an empty store: {} was deleted", file_);
            CFSGATE_TRY(replace_store(options_,
                                      {.tree = {},
                                       .source = "an empty database",
                                       .kind = "started-empty",
                                       .message = "config.db was deleted, so this node started "
                                                  "empty and set the previous store aside"},
                                      log_));
        }
        return open();
    }

    Status replace() {
        // As after a revert: pmxcfs has continued from the store's last state, so nothing is lost.
        const bool is_continued = found_.facts.config_db == store::ConfigDbChange::Advanced &&
                                  found_.facts.has_exact_copy;
        return take_over({.tree = std::move(found_.config_db.value()),
                          .source = file_,
                          .kind = is_continued ? "state-continued" : "state-replaced",
                          .message = "The previous state was replaced by config.db"});
    }

    Status reset_for_join() {
        const bool is_member = CFSGATE_TRY(is_member_store(*store_));
        // Like pvecm, this takes a host without guests for a new one. The log names its snapshot.
        const bool is_new = CFSGATE_TRY(store::find_guests(*CFSGATE_TRY(store_->read()))).empty();
        const char* const kind_of_join = is_new ? "" : "reset-for-join";
        store::ConfigDbRecord joining;
        joining.is_joining = true;
        CFSGATE_TRY(store::write_config_db_record(found_.directory, joining));
        log_->warn("reinitializing to join a cluster: {} was deleted, and corosync.conf exists",
                   file_);
        return take_over({.tree = {},
                          .source = "an empty database",
                          .kind = is_member ? "reset-for-resync" : kind_of_join,
                          .message = is_member ? "config.db was deleted, so this node gave up its "
                                                 "previous state to receive the cluster's"
                                               : "This node gave up its previous state to join a "
                                                 "cluster"});
    }

    /// Its rollback would write files of the previous state over the new one, on every node.
    Status cancel_trial() const {
        const std::string file = found_.directory + "/" + store::kTrialFileName;
        if (!exists(file)) return {};
        log_->warn("trial cancelled because the state is being replaced; its snapshot is kept");
        CFSGATE_TRY(store::remove_file(file));
        return store::sync_directory(found_.directory);
    }

    /// The record comes last: until then, every start repeats the replacement.
    Status take_over(Replacement replacement) {
        CFSGATE_TRY(abandon_edits(found_.directory, Abandon::All, log_));
        CFSGATE_TRY(cancel_trial());
        store_ =
            CFSGATE_TRY(replace_tree(std::move(store_), options_, std::move(replacement), log_));
        return store::remember_config_db(found_.directory);
    }

    const store::StoreOptions& options_;
    Inspection found_;
    const std::string file_;
    Logger log_;
    std::unique_ptr<store::Store> store_;
};

}  // namespace

Result<std::unique_ptr<store::Store>> open_planned_store(const StartupOptions& options,
                                                         const Logger& log) {
    const std::string& directory = options.store.directory;
    const auto is_standalone = [&] { return is_stored_tree_standalone(options.store); };
    // A refusal must change no file, so it has to precede the move of an archive's leftovers.
    if (!store::exchange_is_under_way(directory) &&
        CFSGATE_TRY(store::inspect_leftovers(directory)).action ==
            store::LeftoverAction::SetAside) {
        Inspection unsettled = CFSGATE_TRY(inspect(options, is_standalone));
        if (plan_startup(unsettled.facts).action == StartupAction::Refuse) {
            return PlanExecutor(options, std::move(unsettled), log).run();
        }
    }
    CFSGATE_TRY(store::settle_directory(directory, log));
    Inspection found = CFSGATE_TRY(inspect(options, is_standalone));
    return PlanExecutor(options, std::move(found), log).run();
}

}  // namespace cfsgate::gateway::daemon
