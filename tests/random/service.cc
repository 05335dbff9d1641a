// SPDX-License-Identifier: Apache-2.0
#include "tests/random/service.h"

#include <fcntl.h>
#include <spdlog/spdlog.h>
#include <unistd.h>

#include <cstdlib>
#include <memory>

#include "gateway/control/commands.h"
#include "gateway/control/purge_worker.h"
#include "gateway/control/server.h"
#include "gateway/daemon/crash_guard.h"
#include "gateway/daemon/startup/database.h"
#include "gateway/file_system/await.h"
#include "gateway/file_system/file_system.h"
#include "gateway/nfs/service.h"
#include "replication/values/values.h"
#include "store/base/crc32c.h"
#include "store/base/json.h"
#include "store/config_db/config_db.h"
#include "store/config_db/known_config_db.h"
#include "store/files/directory_lock.h"
#include "store/history/history.h"
#include "store/rescue/backup.h"
#include "tests/random/tree.h"

namespace cfsgate::sequences {
namespace {

using nlohmann::json;
namespace part = gateway::daemon;
using gateway::FileSystem;

constexpr std::chrono::seconds kDeadline{30};
constexpr std::uint64_t kAdminSegmentBytes = 16U << 10U;
const gateway::Caller kRoot{};

json to_json(const store::ReadView& view, const store::Purged* purged, Sequence at) {
    json entries = json::array();
    const Status read = view.for_each([&](const Inode& inode, std::string_view content) -> Status {
        if (inode.number == kRootInode) return {};
        const bool gone =
            purged != nullptr && !inode.is_directory() && purged->has(inode.number, at);
        entries.push_back({CFSGATE_TRY(view.path_of(inode.number)), inode.is_directory(),
                           inode.size, inode.is_directory() ? 0 : Crc32c::of(content), inode.mtime,
                           inode.number.value(), gone});
        return {};
    });
    if (!read) return {{"error", read.error().detail}};
    return {{"version", view.head().version.value()}, {"entries", std::move(entries)}};
}

class Service {
public:
    Service(Places places, const Clock& clock, ServiceOptions options, Logger log)
        : places_(std::move(places)), clock_(clock), options_(options), log_(std::move(log)) {}

    Status start() {
        lock_.emplace(
            CFSGATE_TRY(store::DirectoryLock::acquire(places_.state, std::chrono::seconds(0))));
        CFSGATE_TRY(part::install_crash_guard(places_.state));
        store::StoreOptions options = store_options(places_, clock_);
        if (options_.writes_tree_at_once) options.checkpoint_after = {};
        if (options_.tree_is_kept) {
            options.keeper.take = [this] {
                const std::string file = places_.state + "/tree.mdb";
                return UniqueFd(::open(file.c_str(), O_RDONLY | O_CLOEXEC));
            };
        }
        part::StartupOptions startup;
        startup.local = true;
        if (options_.keeps_config_db) {
            startup.use = part::ConfigDbUse::Keep;
            options.segment_bytes = kAdminSegmentBytes;
        }
        startup.store = options;
        database_ = CFSGATE_TRY(part::Database::open(startup, log_, log_));
        store_ = &database_->store();
        purges_ = std::make_unique<part::PurgeWorker>(*store_, options.directory, log_);
        sequencer_ = replication::make_local_sequencer(*store_, options.clock);
        gateway::FileSystemOptions files;
        files.node_name = "n1";
        files.www_data = 33;
        files.clock = options.clock;
        files_ = std::make_unique<FileSystem>(*store_, *sequencer_, std::move(files), log_);
        part::NfsOptions nfs;
        nfs.on = false;
        nfs_ = std::make_unique<part::NfsService>(*files_, nfs, kDeadline, log_);
        nfs_->resume();
        const auto status = [this](bool) -> Result<responses::Status> {
            responses::Status reported;
            reported.node = "n1";
            reported.mount.point = places_.root + "/mount";
            return reported;
        };
        commands_ = std::make_unique<part::ControlCommands>(
            *store_, *sequencer_, *files_, places_.state, "n1", kDeadline, status, *purges_,
            values_, nullptr, part::OptionalParts{.nfs = nfs_.get()}, null_logger());
        control_ = CFSGATE_TRY(part::ControlServer::start(
            places_.control,
            [this](const json& request, const std::stop_token& stop) {
                return answer(request, stop);
            },
            {}, counters_, log_));
        return {};
    }

    /// In the order of Daemon::end().
    Status end() {
        control_.reset();
        commands_.reset();
        nfs_.reset();
        files_.reset();
        sequencer_.reset();
        purges_.reset();
        Status closed;
        if (store_) closed = database_->close([](const char*) {});
        database_.reset();
        lock_.reset();
        return closed;
    }

private:
    Result<json> answer(const json& request, const std::stop_token& stop) {
        const std::string command = request.value("command", "");
        if (command == "mount-write") return write(request, stop);
        if (command == "mount-truncate") return truncate(request, stop);
        if (command == "mount-touch") return touch(request, stop);
        if (command == "whole-tree") {
            return to_json(*CFSGATE_TRY(store_->read()), nullptr, Sequence());
        }
        if (command == "heal") return heal();
        if (command == "update-copy") {
            CFSGATE_TRY(database_->update_copy());
            return json::object();
        }
        if (command == "database-status") {
            responses::Status status;
            database_->report(status);
            return responses::encode(status);
        }
        if (command == "past-tree") return past_tree(request);
        if (command == "backup" || command == "export") {
            return write_tree(request.value("file", ""), command == "export");
        }
        return commands_->run(request, stop);
    }

    /// What Store::recover_by_itself() does after a pause.
    Result<json> heal() {
        CFSGATE_TRY(store_->try_recover());
        CFSGATE_TRY(store_->sync(store_->journal_status().appended));
        return json::object();
    }

    /// What `cfsgate backup` and `cfsgate export` do with the tree that the daemon hands over.
    Result<json> write_tree(const std::string& file, bool as_database) {
        const auto view = CFSGATE_TRY(store_->read());
        if (as_database) {
            CFSGATE_TRY(store::write_config_db(
                file, {view->head(), CFSGATE_TRY(store::copy_entries(*view))}));
            CFSGATE_TRY(store::mark_as_known(places_.state, file));
            return json::object();
        }
        store::BackupHeader header;
        header.time = clock_.now;
        header.file_system = store_->file_system_id();
        header.node = "n1";
        const std::string bytes = CFSGATE_TRY(store::encode_backup(header, *view));
        CFSGATE_TRY(store::save_backup({file, store::temporary_beside(file), true, {}}, bytes));
        return json::object();
    }

    Result<json> write(const json& request, const std::stop_token& stop) {
        const auto id = CFSGATE_TRY(files_->resolve(request.value("path", "")));
        const auto file = CFSGATE_TRY(files_->open(kRoot, id, {.read = false, .write = true}));
        std::string text = make_text(request.value("number", 0U), request.value("size", 0U));
        const gateway::WriteMode mode{.truncate = false, .append = request.value("append", false)};
        CFSGATE_TRY(part::await<std::uint32_t>(
            [&](auto done) {
                files_->write(*file, request.value("offset", 0U), std::move(text), mode,
                              std::move(done));
            },
            kDeadline, stop));
        CFSGATE_TRY(part::await<void>([&](auto done) { files_->fsync(*file, std::move(done)); },
                                      kDeadline, stop));
        return json::object();
    }

    Result<json> set_attributes(gateway::FileId id, const gateway::NewAttributes& wanted,
                                const std::stop_token& stop) {
        CFSGATE_TRY(part::await<gateway::ChangeEffect>(
            [&](auto done) {
                files_->set_attributes(
                    {.caller = kRoot, .done = std::move(done), .report = gateway::Report::Entry},
                    id, wanted);
            },
            kDeadline, stop));
        return json::object();
    }

    Result<json> truncate(const json& request, const std::stop_token& stop) {
        const auto id = CFSGATE_TRY(files_->resolve(request.value("path", "")));
        gateway::NewAttributes wanted;
        wanted.size = request.value("size", 0U);
        return set_attributes(id, wanted, stop);
    }

    Result<json> touch(const json& request, const std::stop_token& stop) {
        const auto id = CFSGATE_TRY(files_->resolve(request.value("path", "")));
        gateway::NewAttributes wanted;
        wanted.mtime = request.value("time", 0U);
        return set_attributes(id, wanted, stop);
    }

    /// The tree at a position, as `show` finds it.
    Result<json> past_tree(const json& request) {
        const MutexLock lock(purges_->past_mutex());
        const auto history = CFSGATE_TRY(store::History::open(places_.state));
        const auto position = CFSGATE_TRY(store::parse_position(request.value("at", "")));
        const Sequence at = CFSGATE_TRY(history.locate(position));
        const auto past = CFSGATE_TRY(history.tree_at(at));
        const store::Purged purged = CFSGATE_TRY(history.purged());
        return to_json(past, &purged, at);
    }

    Places places_;
    const Clock& clock_;
    const ServiceOptions options_;
    Logger log_;
    std::optional<store::DirectoryLock> lock_;
    std::unique_ptr<part::Database> database_;
    store::Store* store_ = nullptr;
    std::unique_ptr<part::PurgeWorker> purges_;
    std::unique_ptr<replication::Sequencer> sequencer_;
    std::unique_ptr<FileSystem> files_;
    std::unique_ptr<part::NfsService> nfs_;
    replication::Values values_{"n1", "", system_wall_clock()};
    std::unique_ptr<part::ControlCommands> commands_;
    part::ControlCounters counters_;
    std::unique_ptr<part::ControlServer> control_;
};

void say(int fd, const std::string& text) {
    // The sequence that should hear it may have given up.
    if (::write(fd, text.data(), text.size()) < 0) return;
}

}  // namespace

store::StoreOptions store_options(const Places& places, const Clock& clock) {
    store::StoreOptions options;
    options.directory = places.state;
    options.map_bytes = 256ULL << 20;
    options.segment_bytes = 64ULL << 10;
    options.snapshot_after_bytes = 256ULL << 10;
    options.guard.entries = 6;
    options.clock = [&clock] { return clock.now.load(); };
    return options;
}

int serve(const Places& places, const Clock& clock, const ServiceOptions& options, int report,
          int orders) {
    const Logger log = std::make_shared<Log>(spdlog::default_logger());
    Service service(places, clock, options, log);
    if (const Status started = service.start(); !started) {
        say(report, started.error().detail + "\n");
        if (const Status closed = service.end(); !closed) log->error("{}", closed.error().detail);
        return EXIT_FAILURE;
    }
    say(report, "ready\n");
    char ignored = 0;
    if (::read(orders, &ignored, 1) != 0) return EXIT_FAILURE;
    if (const Status closed = service.end(); !closed) {
        log->error("{}", closed.error().detail);
        return EXIT_FAILURE;
    }
    return EXIT_SUCCESS;
}

}  // namespace cfsgate::sequences
