// SPDX-License-Identifier: Apache-2.0
#include "store/files/orphaned_lock.h"

#include <algorithm>
#include <filesystem>
#include <system_error>
#include <vector>

#include "store/base/files.h"
#include "store/base/list_files.h"
#include "store/base/numbers.h"

namespace cfsgate::store {
namespace {

/// Empty if the process has exited or may not be inspected.
std::vector<std::string> proc_entries(const std::string& path) {
    return list_files(path, "").value_or(std::vector<std::string>());
}

/// Reading the descriptors of every process would delay each start on a host with many guests.
bool is_store_program(const std::string& process) {
    const std::string name = read_small_file(process + "/comm", 32).value_or("");
    return name.starts_with("pmxcfs") || name.starts_with("cfsgate") || name.starts_with("pvecm");
}

bool is_orphaned_lock(const std::string& process, const std::string& descriptor,
                      const std::string& directory, const std::string& name) {
    std::error_code error;
    const auto file = std::filesystem::read_symlink(process + "/fd/" + descriptor, error);
    // The kernel appends " (deleted)" to the path of a deleted file.
    const std::string current = file.filename();
    if (error || current == name || !current.starts_with(name)) return false;
    const std::string info = read_small_file(process + "/fdinfo/" + descriptor).value_or("");
    if (info.find(" FLOCK ") == std::string::npos) return false;
    // The path is that of the process's own mount namespace.
    const std::string parent = process + "/root" + file.parent_path().string();
    return std::filesystem::equivalent(parent, directory, error);
}

}  // namespace

std::optional<pid_t> find_orphaned_lock(const std::string& directory, const std::string& name) {
    for (const std::string& entry : proc_entries("/proc")) {
        const auto pid = parse_number<pid_t>(entry);
        const std::string process = "/proc/" + entry;
        if (!pid || !is_store_program(process)) continue;
        const auto is_lock = [&](const std::string& descriptor) {
            return is_orphaned_lock(process, descriptor, directory, name);
        };
        if (std::ranges::any_of(proc_entries(process + "/fd"), is_lock)) return pid;
    }
    return {};
}

}  // namespace cfsgate::store
