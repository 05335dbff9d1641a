// SPDX-License-Identifier: Apache-2.0
// With `mount-type = nfs`, the daemon mounts the tree through the kernel's NFS client, not FUSE.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include "gateway/daemon/probe.h"
#include "gateway/nfs/server.h"
#include "store/base/log.h"
#include "store/base/mount_table.h"
#include "store/base/result.h"
#include "store/base/unique_fd.h"

namespace cfsgate::gateway::daemon {

/// Whether a daemon, this one or another, has created this mount as a LoopbackMount.
bool is_loopback_mount(const MountEntry& mount);
/// Whether it is a LoopbackMount of this store.
bool can_resume(const FileSystem& files, const MountEntry& mount);
/// Whether a process listens on the port of a loopback mount.
bool has_server(const MountEntry& mount);

using Ports = std::set<std::uint16_t>;

/// Fails the calls of this host's NFS mounts until the last of them is gone: those of loopback
/// mounts, and those of the export on `export_ports`. Returns earlier if `has_daemon` becomes true.
Status refuse_local_nfs_calls(const Ports& export_ports, const std::function<bool()>& has_daemon,
                              const Logger& log);
/// The same until the returned thread is destroyed; it is empty if there is no such mount.
std::jthread start_refusing_nfs_calls(const Ports& export_ports, const Logger& log);

/// Those of `ports` that a mount on this host uses, other than a loopback mount.
Ports awaited_export_ports(const Ports& ports);
/// Whether such a mount uses `port` at an address that `listen`, the values of nfs-listen, omits.
bool has_unserved_mount(std::uint16_t port, const std::vector<std::string>& listen);
/// The mount points of those in `table` that use `port`.
std::vector<std::string> find_mounts_on(const MountTable& table, std::uint16_t port);
/// Fails the calls of this host's mounts of the export, which has left `port`, until they are gone.
std::jthread refuse_former_export(std::uint16_t port, const Logger& log);

/// Fails the calls of loopback mounts that have been replaced and have no server. Their open files
/// keep them alive, and a hard mount without a server also blocks sync(2) for the whole host. An
/// attached mount of another store is left alone, because its daemon may be restarting.
/// Does so until the returned thread is destroyed; it is empty if there is no such mount.
std::jthread refuse_former_loopback_mounts(const FileSystem& files, const Logger& log);

/// The mount, and an NFS server that serves nothing else. The server is independent of the export
/// and its settings. It listens on a port below 1024, so that no user can take its place while the
/// daemon restarts, and then feed files to root.
///
/// The kernel keeps the mount when the process ends, so a handover passes nothing on. The mount
/// table tells the next process the port and the file system ID, and calls wait until it serves.
///
/// Threads: the main thread, except for stop() and requests().
class LoopbackMount {
public:
    struct Options {
        std::string mount_point;
        std::chrono::milliseconds deadline{};
    };

    /// Resumes the mount of an earlier process, or creates one. A resumed mount gets no replies
    /// before serve(). Borrows `files`. Errors: those of prepare_mount_point(); NotSupported if the
    /// kernel has no NFS client; what the system says.
    static Result<std::unique_ptr<LoopbackMount>> open(FileSystem& files, const Options& options,
                                                       Prober& prober, const Logger& log);

    bool is_resumed() const { return is_resumed_; }
    /// With symbolic links resolved.
    const std::string& mount_point() const { return mount_point_; }
    std::uint64_t requests() const { return server_->counters().requests; }

    /// Returns 0 after stop() or once the mount has been unmounted, and otherwise a positive errno.
    int serve();
    /// Does not block.
    void stop();
    /// Closes the connections. Unanswered calls are retransmitted to the next process.
    void leave() { server_->stop(); }
    void unmount();

private:
    LoopbackMount() = default;
    bool is_mounted() const;

    std::string mount_point_;
    bool is_resumed_ = false;
    std::unique_ptr<nfs::Server> server_;
    UniqueFd stop_event_;
    Logger log_;
};

}  // namespace cfsgate::gateway::daemon
