// SPDX-License-Identifier: Apache-2.0
#include "gateway/daemon/crash_count.h"

#include <cstdint>
#include <ctime>

#include "store/base/files.h"
#include "store/base/numbers.h"
#include "store/base/text.h"
#include "store/files/file_io.h"
#include "store/files/notices.h"

namespace cfsgate::gateway::daemon {
namespace {

constexpr std::uint64_t kCrashesToReport = 3;

/// A count that cannot be read starts again.
Status add_crash(const std::string& path, const std::string& state_directory, const Logger& log) {
    const auto text = read_small_file(path);
    const std::uint64_t count = 1 + (text ? parse_number(trim(*text)).value_or(0) : 0);
    log->warn("previous daemon crashed or was killed; count since boot: {}", count);
    const Status saved = write_file_atomically(path, std::to_string(count) + "\n", 0600, Flush::No);
    if (count < kCrashesToReport) return saved;
    CFSGATE_TRY(store::post_notice(
        state_directory, {.id = "crashes",
                          .kind = "repeated-crashes",
                          .time = std::time(nullptr),
                          .location = {},
                          .message = "The daemon crashed or was killed " + std::to_string(count) +
                                     " times without a reboot in between"}));
    return saved;
}

}  // namespace

void count_crashes(const std::string& control, const std::string& state_directory,
                   ComponentList& components, const Logger& log) {
    const std::string running = control + ".running";
    const Status counted = exists(running) ? add_crash(control + ".crashes", state_directory, log)
                                           : write_file_atomically(running, "", 0600, Flush::No);
    if (!counted) log->warn("cannot count crashes: {}", counted.error().detail);
    components.on_stop("the crash count", [running, log] {
        if (const Status removed = store::remove_file(running); !removed)
            log->warn("cannot record the shutdown: {}", removed.error().detail);
    });
}

}  // namespace cfsgate::gateway::daemon
