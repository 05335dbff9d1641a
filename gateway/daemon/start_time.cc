// SPDX-License-Identifier: Apache-2.0
#include "gateway/daemon/start_time.h"

#include <algorithm>
#include <limits>

#include "store/base/files.h"
#include "store/base/numbers.h"

namespace cfsgate::gateway::daemon {
namespace {

std::string start_time_path(const std::string& directory) { return directory + "/starttime"; }

/// 0 if there is no record.
Result<std::uint32_t> read_start_time(const std::string& path) {
    const auto text = read_small_file(path, 32);
    if (!text && text.error().code == Errno::NotFound) return 0U;
    if (!text) return tl::unexpected(text.error());
    const auto time = parse_number<std::uint32_t>(text->substr(0, text->find('\n')));
    if (time && *time < std::numeric_limits<std::uint32_t>::max()) return *time;
    return fail(Errno::Corrupt, path + ": invalid content");
}

}  // namespace

std::uint32_t next_start_time(std::uint32_t now, const std::vector<std::string>& directories,
                              const Logger& log) {
    std::uint32_t time = now;
    for (const std::string& directory : directories) {
        if (const auto previous = read_start_time(start_time_path(directory))) {
            time = std::max(time, *previous + 1);
        } else {
            log->warn("cannot read the previous start time: {}", previous.error().detail);
        }
    }
    for (const std::string& directory : directories) {
        // No flush: a power failure also empties the caches on this host.
        const Status written = write_file_atomically(start_time_path(directory),
                                                     std::to_string(time) + "\n", 0600, Flush::No);
        if (!written) log->warn("cannot record the start time: {}", written.error().detail);
    }
    return time;
}

}  // namespace cfsgate::gateway::daemon
