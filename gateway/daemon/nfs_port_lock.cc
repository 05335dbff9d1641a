// SPDX-License-Identifier: Apache-2.0
#include "gateway/daemon/nfs_port_lock.h"

#include <fcntl.h>

#include <cerrno>
#include <chrono>
#include <filesystem>
#include <system_error>
#include <thread>

namespace cfsgate::gateway::daemon {
namespace {

constexpr std::chrono::seconds kRefuserExitTimeout{5};

struct flock lock_of_byte(bool is_daemons, short type) {
    return {.l_type = type,
            .l_whence = SEEK_SET,
            .l_start = is_daemons ? 0 : 1,
            .l_len = 1,
            .l_pid = 0};
}

}  // namespace

NfsPortLock::NfsPortLock(const std::string& control, Side side, const Logger& log) : side_(side) {
    const std::string path = std::filesystem::path(control).replace_filename("nfs-ports");
    file_ = UniqueFd(::open(path.c_str(), O_RDONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600));
    struct flock own = lock_of_byte(side == Side::Daemon, F_RDLCK);
    if (!file_.valid() || ::fcntl(file_.get(), F_OFD_SETLK, &own) != 0) {
        log->warn("cannot lock {}: {}", path, std::generic_category().message(errno));
    }
}

bool NfsPortLock::sees_other_side() const {
    struct flock other = lock_of_byte(side_ != Side::Daemon, F_WRLCK);
    return ::fcntl(file_.get(), F_OFD_GETLK, &other) == 0 && other.l_type != F_UNLCK;
}

void NfsPortLock::await_other_side() const {
    const auto deadline = std::chrono::steady_clock::now() + kRefuserExitTimeout;
    while (sees_other_side() && std::chrono::steady_clock::now() < deadline)
        std::this_thread::sleep_for(std::chrono::milliseconds(20));
}

}  // namespace cfsgate::gateway::daemon
