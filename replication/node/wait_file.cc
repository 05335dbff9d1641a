// SPDX-License-Identifier: Apache-2.0
#include "replication/node/wait_file.h"

#include <chrono>
#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>

#include "store/base/bytes.h"

namespace cfsgate::replication {
namespace {

constexpr std::string_view kWaitingTitle = "cfsgate waiting 1\n";

std::optional<std::string> encode_wait_file(const std::optional<KeptWait>& kept) {
    if (!kept) return {};
    ByteWriter out;
    out.put_bytes(kWaitingTitle);
    for (const SteadyTime time : {kept->deadline, kept->at})
        out.put(static_cast<std::uint64_t>(time.time_since_epoch() / std::chrono::milliseconds(1)));
    return std::string(out.bytes());
}

std::optional<KeptWait> decode_wait_file(const std::string& bytes) {
    constexpr std::uint64_t kTimeMax = SteadyTime::duration::max() / std::chrono::milliseconds(2);
    ByteReader in(bytes);
    if (in.take_bytes(kWaitingTitle.size()) != kWaitingTitle) return {};
    const auto deadline = in.take<std::uint64_t>();
    const auto at = in.take<std::uint64_t>();
    if (!in.finish("waiting") || deadline > kTimeMax || at > kTimeMax) return {};
    return KeptWait{SteadyTime(std::chrono::milliseconds(deadline)),
                    SteadyTime(std::chrono::milliseconds(at))};
}

}  // namespace

WaitFile::WaitFile(const std::string& run_directory, DaemonWait& wait, SteadyTime now, Logger log)
    : file_(run_directory, "waiting", "the wait for other daemons", std::move(log)), wait_(wait) {
    if (const auto kept = decode_wait_file(file_.read())) wait.restore(*kept, now);
}

void WaitFile::update(SteadyTime now) { file_.keep(encode_wait_file(wait_.to_keep(now))); }

}  // namespace cfsgate::replication
