// SPDX-License-Identifier: Apache-2.0
#include "gateway/daemon/handover/failed_starts.h"

#include <unistd.h>

#include <sstream>

#include "store/base/directories.h"
#include "store/base/files.h"

namespace cfsgate::gateway::daemon {
namespace {

constexpr std::uint64_t kBetweenStartsMax = 120;

std::string starting_since_path(const std::string& run_directory) {
    return run_directory + "/starting-since";
}

}  // namespace

std::chrono::seconds record_start(const std::string& run_directory, std::uint64_t now) {
    const std::string path = starting_since_path(run_directory);
    std::uint64_t since = now;
    if (const auto recorded = read_small_file(path)) {
        std::istringstream times(*recorded);
        std::uint64_t first = 0;
        std::uint64_t last = 0;
        const bool continues_series = times >> first >> last && first <= last && last <= now &&
                                      now - last <= kBetweenStartsMax;
        if (continues_series) since = first;
    }
    // If the directory is unusable, the start fails later and reports why.
    if (make_directory(run_directory, 0750)) {
        const std::string times = std::to_string(since) + " " + std::to_string(now) + "\n";
        [[maybe_unused]] const Status written = write_file_atomically(path, times, 0600, Flush::No);
    }
    return std::chrono::seconds(now - since);
}

void forget_failed_starts(const std::string& run_directory) {
    ::unlink(starting_since_path(run_directory).c_str());
}

}  // namespace cfsgate::gateway::daemon
