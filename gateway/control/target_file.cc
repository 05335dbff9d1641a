// SPDX-License-Identifier: Apache-2.0
#include "gateway/control/target_file.h"

#include <chrono>
#include <filesystem>
#include <future>
#include <system_error>
#include <thread>
#include <utility>

#include "store/files/layout.h"

namespace cfsgate::gateway::daemon {
namespace {

/// Each holds a copy of the tree and a control connection for as long as its target hangs.
constexpr unsigned kTargetWritesMax = 4;
/// After a stop request, a responsive writer has this long to finish or remove its temporary file.
constexpr std::chrono::milliseconds kTargetStopGrace{500};

/// Counts one write in progress.
class TargetWriteSlot {
public:
    explicit TargetWriteSlot(std::atomic<unsigned>& count)
        : count_(count), granted_(++count <= kTargetWritesMax) {}
    ~TargetWriteSlot() { --count_; }
    TargetWriteSlot(const TargetWriteSlot&) = delete;
    TargetWriteSlot& operator=(const TargetWriteSlot&) = delete;

    bool granted() const { return granted_; }

private:
    std::atomic<unsigned>& count_;
    bool granted_;
};

/// Follows symbolic links as far as the path exists.
std::filesystem::path resolve_links(const std::filesystem::path& path) {
    std::error_code error;
    auto resolved = std::filesystem::weakly_canonical(path, error);
    return error ? path.lexically_normal() : resolved;
}

/// Accesses the target's file system, so it can hang.
Status check_target(const std::filesystem::path& path, const std::string& mount_point,
                    const std::string& state_directory) {
    const auto directory = resolve_links(path.parent_path());
    const std::string name = path.filename();
    const auto relative = (directory / name).lexically_relative(resolve_links(mount_point));
    if (!mount_point.empty() && !relative.empty() && *relative.begin() != "..") {
        return fail(Errno::Invalid, "cannot write " + path.string() + ": it is inside " +
                                        mount_point + "; choose a path outside the mount");
    }
    // At the next start, such a config.db would take precedence over the store.
    const bool is_reserved = name == "config.db" || store::is_store_file(name);
    if (is_reserved && directory == resolve_links(state_directory)) {
        return fail(Errno::Invalid, "cannot write " + path.string() +
                                        ": the running daemon uses this name in its state "
                                        "directory; choose another path");
    }
    return {};
}

Status await_target(std::future<Status> written, const std::string& path,
                    const std::stop_token& stop) {
    bool is_last_wait = false;
    while (!is_last_wait) {
        is_last_wait = stop.stop_requested();
        if (written.wait_for(kTargetStopGrace) == std::future_status::ready) return written.get();
    }
    return fail(Errno::Interrupted,
                "cannot finish writing " + path + ": the daemon is stopping; repeat the request");
}

}  // namespace

Status write_target_file(ControlContext& context, const std::vector<std::string>& paths,
                         const std::function<Result<TargetWriter>()>& prepare,
                         const std::stop_token& stop) {
    for (const std::string& path : paths) {
        if (!path.starts_with('/') || path.find('\0') != std::string::npos) {
            return fail(Errno::Invalid, "invalid path '" + path + "': expected an absolute path");
        }
    }
    const TargetWriteSlot slot(context.target_writes);
    if (!slot.granted()) {
        return fail(Errno::Busy, "cannot write " + paths.front() +
                                     ": too many backup and export requests are in progress; "
                                     "check that their targets respond, then retry");
    }
    std::string mount_point = CFSGATE_TRY(context.status(false)).mount.point;
    TargetWriter write = CFSGATE_TRY(prepare());
    std::packaged_task<Status()> task([paths, mount_point = std::move(mount_point),
                                       state_directory = context.state_directory,
                                       write = std::move(write)]() -> Status {
        for (const std::string& path : paths) {
            CFSGATE_TRY(check_target(path, mount_point, state_directory));
        }
        return write();
    });
    auto written = task.get_future();
    std::thread(std::move(task)).detach();
    return await_target(std::move(written), paths.front(), stop);
}

}  // namespace cfsgate::gateway::daemon
