// SPDX-License-Identifier: Apache-2.0
#include "gateway/daemon/startup/database_choice.h"

#include <algorithm>
#include <ctime>
#include <string>
#include <utility>

#include "store/base/files.h"
#include "store/config_db/config_db.h"
#include "store/config_db/known_config_db.h"
#include "store/files/layout.h"
#include "store/files/new_store.h"
#include "store/files/state_file.h"
#include "store/live/create.h"
#include "store/model/corosync_conf.h"
#include "store/model/digest.h"
#include "store/model/index.h"
#include "store/model/limits.h"
#include "store/rescue/checker.h"

namespace cfsgate::gateway::daemon {
namespace {

using store::ConfigDb;
using store::ConfigDbState;
using store::Store;
using StorePointer = std::unique_ptr<Store>;

std::string now_text() { return store::folder_time(std::time(nullptr)); }

std::string version_of_store(const std::string& directory) {
    const auto report = store::check_directory(directory);
    return report ? std::to_string(report->version) : "unknown (" + report.error().detail + ")";
}

std::string version_of_database(const std::string& file) {
    const auto database = store::read_config_db(file);
    return database ? std::to_string(database->head.version.value())
                    : "unknown (" + database.error().detail + ")";
}

tl::unexpected<Error> refuse_both(const std::string& directory) {
    const std::string file = store::config_db_path(directory);
    return fail(Errno::Busy, directory +
                                 " contains both a store and a config.db that was modified "
                                 "externally: the store is at version " +
                                 version_of_store(directory) + ", config.db at version " +
                                 version_of_database(file) +
                                 ". Start once with --use=store (ignore config.db) or "
                                 "--use=config.db (move the store aside and import config.db)");
}

// --- The tree of a database in the place of the one here ---

Index index_of(const ConfigDb& database) {
    Inode root;
    root.type = EntryType::Directory;
    root.version = database.head.version;
    root.writer = database.head.writer;
    root.mtime = database.head.mtime;
    Index index;
    index.head = database.head;
    index.entries.push_back({kRootInode, index_digest(root, {})});
    for (const Entry& entry : database.entries) {
        index.entries.push_back({entry.inode.number, index_digest(entry.inode, entry.content)});
    }
    index.last_inode = index.entries.back().inode;
    return index;
}

/// All that is here goes, and all of the database comes. Takes its entries.
Result<store::Takeover> make_takeover(const Store& store, ConfigDb database, std::string from) {
    store::Takeover takeover;
    takeover.from = std::move(from);
    takeover.index = encode_index(index_of(database));
    const auto view = CFSGATE_TRY(store.read());
    CFSGATE_TRY(view->for_each([&](const Inode& inode, std::string_view) -> Status {
        if (inode.number != kRootInode) takeover.removed.push_back(inode.number);
        return {};
    }));
    takeover.entries = std::move(database.entries);
    Entry root;
    root.inode.type = EntryType::Directory;
    root.inode.version = database.head.version;
    root.inode.writer = database.head.writer;
    root.inode.mtime = database.head.mtime;
    takeover.entries.push_back(std::move(root));
    return takeover;
}

/// NFS handles name an inode, and in the tree to come that may be another file: they must not be
/// taken for handles of the same file system.
Status begin_new_file_system(const std::string& directory) {
    store::StateFile state = CFSGATE_TRY(store::read_state_file(directory));
    state.ids.file_system = store::random_id();
    state.former.clear();
    return store::write_state_file(directory, state);
}

/// `aside`: name of the folder that a store which is there moves to. The mark comes with the new store, so
/// a crash in between leaves both as they were.
Status import_database(const store::StoreOptions& options, const ConfigDb& database,
                       const std::string& from, const std::string& aside, const Logger& log) {
    store::StoreContent content;
    content.head = database.head;
    content.entries = database.entries;
    content.files.push_back(CFSGATE_TRY(store::mark_of_config_db(options.directory)));
    const std::string folder = CFSGATE_TRY(store::create_store(options, content, aside));
    log->info("imported {}: version {}, {} entries", from, database.head.version.value(),
              database.entries.size());
    if (!folder.empty()) {
        log->warn("previous store moved from {} to {}", options.directory, folder);
    }
    return {};
}

Status replace_store(const store::StoreOptions& options, const ConfigDb& database,
                     const std::string& from, const Logger& log) {
    return import_database(options, database, from, "store-" + now_text(), log);
}

/// Returns the snapshot's name, which no other has.
Result<std::string> keep_as_snapshot(Store& store) {
    const std::string first = "before-config-db-" + now_text();
    std::string name = first;
    for (int i = 2;; ++i) {
        const Status made = store.past().create_snapshot(name);
        if (made) return name;
        if (made.error().code != Errno::Exists) return tl::unexpected(made.error());
        name = first + "-" + std::to_string(i);
    }
}

/// Makes `database` the tree of the store, which keeps its history. `from` is for log and journal.
/// A store that is damaged is moved aside instead.
Result<StorePointer> take_over(const store::StoreOptions& options, ConfigDb database,
                               const std::string& from, const Logger& log) {
    auto opened = Store::open(options, log);
    if (!opened && opened.error().code == Errno::Corrupt) {
        log->error("{}", opened.error().detail);
        CFSGATE_TRY(replace_store(options, database, from, log));
        return Store::open(options, log);
    }
    StorePointer store = CFSGATE_TRY(std::move(opened));
    if (CFSGATE_TRY(store->encoded_index()) == encode_index(index_of(database))) {
        log->info("import skipped: {} has the same content as the store", from);
        return store;
    }
    CFSGATE_TRY(store->close());
    store.reset();
    CFSGATE_TRY(begin_new_file_system(options.directory));
    store = CFSGATE_TRY(Store::open(options, log));

    const Version old_version = CFSGATE_TRY(store->read())->head().version;
    const Version new_version = database.head.version;
    const std::string before = CFSGATE_TRY(keep_as_snapshot(*store));
    const auto takeover = CFSGATE_TRY(make_takeover(*store, std::move(database), from));
    CFSGATE_TRY(store->sync(CFSGATE_TRY(store->take_over(takeover)).sequence));
    log->warn(
        "state replaced by {} (version {}); the previous state (version {}) is saved as snapshot "
        "{}. Compare with cfsgate diff @{}; restore files with cfsgate restore PATH@{}",
        from, new_version.value(), old_version.value(), before, before, before);
    return store;
}

/// An unchanged tree is one as well: it takes corosync's configuration in.
Result<bool> is_of_cluster(const Store& store) {
    const auto view = CFSGATE_TRY(store.read());
    if (view->head().version == Version(1)) return true;
    const auto found = view->resolve(kCorosyncConfFile);
    if (!found && found.error().code != Errno::NotFound) return tl::unexpected(found.error());
    return found.has_value();
}

// --- What is there ---

class Opener {
public:
    Opener(const DatabaseOptions& options, const Logger& log)
        : options_(options),
          directory_(options.store.directory),
          file_(store::config_db_path(directory_)),
          log_(log) {}

    Result<OpenDatabase> run() {
        CFSGATE_TRY(store::settle_directory(directory_, log_));
        const bool has_store = Store::exists(directory_);
        state_ = CFSGATE_TRY(store::look_at_config_db(directory_));
        const bool may_begin_anew =
            has_store && options_.use == ConfigDbUse::Keep && options_.joins_cluster;
        if (options_.choice == DatabaseChoice::ConfigDb && state_ == ConfigDbState::Missing &&
            !may_begin_anew) {
            return refuse_missing();
        }
        if (options_.choice == DatabaseChoice::Store && !has_store) {
            return fail(Errno::NotFound,
                        directory_ + ": no store exists, but --use=store was given");
        }
        if (!has_store) return open_first();
        switch (state_) {
            case ConfigDbState::Missing: return open_without();
            case ConfigDbState::Known: return open_with_known();
            case ConfigDbState::Unknown: break;
        }
        return options_.use == ConfigDbUse::Keep ? open_with_new() : ask();
    }

private:
    /// `is_copy`: config.db holds this very tree.
    static OpenDatabase opened(StorePointer store, bool is_copy) {
        OpenDatabase result;
        if (is_copy) result.copied = store->journal_status().appended;
        result.store = std::move(store);
        return result;
    }
    Result<OpenDatabase> open(bool is_copy) const {
        return opened(CFSGATE_TRY(Store::open(options_.store, log_)), is_copy);
    }
    Result<ConfigDb> read_database() const { return store::read_config_db(file_); }

    Result<OpenDatabase> open_first() const {
        if (state_ == ConfigDbState::Missing) return open(false);
        CFSGATE_TRY(import_database(options_.store, CFSGATE_TRY(read_database()), file_, {}, log_));
        return open(true);
    }

    /// Whether the last stop was clean, and has left a copy of the tree in config.db.
    bool was_copied() const {
        const auto state = store::read_state_file(directory_);
        return state && state->has_copy;
    }

    tl::unexpected<Error> refuse_missing() const {
        return fail(Errno::NotFound, file_ + ": does not exist, but --use=config.db was given");
    }

    /// The last stop has left no copy, so config.db may have been removed to join a cluster. If it was, this node would
    /// be in the ring with a tree of its own, which everybody could write to.
    Result<OpenDatabase> open_without_copy() const {
        OpenDatabase database = CFSGATE_TRY(open(false));
        Status checked;
        if (options_.joins_cluster && !CFSGATE_TRY(is_of_cluster(*database.store))) {
            checked = check_reason_for_no_config_db(directory_);
        }
        const bool begins = options_.choice == DatabaseChoice::ConfigDb;
        if (checked && !begins) return database;
        CFSGATE_TRY(database.store->close());
        database.store.reset();
        if (checked) return refuse_missing();
        if (begins && checked.error().code == Errno::Busy) return begin_anew();
        return tl::unexpected(checked.error());
    }

    Result<OpenDatabase> open_without() const {
        if (options_.use != ConfigDbUse::Keep) return open(false);
        if (options_.choice == DatabaseChoice::Store) {
            CFSGATE_TRY(store::remember_config_db(directory_));
            return open(false);
        }
        const bool begun = CFSGATE_TRY(store::is_new_beginning(directory_));
        if (begun || (was_copied() && options_.joins_cluster)) return begin_anew();
        return open_without_copy();
    }

    Result<OpenDatabase> begin_anew() const {
        CFSGATE_TRY(store::remember_new_beginning(directory_));
        log_->warn(
            "reinitializing to join a cluster: {} was deleted after the last stop, and "
            "corosync.conf exists",
            file_);
        auto store = CFSGATE_TRY(take_over(options_.store, ConfigDb{}, "an empty database", log_));
        CFSGATE_TRY(store::remember_config_db(directory_));
        return opened(std::move(store), false);
    }

    /// A store that cannot be opened is only given up for an older copy if somebody says so.
    Result<OpenDatabase> open_with_known() const {
        const bool is_copy = was_copied();
        const bool wanted = options_.choice == DatabaseChoice::ConfigDb;
        auto store = Store::open(options_.store, log_);
        if (!store && store.error().code == Errno::Corrupt && wanted) {
            log_->error("{}", store.error().detail);
            CFSGATE_TRY(replace_store(options_.store, CFSGATE_TRY(read_database()), file_, log_));
            return open(true);
        }
        if (!store && store.error().code == Errno::Corrupt) {
            return fail(Errno::Corrupt, store.error().detail + "; " + file_ +
                                            " contains an older state: cfsgated --use=config.db "
                                            "imports it and moves the corrupt store aside");
        }
        if (store && wanted) {
            log_->warn("using the store: {} has not changed since it was last imported or written",
                       file_);
        }
        return opened(CFSGATE_TRY(std::move(store)), is_copy);
    }

    Result<OpenDatabase> open_with_new() const {
        if (options_.choice == DatabaseChoice::Store) {
            const auto aside = CFSGATE_TRY(store::put_config_db_aside(directory_, now_text()));
            log_->warn("using the store (--use=store): renamed {} to {}", file_,
                       aside.value_or(""));
            return open(false);
        }
        auto store =
            CFSGATE_TRY(take_over(options_.store, CFSGATE_TRY(read_database()), file_, log_));
        CFSGATE_TRY(store::remember_config_db(directory_));
        return opened(std::move(store), true);
    }

    Result<OpenDatabase> ask() const {
        switch (options_.choice) {
            case DatabaseChoice::Ask: return refuse_both(directory_);
            case DatabaseChoice::Store:
                log_->warn("using the store (--use=store): ignoring {}", file_);
                CFSGATE_TRY(store::remember_config_db(directory_));
                break;
            case DatabaseChoice::ConfigDb:
                // Read before anything moves: a database that is refused changes nothing.
                CFSGATE_TRY(
                    replace_store(options_.store, CFSGATE_TRY(read_database()), file_, log_));
        }
        return open(false);
    }

    const DatabaseOptions& options_;
    const std::string& directory_;
    const std::string file_;
    const Logger& log_;
    ConfigDbState state_ = ConfigDbState::Missing;
};

}  // namespace

Result<OpenDatabase> open_database(const DatabaseOptions& options, const Logger& log) {
    return Opener(options, log).run();
}

bool has_cluster_configuration(const std::string& corosync_conf) {
    const auto text = read_small_file(corosync_conf, limits::kFileBytesMax);
    return text ? !is_example(*text) : text.error().code != Errno::NotFound;
}

Status check_reason_for_no_config_db(const std::string& directory) {
    const auto [name, none] = CFSGATE_TRY(store::mark_of_config_db(directory));
    const auto mark = read_small_file(directory + "/" + name);
    if (mark && *mark == none) return {};
    return fail(
        Errno::Busy,
        store::config_db_path(directory) +
            ": does not exist and corosync is configured, but the store belongs to a standalone "
            "node. To join a cluster, start once with cfsgated --config-db=keep --use=config.db, "
            "which saves the current state as a snapshot and reinitializes the node. Otherwise, "
            "start once with cfsgated --config-db=keep --use=store");
}

}  // namespace cfsgate::gateway::daemon
