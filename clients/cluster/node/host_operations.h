// SPDX-License-Identifier: Apache-2.0
// The operations that work on any host, whether or not it has cfsgate, in terms of programs and
// files. Programs get argument vectors; only the SSH transport involves a shell.
#pragma once

#include <sys/types.h>

#include <string>
#include <string_view>
#include <vector>

#include "clients/cluster/model/cluster_state.h"
#include "clients/cluster/model/operations.h"
#include "clients/host/command_process.h"
#include "clients/host/systemd.h"
#include "store/base/result.h"

namespace cfsgate::clients {

/// Root's access to a host. Errors: the host is unreachable, or what the system reports.
class HostAccess {
public:
    virtual ~HostAccess() = default;

    /// A nonzero exit code is not an error.
    virtual Result<ProgramOutput> run(const std::vector<std::string>& words) = 0;
    /// Errors: also NotFound.
    virtual Result<std::string> read(const std::string& path) = 0;
    /// Replaces the file atomically and durably, and creates its directory.
    virtual Status write(const std::string& path, std::string_view content, mode_t mode) = 0;
    virtual Systemd& systemd() = 0;
};

/// Errors: also NotSupported, for an operation that needs the local daemon.
Result<std::string> perform_on_host(HostAccess& host, const NodeOperation& operation);

/// The standard output of a program that succeeded. Errors: its messages, on one line.
Result<std::string> checked_output(const std::string& program, Result<ProgramOutput> done);

/// The verdict of `corosync -t`. Errors: it did not run.
Result<std::string> corosync_rejection(Result<ProgramOutput> done);

/// The clusters with connected nodes in the output of `corosync-qnetd-tool -l`.
std::vector<std::string> qnetd_clusters_in(const std::string& listing);

}  // namespace cfsgate::clients
