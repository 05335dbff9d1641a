// SPDX-License-Identifier: Apache-2.0
#include "gateway/daemon/daemon.h"

#include <fcntl.h>
#include <sys/mount.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <systemd/sd-daemon.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <filesystem>
#include <system_error>
#include <utility>

#include "gateway/control/metrics_text.h"
#include "gateway/daemon/crash_guard.h"
#include "gateway/daemon/directories.h"
#include "gateway/daemon/exclusive_resources.h"
#include "gateway/daemon/instance.h"
#include "gateway/daemon/mount_point.h"
#include "gateway/daemon/node.h"
#include "gateway/daemon/patience.h"
#include "gateway/daemon/start_time.h"
#include "gateway/daemon/status_report.h"
#include "gateway/daemon/succession.h"
#include "gateway/file_system/await.h"
#include "store/base/bytes.h"
#include "store/base/clock.h"
#include "store/base/contain.h"
#include "store/base/directories.h"
#include "store/base/files.h"
#include "store/base/mount_table.h"
#include "store/model/corosync_conf.h"
#include "store/model/digest.h"

namespace cfsgate::gateway::daemon {
namespace {

constexpr std::chrono::seconds kLockPatience{10};
constexpr std::chrono::milliseconds kBetweenLocks{1000};
constexpr int kExitForced = 3;
// A start may take as long while another program can serve those who wait.
constexpr std::chrono::seconds kStartPatience{5};
constexpr unsigned kLastWordSeconds = 2;
constexpr std::chrono::seconds kClusterPatience{10};
constexpr std::chrono::milliseconds kBetweenStates{5};

const char* signal_name(int signal) {
    switch (signal) {
        case SIGHUP: return "SIGHUP";
        case SIGINT: return "SIGINT";
        case SIGUSR1: return "SIGUSR1";
        default: return "SIGTERM";
    }
}

/// Each client of the export needs one.
void raise_descriptor_limit() {
    rlimit limit{};
    if (::getrlimit(RLIMIT_NOFILE, &limit) != 0 || limit.rlim_cur == limit.rlim_max) return;
    limit.rlim_cur = limit.rlim_max;
    ::setrlimit(RLIMIT_NOFILE, &limit);
}

/// systemd starts a unit that cannot serve again and again, and that must not fill the log. After a crash nobody
/// waits: the daemon had served.
std::chrono::seconds find_pause(const Options& options, bool somebody_waits, const Logger& log) {
    constexpr std::chrono::seconds kWhileSomebodyWaits{1};
    auto pause = pause_before_start(options.run_directory, system_boot_clock()());
    if (somebody_waits) pause = std::min(pause, kWhileSomebodyWaits);
    if (pause.count() > 0) {
        log->info("previous start failed; retrying in {} s", pause.count());
    }
    return pause;
}

/// A mount whose connection was cut stays in place, dead, though its session takes it for gone.
void detach_leftover(const std::string& mount_point, std::uint32_t connection, const Logger& log) {
    const auto table = read_mount_table();
    const MountEntry* mount = table ? find_mount(*table, mount_point) : nullptr;
    if (mount == nullptr || !mount->is_fuse() || mount->device_minor != connection) return;
    if (::umount2(mount_point.c_str(), MNT_DETACH | UMOUNT_NOFOLLOW) != 0) {
        log->warn("cannot unmount stale mount {}: {}; run: umount -l {}", mount_point,
                  std::generic_category().message(errno), mount_point);
    }
}

Result<bool> has_corosync_conf(const store::Store& store) {
    const auto view = CFSGATE_TRY(store.read());
    const auto found = view->resolve(kCorosyncConfFile);
    if (!found && found.error().code != Errno::NotFound) return tl::unexpected(found.error());
    return found.has_value();
}

}  // namespace

Daemon::Daemon(Options options, StartReport report, DescriptorStore descriptors,
               PreviousProgram previous_program)
    : options_(std::move(options)),
      report_(std::move(report)),
      logging_(options_.identity, options_.foreground, options_.debug),
      log_(logging_.part("main")),
      descriptors_(std::move(descriptors)),
      previous_program_(std::move(previous_program)) {
    observe_exceptions([log = log_](const std::string& text) {
        log->critical(
            "internal error: {}; the daemon keeps running. This is a bug, please report it", text);
    });
}

int Daemon::run() {
    const Status started = contain("starting", [this] { return start(); });
    start_limit_.stop();
    int code = kExitStartFailed;
    if (started) {
        report_.ready("serving " + options_.mount_point);
        log_->info("startup complete: node {} serves {}", node_name_, options_.mount_point);
        code = contain("serving", [this] { return serve(); }).value_or(kExitStartFailed);
        // Clients of a daemon that is only being restarted go on trying while this file exists.
        if (const Status raised = raise_restart_flag(options_.run_directory, www_data_); !raised) {
            log_->warn("{}", raised.error().detail);
        }
    } else {
        log_->critical("{}", started.error().detail);
        // The mount is still held by whoever has left it, or by systemd.
        leaves_mount_ = !made_mount_;
        // Without a mount nobody limits how long clients of the IPC service wait.
        if (!kept_mount_.is_there()) descriptors_.drop(kIpcDescriptor);
        report_.failed(started.error().detail);
    }
    if (!contain("ending", [this] { end(); })) end_by_force("an internal error");
    const bool was_asked = signals_ && signals_->finish();
    if (was_asked) forget_vain_starts(options_.run_directory);
    if (!started) leave_to_previous_program(was_asked);
    if (left_mount_.device.valid() && !await_successor(left_mount_)) {
        log_->error("handover failed: the new process has exited; restarting");
        start_again(left_mount_, options_.arguments, options_.foreground);
        log_->critical("cannot restart the daemon: {}", std::generic_category().message(errno));
    }
    log_->info("daemon stopped with exit code {}", code);
    return code;
}

/// Ends a start that hangs: another program can serve, that which systemd holds or that of the process before.
void Daemon::limit_start() {
    const auto limit = patience("CFSGATE_START_PATIENCE", kStartPatience);
    start_limit_.start("start-limit", "monitoring the startup timeout", [this, limit] {
        if (!start_limit_.pause(limit)) return;
        leaves_mount_ = !made_mount_;
        end_by_force("startup timed out and the previous binary is available");
    });
    start_limit_.wake();
}

/// Only if the start has failed by itself.
void Daemon::leave_to_previous_program(bool was_asked_to_end) const {
    if (was_asked_to_end) return previous_program_.take_start_back();
    KeptFiles files = kept_mount_.files();
    for (const auto& file : descriptors_.left()) files.push_back(file);
    previous_program_.execute(files, options_.arguments, log_);
}

Status Daemon::start() {
    start_time_ = system_wall_clock()();
    CFSGATE_TRY(start_signals());
    if (previous_program_.is_there() && !options_.take_over) limit_start();
    const bool somebody_waits =
        kept_mount_.is_there() && kept_mount_.limit_patience(options_.mount_point, doing_, log_);
    if (descriptors_.works() && !options_.take_over && !previous_program_.is_there()) {
        doing_ = "waiting to retry after a failed start";
        if (!signals_->sleep(find_pause(options_, somebody_waits, log_))) return stop_if_asked();
    }
    if (options_.nfs.on) prepare_for_memory_pressure(log_);
    CFSGATE_TRY(find_identity());
    ::umask(027);
    CFSGATE_TRY(make_directories());
    if (options_.take_over) CFSGATE_TRY(take_place());
    CFSGATE_TRY(lock_state());
    // Not before: the end of the other process may take its time.
    if (options_.take_over) limit_start();
    doing_ = "checking for another daemon";
    const bool inherits_ipc = descriptors_.look_at(kIpcDescriptor) >= 0;
    CFSGATE_TRY(check_unused({.ipc_service = inherits_ipc ? "" : options_.ipc,
                              .mount_point = kept_mount_.is_there() ? "" : options_.mount_point,
                              .control_socket = options_.control},
                             prober_));
    CFSGATE_TRY(open_store());
    CFSGATE_TRY(stop_if_asked());
    // First of all doors: programs that ask it wait for nothing else.
    CFSGATE_TRY(start_ipc());
    CFSGATE_TRY(mount());
    if (cluster_ != nullptr) start_cluster();
    start_nfs();
    start_p9();
    database_->start(*sequencer_);
    start_watchdog();
    // Without it `cfsgate --instance` does not work, and nothing else: no reason to refuse a start.
    if (const Status written = write_instance_file(options_, nfs_->addresses()); !written) {
        log_->warn("{}", written.error().detail);
    }
    CFSGATE_TRY(start_control());
    start_metrics();
    start_invites();
    CFSGATE_TRY(write_pid_file(options_.pid_file));
    pid_file_written_ = true;
    clear_restart_flag(options_.run_directory);
    forget_vain_starts(options_.run_directory);
    return stop_if_asked();
}

Status Daemon::start_signals() {
    StopSignals::Actions actions;
    actions.stop = [this](int signal) { request_stop(signal); };
    actions.give_up = [this](const char* reason) { end_by_force(reason); };
    signals_ = CFSGATE_TRY(StopSignals::start(std::move(actions)));
    return {};
}

Status Daemon::find_identity() {
    doing_ = "resolving the node name";
    node_name_ = CFSGATE_TRY(find_node_name(options_.node_name));
    find_address();
    www_data_ = CFSGATE_TRY(find_group(kTreeGroup));
    return {};
}

/// Only a node with peers needs one that they can reach; make_sequencer() insists then.
void Daemon::find_address() {
    address_ = find_node_address(node_name_);
    if (address_) {
        log_->info("node name resolved: {} is {}", node_name_, *address_);
    } else {
        log_->warn("{}", address_.error().detail);
    }
}

Status Daemon::make_directories() const {
    const std::string control = std::filesystem::path(options_.control).parent_path();
    for (const std::string& directory :
         {options_.state_directory, options_.run_directory, control}) {
        CFSGATE_TRY(make_directory(directory, 0750));
        CFSGATE_TRY(check_only_root_writes(directory));
    }
    // Others may write there (a container's /run): the pid file takes the place of what they made.
    CFSGATE_TRY(make_directory(std::filesystem::path(options_.pid_file).parent_path(), 0755));
    return give_to_group(options_.run_directory, www_data_);
}

/// From here on nobody else serves this mount, unless this process ends.
Status Daemon::take_place() {
    auto mount = CFSGATE_TRY(ask_for_place(options_.pid_file));
    kept_mount_.add(std::move(mount));
    kept_mount_.limit_patience(options_.mount_point, doing_, log_);
    return {};
}

/// A former daemon may still be ending.
Status Daemon::lock_state() {
    doing_ = "waiting for the state directory lock";
    const auto deadline =
        std::chrono::steady_clock::now() + patience("CFSGATE_LOCK_PATIENCE", kLockPatience);
    while (true) {
        auto lock =
            store::DirectoryLock::acquire(options_.state_directory, std::chrono::seconds(0));
        if (lock) {
            lock_.emplace(std::move(*lock), options_.state_directory, log_);
            return {};
        }
        const bool give_up = std::chrono::steady_clock::now() >= deadline;
        if (lock.error().code != Errno::Busy || give_up) return tl::unexpected(lock.error());
        if (!signals_->sleep(options_.take_over ? kBetweenStates : kBetweenLocks))
            return stop_if_asked();
    }
}

Status Daemon::open_database() {
    StartupOptions startup = startup_options(options_);
    startup.store.keeper.take = [this] {
        UniqueFd kept = descriptors_.take(kTreeDescriptor);
        // As long as systemd has it, its file system cannot be unmounted; and it proves something once.
        if (kept.valid()) descriptors_.drop(kTreeDescriptor);
        return kept;
    };
    startup.store.keeper.keep = [this](int fd) {
        fd >= 0 ? descriptors_.keep(kTreeDescriptor, fd) : descriptors_.drop(kTreeDescriptor);
    };
    startup.inherits_mount = kept_mount_.is_there();
    startup.member_address = need_address();
    database_ =
        CFSGATE_TRY(Database::open(startup, logging_.part("store"), logging_.part("config.db")));
    store_ = &database_->store();
    return {};
}

Status Daemon::open_store() {
    doing_ = "opening the store";
    CFSGATE_TRY(install_crash_guard(options_.state_directory));
    CFSGATE_TRY(open_database());
    first_version_ = CFSGATE_TRY(store_->read())->head().version;
    purges_ =
        std::make_unique<PurgeWorker>(*store_, logging_.part("history"), database_->renew_copy());
    values_ = std::make_unique<replication::Values>(node_name_, address_.value_or(""),
                                                    system_wall_clock());
    CFSGATE_TRY(make_sequencer());
    FileSystemOptions options;
    options.node_name = node_name_;
    options.values = values_.get();
    options.www_data = www_data_;
    options.chmod_policy = options_.chmod_policy;
    options.tree_bytes_max = options_.tree_bytes_max;
    options.entries_max = options_.entries_max;
    options.deadline = options_.deadline;
    options.start_time =
        next_start_time(start_time_, {options_.run_directory, options_.state_directory}, log_);
    options.debug_enabled = [this] { return logging_.debug(); };
    options.set_debug = [this](bool on) { logging_.set_debug(on); };
    options.cluster = [this]() -> std::optional<replication::ClusterStatus> {
        if (cluster_ == nullptr) return {};
        return cluster_->cluster_status();
    };
    files_ = std::make_unique<FileSystem>(*store_, *sequencer_, std::move(options),
                                          logging_.part("files"));
    return {};
}

Status Daemon::need_address() const {
    if (address_) return {};
    return fail(address_.error().code,
                "corosync.conf exists, so this node needs an address that its peers can reach: " +
                    address_.error().detail + "; or start with --local");
}

/// The same on every node, so that a file handle holds on all of them.
Status Daemon::name_file_system() {
    const auto view = CFSGATE_TRY(store_->read());
    const Inode conf = CFSGATE_TRY(view->inode(CFSGATE_TRY(view->resolve(kCorosyncConfFile))));
    const auto name = cluster_name_of(CFSGATE_TRY(view->content(conf)));
    if (!name) {
        log_->warn(
            "corosync.conf has no cluster name; NFS file handles are valid only on this node");
        return {};
    }
    const Digest digest = Sha256::of(*name);
    ByteReader in({reinterpret_cast<const char*>(digest.data()), digest.size()});
    return store_->set_file_system_id(in.take<std::uint64_t>());
}

Status Daemon::make_sequencer() {
    const bool is_configured = CFSGATE_TRY(has_corosync_conf(*store_));
    if (!is_configured || options_.local) {
        if (!is_configured) {
            const Status provided = provide_cluster_id(*store_, start_time_);
            if (!provided) log_->warn("cluster-id: {}", provided.error().detail);
        }
        store_->recover_by_itself();
        sequencer_ = replication::make_local_sequencer(*store_, system_wall_clock());
        return {};
    }
    if (!options_.cluster_mode_error.empty()) {
        return fail(Errno::Invalid, options_.cluster_mode_error);
    }
    CFSGATE_TRY(need_address());
    corosync_conf_ = std::make_unique<CorosyncConf>(
        *store_, options_.corosync_conf, options_.state_directory + "/corosync.conf.written",
        logging_.part("cluster"));
    corosync_conf_->update(true);
    CFSGATE_TRY(name_file_system());
    replication::ClusterOptions options;
    options.values = values_.get();
    options.deadline = options_.deadline;
    options.ack = options_.ack;
    auto cluster =
        replication::make_cluster_sequencer(*store_, std::move(options), logging_.part("cluster"));
    cluster->observe_corosync_conf([this](bool reload) { corosync_conf_->changed(reload); });
    cluster->observe_purges(
        [this](std::string_view path, NodeId from) { purges_->order(path, from); });
    cluster_ = cluster.get();
    sequencer_ = std::move(cluster);
    return {};
}

Status Daemon::mount() {
    doing_ = "mounting";
    const Logger log = logging_.part("fuse");
    const bool others_can = options_.take_over || previous_program_.is_there();
    mount_ = CFSGATE_TRY(
        kept_mount_.take_over(*files_, options_.mount_point, first_version_, others_can, log));
    if (mount_ != nullptr) {
        options_.mount_point = CFSGATE_TRY(to_mount_point(options_.mount_point));
    } else {
        options_.mount_point = CFSGATE_TRY(prepare_mount_point(options_.mount_point, prober_, log));
        fuse::MountOptions options;
        options.mount_point = options_.mount_point;
        mount_ = CFSGATE_TRY(fuse::Mount::create(*files_, std::move(options), log));
        made_mount_ = true;
        kept_mount_.keep(*mount_, log);
    }
    mounted_ = true;
    const MutexLock lock(stoppable_mutex_);
    stoppable_ = mount_.get();
    return {};
}

Status Daemon::start_ipc() {
    if (options_.ipc.empty()) return {};
    doing_ = "starting the IPC service";
    metric_files_ = std::make_unique<rrd::MetricFiles>(
        rrd::MetricFilesOptions{.directory = options_.metrics_directory}, logging_.part("metrics"));
    values_->observe_metrics(
        [this](std::string_view key, std::string_view value) { metric_files_->add(key, value); });
    UniqueFd kept(::fcntl(descriptors_.look_at(kIpcDescriptor), F_DUPFD_CLOEXEC, 0));
    ipc_ = CFSGATE_TRY(ipc::Service::start(options_.ipc, www_data_, *files_, *store_, *values_,
                                           logging_.part("ipc"), std::move(kept)));
    return {};
}

/// From now on the service's name is not free before a stop: any user could take it, and answer programs of root.
void Daemon::keep_ipc_name() {
    // Until now it was there for the program before.
    descriptors_.take(kIpcDescriptor);
    descriptors_.drop(kIpcDescriptor);
    if (ipc_ == nullptr) return;
    ipc_->when_listening([this](int socket) { descriptors_.keep(kIpcDescriptor, socket); });
}

void Daemon::start_cluster() {
    cluster_->start();
    links_ = std::make_unique<LinkWatch>();
    forced_quorum_ = std::make_unique<ForcedQuorum>(
        options_.state_directory + "/" + kForcedQuorumFile,
        ForcedQuorum::Ring{
            .votes = ask_corosync_for_votes,
            .expect = tell_corosync_to_expect,
            .weigh = tell_corosync_own_votes,
            .reload = [this] { corosync_conf_->reload(); },
            .configured = [this] { return configured_votes(cluster_->cluster_status()); }},
        system_wall_clock(), logging_.part("cluster"));
    cluster_id_ = std::make_unique<ClusterIdMaker>(
        *store_, *sequencer_,
        ClusterIdMaker::Sources{.status = [this] { return cluster_->cluster_status(); },
                                .ring = ask_corosync_for_ring},
        logging_.part("cluster"));
}

void Daemon::start_nfs() {
    doing_ = "starting the NFS export";
    raise_descriptor_limit();
    nfs_ = std::make_unique<NfsService>(*files_, options_.nfs, options_.deadline,
                                        logging_.part("nfs"));
}

void Daemon::start_p9() {
    doing_ = "starting 9P";
    p9_ = std::make_unique<P9Service>(*files_, options_.p9, logging_.part("9p"));
}

Result<nlohmann::json> Daemon::status(bool with_checksum) const {
    const StatusSources sources{.options = options_,
                                .node_name = node_name_,
                                .start_time = start_time_,
                                .store = *store_,
                                .database = *database_,
                                .sequencer = *sequencer_,
                                .files = *files_,
                                .mount = *mount_,
                                .nfs = *nfs_,
                                .p9 = *p9_,
                                .ipc = ipc_.get(),
                                .metric_files = metric_files_.get(),
                                .cluster = cluster_,
                                .watchdog = watchdog_.get(),
                                .links = links_.get(),
                                .forced_quorum = forced_quorum_.get()};
    return make_status(sources, control_counters_, with_checksum);
}

Status Daemon::start_control() {
    doing_ = "starting the control socket";
    // The façade's own deadline comes first; this one only bounds a façade that misses it.
    commands_ = std::make_unique<ControlCommands>(
        *store_, *files_, options_.state_directory, options_.deadline + std::chrono::seconds(1),
        [this](bool with_checksum) { return status(with_checksum); }, *nfs_, *purges_, *values_,
        cluster_, forced_quorum_.get());
    auto handler = [this](const nlohmann::json& request, const std::stop_token& stop) {
        return commands_->run(request, stop);
    };
    control_ = CFSGATE_TRY(ControlServer::start(options_.control, std::move(handler), {},
                                                control_counters_, logging_.part("control")));
    return {};
}

/// The daemon works without it: a port that is taken must not cost a host its configuration.
void Daemon::start_metrics() {
    if (options_.metrics_listen.empty()) return;
    doing_ = "starting the metrics listener";
    auto started = http::Server::start(
        {.place = options_.metrics_listen}, [this](const http::Request& request) {
            if (request.path != "/metrics")
                return http::Answer{.status = 404, .body = "see /metrics\n"};
            const auto now = status(false);
            if (!now) return http::Answer{.status = 503, .body = now.error().detail + "\n"};
            return http::Answer{.type = kMetricsType, .body = metrics_text(*now)};
        });
    if (!started) {
        log_->warn("metrics listener disabled: metrics-listen: {}", started.error().detail);
        return;
    }
    prometheus_ = std::move(*started);
    log_->info("serving Prometheus metrics at {}", prometheus_->place());
}

/// The program and the commands that it runs know the usual control socket alone.
void Daemon::start_invites() {
    if (cluster_ == nullptr || options_.control != default_paths::kControl) return;
    const bool is_ipv6 = address_->find(':') != std::string::npos;
    const std::string host = is_ipv6 ? "[" + *address_ + "]" : *address_;
    invites_ = std::make_unique<InviteListener>(
        *store_,
        InviteListener::Options{.program = find_invite_program(),
                                .node = node_name_,
                                .place = host + ":" + std::to_string(options_.invite_port)},
        logging_.part("invitations"));
}

void Daemon::start_watchdog() {
    if (const auto interval = expected_watchdog_interval()) {
        watchdog_ =
            std::make_unique<Watchdog>(options_.mount_point, *interval, logging_.part("watchdog"));
    }
}

Status Daemon::stop_if_asked() const {
    if (!signals_->requested()) return {};
    return fail(Errno::Interrupted, "stop requested during startup");
}

/// Callers wait meanwhile. Only so can a change that was on its way when the process before ended be told from one that
/// was not made.
void Daemon::await_cluster() const {
    if (cluster_ == nullptr || made_mount_) return;
    const auto deadline = std::chrono::steady_clock::now() + kClusterPatience;
    for (auto now = std::chrono::steady_clock::now(); now < deadline;
         now = std::chrono::steady_clock::now()) {
        const auto status = cluster_->cluster_status();
        const auto& votes = status.votes;
        if (votes && !status.quorate && votes->total < votes->needed) return;
        if (status.quorate && status.configuration.state == replication::GroupState::InSync) {
            const auto caught_up = await<void>(
                [this](FileSystem::Done<void> done) { files_->catch_up(std::move(done)); },
                std::chrono::ceil<std::chrono::milliseconds>(deadline - now), {});
            if (caught_up) return;
        }
        if (!signals_->sleep(kBetweenStates)) return;
    }
    log_->warn("cluster not ready after {} s; serving this node's local state",
               kClusterPatience.count());
}

int Daemon::serve() {
    constexpr int kCodeMax = 254;
    // Before the wait, which has its own limit: the mount must not be cut during it.
    kept_mount_.served();
    keep_ipc_name();
    doing_ = "waiting for the cluster";
    await_cluster();
    descriptors_.keep(kProgramDescriptor, open_own_program().get());
    doing_ = "serving the mount";
    const int result = mount_->serve();
    if (result != 0) {
        log_->error("FUSE session failed on {}: error {}", options_.mount_point, result);
    } else if (!signals_->requested()) {
        log_->warn("mount lost: {} was unmounted or aborted externally; stopping",
                   options_.mount_point);
    }
    return std::clamp(result, 0, kCodeMax);
}

void Daemon::end() {
    if (signals_) signals_->begin_end();
    if (const int signal = stopped_by_; signal != 0) {
        ::sd_notify(0, "STOPPING=1");
        log_->info("stopping on {}", signal_name(signal));
    }
    if (leaves_mount_ && mount_) {
        doing_ = "handing the mount over to the next process";
        mount_->leave();
    }
    doing_ = "stopping the metrics listener";
    prometheus_.reset();
    doing_ = "stopping the join listener";
    invites_.reset();
    doing_ = "closing the control socket";
    control_.reset();
    commands_.reset();
    doing_ = "stopping the NFS export";
    nfs_.reset();
    doing_ = "ending 9P";
    p9_.reset();
    // Callers that wait for the cluster or the disk are answered now: the mount could not end, or its answers would come
    // after it.
    doing_ = "leaving the cluster";
    cluster_id_.reset();
    forced_quorum_.reset();
    links_.reset();
    doing_ = "completing pending requests";
    if (sequencer_) sequencer_->stop();
    end_mount();
    doing_ = "stopping the watchdog";
    watchdog_.reset();
    end_store();
    if (pid_file_written_ && !leaves_mount_) ::unlink(options_.pid_file.c_str());
}

void Daemon::end_mount() {
    {
        const MutexLock lock(stoppable_mutex_);
        stoppable_ = nullptr;
    }
    doing_ = "unmounting";
    if (!mount_) return;
    if (leaves_mount_) {
        mounted_ = false;
        return mount_.reset();
    }
    const std::uint32_t connection = mount_->connection();
    mount_->unmount();
    mount_.reset();
    detach_leftover(options_.mount_point, connection, log_);
    kept_mount_.drop();
    mounted_ = false;
}

void Daemon::end_store() {
    // As late as can be: its clients go on asking while the daemon ends.
    doing_ = "stopping the IPC service";
    ipc_.reset();
    if (!leaves_mount_) descriptors_.drop(kIpcDescriptor);
    if (values_) values_->observe_metrics({});
    metric_files_.reset();
    doing_ = "finishing in-flight changes";
    if (database_) database_->stop();
    files_.reset();
    cluster_ = nullptr;
    sequencer_.reset();
    corosync_conf_.reset();
    values_.reset();
    doing_ = "finishing a history purge";
    purges_.reset();
    const Status closed =
        database_ ? database_->close([this](const char* phase) { doing_ = phase; }) : Status();
    if (!closed) {
        log_->error("cannot close the store in {}: {}", options_.state_directory,
                    closed.error().detail);
    }
    store_ = nullptr;
    database_.reset();
    lock_.reset();
}

/// `may_leave`: the unit is being restarted (RestartKillSignal=), or another daemon has asked for the mount.
void Daemon::stop_serving(bool may_leave) {
    if (may_leave) {
        auto mount = stoppable_->descriptors();
        if (!descriptors_.works() && mount && fuse::successor_of(*mount) != 0) {
            left_mount_ = std::move(*mount);
        }
        leaves_mount_ = descriptors_.works() || left_mount_.device.valid();
    }
    leaves_mount_ ? stoppable_->stop_and_leave() : stoppable_->stop();
}

/// Logs nothing: the log may hang with the disk, and the grace time is only watched over when this has returned.
void Daemon::request_stop(int signal) {
    stopped_by_ = signal;
    const MutexLock lock(stoppable_mutex_);
    if (stoppable_ != nullptr) stop_serving(signal == SIGUSR1);
}

void Daemon::end_by_force(const char* reason) {
    // The part that hangs may hold any lock, so nothing here may wait: SIGALRM ends even the logging.
    std::signal(SIGALRM, SIG_DFL);
    ::alarm(kLastWordSeconds);
    if (mounted_ && !leaves_mount_) {
        ::umount2(options_.mount_point.c_str(), MNT_DETACH | UMOUNT_NOFOLLOW);
    }
    log_->critical("forced exit: {} (phase: {})", reason, doing_.load());
    ::_exit(kExitForced);
}

}  // namespace cfsgate::gateway::daemon
