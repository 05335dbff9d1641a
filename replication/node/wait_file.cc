// SPDX-License-Identifier: Apache-2.0
#include "replication/node/wait_file.h"

#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>

#include "store/base/bytes.h"
#include "store/base/files.h"

namespace cfsgate::replication {
namespace {

constexpr std::string_view kWaitingTitle = "cfsgate waiting 1\n";

Status write_wait_file(const std::string& path, const std::optional<KeptWait>& kept) {
    if (!kept) {
        if (::unlink(path.c_str()) != 0 && errno != ENOENT) return fail_posix(errno, path);
        return {};
    }
    ByteWriter out;
    out.put_bytes(kWaitingTitle);
    for (const SteadyTime time : {kept->deadline, kept->at})
        out.put(static_cast<std::uint64_t>(time.time_since_epoch() / std::chrono::milliseconds(1)));
    return write_file_atomically(path, out.bytes(), 0600, Flush::No);
}

std::optional<KeptWait> read_wait_file(const std::string& path) {
    constexpr std::uint64_t kTimeMax = SteadyTime::duration::max() / std::chrono::milliseconds(2);
    const auto bytes = read_small_file(path);
    if (!bytes) return {};
    ByteReader in(*bytes);
    if (in.take_bytes(kWaitingTitle.size()) != kWaitingTitle) return {};
    const auto deadline = in.take<std::uint64_t>();
    const auto at = in.take<std::uint64_t>();
    if (!in.finish("waiting") || deadline > kTimeMax || at > kTimeMax) return {};
    return KeptWait{SteadyTime(std::chrono::milliseconds(deadline)),
                    SteadyTime(std::chrono::milliseconds(at))};
}

}  // namespace

WaitFile::WaitFile(const std::string& run_directory, DaemonWait& wait, SteadyTime now, Logger log)
    : path_(run_directory.empty() ? "" : run_directory + "/waiting"),
      wait_(wait),
      log_(std::move(log)) {
    if (const auto kept = read_wait_file(path_)) wait.restore(*kept, now);
}

void WaitFile::update(SteadyTime now) {
    const auto kept = wait_.to_keep(now);
    if (path_.empty() || (!kept && !may_exist_)) return;
    const Status written = write_wait_file(path_, kept);
    may_exist_ = kept || !written;
    if (!std::exchange(has_failed_, !written) && !written)
        log_->warn("cannot record the wait for other daemons: {}", written.error().detail);
}

}  // namespace cfsgate::replication
