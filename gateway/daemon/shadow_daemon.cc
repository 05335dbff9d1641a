// SPDX-License-Identifier: Apache-2.0
#include "gateway/daemon/shadow_daemon.h"

#include <sys/stat.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <filesystem>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "gateway/daemon/audit/audit_log.h"
#include "gateway/daemon/control_component.h"
#include "gateway/daemon/crash_count.h"
#include "gateway/daemon/crash_guard.h"
#include "gateway/daemon/instance.h"
#include "gateway/daemon/stop_signals.h"
#include "gateway/daemon/store_component.h"
#include "gateway/shadow/mount_writer.h"
#include "store/base/clock.h"
#include "store/base/contain.h"
#include "store/base/directories.h"
#include "store/files/directory_lock.h"
#include "store/files/file_io.h"
#include "store/live/create.h"

namespace cfsgate::gateway::daemon {
namespace {

class FollowerComponent final : public Component {
public:
    FollowerComponent(shadow::Directories directories, store::Store& store, Logger log)
        : follower_(std::move(directories), store, std::move(log)) {}

    shadow::Follower& follower() { return follower_; }

    const char* name() const override { return "the shadow"; }
    void stop() override { follower_.stop(); }
    Status report(responses::Status& status) const override {
        status.shadow = follower_.status();
        return {};
    }

private:
    shadow::Follower follower_;
};

/// The components take these options, so none of them can touch pmxcfs's directories.
Options options_of_shadow(Options options) {
    options.state_directory = options.run_directory = options.shadow_directory;
    // Flushes would delay pmxcfs's writes, and the shadow catches up after a power failure.
    options.durability = store::Durability::Relaxed;
    return options;
}

class ShadowDaemon {
public:
    explicit ShadowDaemon(const Options& options)
        : directories_{options.state_directory, options.shadow_directory},
          options_(options_of_shadow(options)),
          logging_(options.identity, true, options.debug),
          log_(logging_.part("main")) {}

    int run() {
        const Status started = contain("starting", [this] { return start(); });
        if (started) {
            log_->info("following pmxcfs in {}", directories_.source);
            while (signals_->sleep(std::chrono::hours(1))) {
            }
        } else {
            log_->critical("{}", started.error().detail);
        }
        components_.stop(phase_);
        return started ? 0 : kExitStartFailed;
    }

private:
    Status start() {
        signals_ = CFSGATE_TRY(StopSignals::start(
            {.stop = [](int) {}, .give_up = [](const char*) { ::_exit(kExitStartFailed); }}));
        node_.start_time = system_wall_clock()();
        node_.name = CFSGATE_TRY(find_node_name(options_.node_name));
        node_.www_data = CFSGATE_TRY(find_group(kTreeGroup));
        ::umask(077);
        CFSGATE_TRY(lock_directory());
        count_crashes(options_.control, directories_.store, components_, log_);
        Database& database =
            components_
                .add<StoreComponent>(CFSGATE_TRY(open_store()), options_, node_.name, phase_, log_)
                .database();
        shadow::Follower& follower =
            components_
                .add<FollowerComponent>(directories_, database.store(), logging_.part("shadow"))
                .follower();
        auto& core = components_.add<FileSystemComponent>(database, options_, node_, logging_);
        auto sequencer =
            shadow::make_mount_writer(options_.mount_point, database.store(), follower);
        const auto check_plan =
            std::bind_front(&shadow::ShadowSequencer::check_plan, sequencer.get());
        const auto read_virtual =
            std::bind_front(&shadow::ShadowSequencer::read_virtual, sequencer.get());
        CFSGATE_TRY(core.start(std::move(sequencer)));
        components_.add<AuditLogComponent>(core, options_, node_.name, logging_.part("history"));
        CFSGATE_TRY(follower.start());
        if (const Status written = write_shadow_instance_file(options_, node_.name); !written)
            log_->warn("cannot record the instance: {}", written.error().detail);
        return components_.add<ControlComponent>(components_, core, options_, node_)
            .start({.catch_up_shadow = [&follower] { return follower.catch_up(); },
                    .check_shadow_plan = check_plan,
                    .read_from_pmxcfs = read_virtual},
                   logging_);
    }

    Status lock_directory() {
        const std::string& directory = directories_.store;
        CFSGATE_TRY(make_directory(std::filesystem::path(options_.control).parent_path(), 0750));
        CFSGATE_TRY(make_directory(directory, 0700));
        if (CFSGATE_TRY(store::file_identity(directory)) ==
            CFSGATE_TRY(store::file_identity(directories_.source))) {
            return fail(Errno::Invalid, "--shadow must name another directory than pmxcfs's");
        }
        // A command that reads the stopped store holds the lock for a moment.
        lock_.emplace(
            CFSGATE_TRY(store::DirectoryLock::acquire(directory, std::chrono::seconds(5))));
        CFSGATE_TRY(make_private(directory));
        return install_crash_guard(directory);
    }

    Result<std::unique_ptr<Database>> open_store() {
        const store::StoreOptions store = startup_options(options_).store;
        const Logger log = logging_.part("store");
        CFSGATE_TRY(store::settle_for_start(store.directory, log));
        CFSGATE_TRY(shadow::create_shadow_store(directories_, store));
        auto opened = CFSGATE_TRY(store::Store::open(store, log));
        opened->recover_by_itself();
        return Database::without_config_db(std::move(opened), store.directory);
    }

    const shadow::Directories directories_;
    const Options options_;
    Logging logging_;
    const Logger log_;
    NodeIdentity node_;
    std::atomic<const char*> phase_{"starting"};
    std::optional<store::DirectoryLock> lock_;
    ComponentList components_;
    std::unique_ptr<StopSignals> signals_;  ///< last: its thread limits the shutdown of the others
};

}  // namespace

int run_shadow(const Options& options) { return ShadowDaemon(options).run(); }

}  // namespace cfsgate::gateway::daemon
