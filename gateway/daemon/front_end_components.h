// SPDX-License-Identifier: Apache-2.0
// The mount, its watchdog, and the IPC, NFS and 9P front ends as components of the daemon.
// Each borrows what it is given until stop().
#pragma once

#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "gateway/daemon/file_system_component.h"
#include "gateway/daemon/handover/handover.h"
#include "gateway/daemon/logging.h"
#include "gateway/daemon/options.h"
#include "gateway/daemon/unsupported_features.h"
#include "gateway/daemon/watchdog.h"
#include "gateway/ipc/server.h"
#include "gateway/lifecycle/component.h"
#include "gateway/nfs/service.h"
#include "gateway/p9/service.h"
#include "gateway/rrd/metric_files.h"

namespace cfsgate::gateway::daemon {

/// The IPC service and the RRD files of its clients. Does nothing unless it is started.
class IpcComponent final : public Component {
public:
    IpcComponent(FileSystemComponent& core, Handover& handover)
        : core_(core), handover_(handover) {}

    Status start(const Options& options, gid_t www_data, Logging& logging);
    /// Has systemd hold the socket between processes. Otherwise any user could bind the service's
    /// name during a restart, and answer root's programs.
    void store_socket();

    const char* name() const override { return "the IPC service"; }
    void stop() override;
    Status report(responses::Status& status) const override;

private:
    FileSystemComponent& core_;
    Handover& handover_;
    std::unique_ptr<UnsupportedFeatures> unsupported_;
    std::unique_ptr<rrd::MetricFiles> metric_files_;
    std::unique_ptr<ipc::Requests> requests_;
    std::unique_ptr<ipc::Server> server_;
};

class WatchdogComponent final : public Component {
public:
    /// Does nothing unless systemd expects watchdog notifications.
    void start(Watched watched, Logging& logging);
    void begin_probing();

    const char* name() const override { return "the watchdog"; }
    void stop() override;
    Status report(responses::Status& status) const override;

private:
    std::unique_ptr<Watchdog> watchdog_;
};

class MountComponent final : public Component {
public:
    explicit MountComponent(Handover& handover) : handover_(handover) {}

    const char* name() const override { return "the mount"; }
    void stop() override;
    Status report(responses::Status& status) const override;

private:
    Handover& handover_;
};

class NfsComponent final : public Component {
public:
    NfsComponent(FileSystem& files, const Options& options, Logger log);

    NfsService& service() const { return *service_; }

    const char* name() const override { return "the NFS export"; }
    void stop() override;
    Status report(responses::Status& status) const override;

private:
    const bool enabled_;
    std::unique_ptr<NfsService> service_;
};

/// Fails the calls of local mounts on ports that the export has left, which would otherwise wait
/// forever, and reports those mounts.
class FormerPortsComponent final : public Component {
public:
    FormerPortsComponent(Ports ports, const Logger& log);

    const char* name() const override { return "the former NFS ports"; }
    void stop() override { refusals_.clear(); }
    Status report(responses::Status& status) const override;

private:
    const Ports ports_;
    std::vector<std::jthread> refusals_;
};

/// The daemon works without 9P: if the server cannot start, that is logged and reported.
class P9Component final : public Component {
public:
    P9Component(FileSystem& files, const P9Options& options, const Logger& log);

    const char* name() const override { return "the 9P export"; }
    void stop() override;
    Status report(responses::Status& status) const override;

private:
    const P9Options& options_;
    std::unique_ptr<p9::Server> server_;  ///< null if 9P is disabled or could not start
    std::string start_error_;
};

}  // namespace cfsgate::gateway::daemon
