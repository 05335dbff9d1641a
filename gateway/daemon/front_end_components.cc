// SPDX-License-Identifier: Apache-2.0
#include "gateway/daemon/front_end_components.h"

#include <fcntl.h>
#include <sys/resource.h>

#include <chrono>
#include <utility>

#include "gateway/daemon/handover/descriptor_store.h"

namespace cfsgate::gateway::daemon {
namespace {

/// Each NFS client needs a descriptor.
void raise_descriptor_limit() {
    rlimit limit{};
    if (::getrlimit(RLIMIT_NOFILE, &limit) != 0 || limit.rlim_cur == limit.rlim_max) return;
    limit.rlim_cur = limit.rlim_max;
    ::setrlimit(RLIMIT_NOFILE, &limit);
}

/// The status of a running NFS or 9P server.
template <class Server>
auto describe_running(const Server& server) {
    auto part = server.counters();
    part.on = true;
    Listening listening = server.listening();
    for (const SocketAddress& address : listening.addresses) {
        part.addresses.push_back(address.to_string());
    }
    part.listen_errors = std::move(listening.errors);
    return part;
}

}  // namespace

// --- IPC ---

Status IpcComponent::start(const Options& options, gid_t www_data, Logging& logging) {
    metric_files_ = std::make_unique<rrd::MetricFiles>(
        rrd::MetricFilesOptions{.directory = options.metrics_directory}, logging.part("metrics"));
    unsupported_ =
        std::make_unique<UnsupportedFeatures>(options.state_directory, logging.part("ipc"));
    core_.values().observe_metrics([this](std::string_view key, std::string_view value) {
        unsupported_->note_metric(key);
        metric_files_->add(key, value);
    });
    UniqueFd inherited(
        ::fcntl(handover_.descriptors().look_at(kIpcDescriptor), F_DUPFD_CLOEXEC, 0));
    requests_ = std::make_unique<ipc::Requests>(core_.files(), core_.store(), core_.values(),
                                                logging.part("ipc"));
    server_ =
        CFSGATE_TRY(ipc::Server::start({.service = options.ipc, .readers = www_data}, *requests_,
                                       logging.part("ipc"), std::move(inherited)));
    return {};
}

void IpcComponent::store_socket() {
    if (!server_) return;
    server_->when_listening(
        [this](int socket) { handover_.descriptors().keep(kIpcDescriptor, socket); });
}

void IpcComponent::stop() {
    server_.reset();
    requests_.reset();
    handover_.ipc_closed();
    core_.values().observe_metrics({});
    metric_files_.reset();
}

Status IpcComponent::report(responses::Status& status) const {
    if (!server_) return {};
    status.ipc = server_->status();
    status.metric_files = metric_files_->counters();
    unsupported_->settle(status.notices);
    return {};
}

// --- Watchdog ---

void WatchdogComponent::start(Watched watched, Logging& logging) {
    if (const auto interval = expected_watchdog_interval()) {
        watchdog_ =
            std::make_unique<Watchdog>(std::move(watched), *interval, logging.part("watchdog"));
    }
}

void WatchdogComponent::begin_probing() {
    if (watchdog_) watchdog_->begin_probing();
}

void WatchdogComponent::stop() { watchdog_.reset(); }

Status WatchdogComponent::report(responses::Status& status) const {
    const auto last = watchdog_ ? watchdog_->last() : std::nullopt;
    if (!last) return {};
    const auto age = std::chrono::steady_clock::now() - last->at;
    status.probe = responses::Probe{
        .ok = last->ok,
        .seconds_ago = std::chrono::duration_cast<std::chrono::seconds>(age).count()};
    return {};
}

// --- Mount ---

void MountComponent::stop() { handover_.close_mount(); }

Status MountComponent::report(responses::Status& status) const {
    if (const LoopbackMount* const loopback = handover_.loopback()) {
        status.mount = {.point = handover_.mount_point(), .requests = loopback->requests()};
    } else if (const fuse::Mount* const session = handover_.session()) {
        status.mount = session->status();
    }
    return {};
}

// --- NFS ---

NfsComponent::NfsComponent(FileSystem& files, const Options& options, Logger log)
    : enabled_(options.nfs.on) {
    raise_descriptor_limit();
    service_ = std::make_unique<NfsService>(files, options.nfs, options.deadline, std::move(log));
}

void NfsComponent::stop() { service_.reset(); }

Status NfsComponent::report(responses::Status& status) const {
    if (const nfs::Server* const server = service_->server()) {
        status.nfs = describe_running(*server);
    } else {
        status.nfs.error = service_->why_off();
    }
    status.nfs.enabled = enabled_;
    return {};
}

FormerPortsComponent::FormerPortsComponent(Ports ports, const Logger& log)
    : ports_(std::move(ports)) {
    for (const std::uint16_t port : ports_) {
        log->warn("NFS export no longer on port {}, which a mount uses; see cfsgate status", port);
        refusals_.push_back(refuse_former_export(port, log));
    }
}

Status FormerPortsComponent::report(responses::Status& status) const {
    for (const std::uint16_t port : awaited_export_ports(ports_)) {
        // Without the table, the mount is reported like a detached one.
        auto points = find_mounts_on(read_mount_table().value_or(MountTable()), port);
        if (points.empty()) points.emplace_back();
        for (std::string& point : points)
            status.nfs.stale_mounts.push_back({port, std::move(point)});
    }
    return {};
}

// --- 9P ---

P9Component::P9Component(FileSystem& files, const P9Options& options, const Logger& log)
    : options_(options) {
    if (!options.on) return;
    auto started = [&]() -> Result<std::unique_ptr<p9::Server>> {
        return p9::Server::start(files, CFSGATE_TRY(to_server_options(options)), log);
    }();
    if (started) {
        server_ = std::move(*started);
        log->info("serving 9P at {}", options.socket);
        return;
    }
    start_error_ = started.error().detail;
    log->error("9P export unavailable: {}", start_error_);
}

void P9Component::stop() { server_.reset(); }

Status P9Component::report(responses::Status& status) const {
    if (server_) status.p9 = describe_running(*server_);
    status.p9.enabled = options_.on;
    status.p9.error = start_error_;
    status.p9.socket = options_.socket;
    return {};
}

}  // namespace cfsgate::gateway::daemon
