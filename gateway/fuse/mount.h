// SPDX-License-Identifier: Apache-2.0
// The FUSE mount: translates the kernel's requests to the façade and back.
#pragma once

#include <sys/types.h>

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>

#include "gateway/file_system/file_system.h"
#include "store/base/log.h"
#include "store/base/result.h"
#include "store/base/unique_fd.h"

namespace cfsgate::gateway::fuse {

/// Another process needs them to go on with a mount.
struct MountDescriptors {
    UniqueFd device;  ///< /dev/fuse: the mount is alive as long as anybody has it
    UniqueFd memory;  ///< mount_memory.h
};

/// The place where the process before has mounted. Errors: NotSupported for a mount of a release that did it otherwise.
Result<std::string> place_of(const MountDescriptors& from_before);
/// Tells the process that serves the mount who goes on with it. Errors: as place_of().
Status name_successor(const MountDescriptors& of, pid_t successor);
pid_t successor_of(const MountDescriptors& mount);
pid_t server_of(const MountDescriptors& mount);
/// For a process that serves its users by another mount.
void name_server(const MountDescriptors& of, pid_t server);
/// The time since the first process that has not served it asked this.
std::chrono::milliseconds unserved_for(const MountDescriptors& mount);

class Mount {
public:
    /// Mounts on an existing directory. Borrows `files`, which must outlive this object.
    /// Errors: what the system says, with the mount point in the detail.
    static Result<std::unique_ptr<Mount>> create(FileSystem& files, std::string mount_point,
                                                 Logger log);
    /// Goes on with the mount of a process that has ended: whoever uses it has waited meanwhile. `head`: the version that
    /// the tree had when this process opened it. Errors: NotSupported for a mount of a release that did it otherwise;
    /// NotImplemented if only that one can go on with it; StaleHandle if it has shown another file system.
    static Result<std::unique_ptr<Mount>> take_over(FileSystem& files, std::string mount_point,
                                                    MountDescriptors from_before, Version head,
                                                    Logger log);
    virtual ~Mount() = default;

    /// Serves until stop() or until the mount ends. 0, or a positive errno.
    virtual int serve() = 0;
    /// Ends serve() soon. Any thread; also from a signal handler.
    virtual void stop() noexcept = 0;
    /// The same if the mount is to stay: leave() follows.
    virtual void stop_and_leave() noexcept = 0;
    /// After serve(): takes the mount away. Bounded: detaches it where it is busy.
    virtual void unmount() = 0;
    /// After serve(), instead: finishes what is under way, as far as that comes soon, and leaves the rest and the mount to
    /// the next process.
    virtual void leave() = 0;
    /// Copies for that process. Errors: what the system says.
    virtual Result<MountDescriptors> descriptors() const = 0;
    /// The number under /sys/fs/fuse/connections, for cutting a hung mount; 0 if unknown.
    virtual std::uint32_t connection() const = 0;
    virtual responses::Mount status() const = 0;
};

}  // namespace cfsgate::gateway::fuse
