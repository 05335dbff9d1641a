// SPDX-License-Identifier: Apache-2.0
#include "gateway/daemon/directories.h"

#include <unistd.h>

#include <cerrno>

#include "store/base/files.h"

namespace cfsgate::gateway::daemon {
namespace {

std::string restart_flag_path(const std::string& run_directory) {
    return run_directory + "/cfs-restart-flag";
}

}  // namespace

Status give_to_group(const std::string& path, gid_t group) {
    if (::geteuid() != 0) return {};
    if (::chown(path.c_str(), 0, group) != 0) return fail_posix(errno, path + ": chown");
    return {};
}

Status write_pid_file(const std::string& path) {
    return write_file_atomically(path, std::to_string(::getpid()) + "\n", 0644, Flush::No);
}

Status raise_restart_flag(const std::string& run_directory, gid_t group) {
    const std::string path = restart_flag_path(run_directory);
    CFSGATE_TRY(write_file_atomically(path, "", 0440, Flush::No));
    return give_to_group(path, group);
}

void clear_restart_flag(const std::string& run_directory) {
    ::unlink(restart_flag_path(run_directory).c_str());
}

}  // namespace cfsgate::gateway::daemon
