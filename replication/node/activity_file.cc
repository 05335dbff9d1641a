// SPDX-License-Identifier: Apache-2.0
#include "replication/node/activity_file.h"

#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <optional>
#include <string_view>
#include <utility>

#include "store/base/files.h"

namespace cfsgate::replication {
namespace {

constexpr std::string_view kServingTitle = "cfsgate serving 1\n";

Status write_activity_file(const std::string& path, const std::optional<KeptActivity>& kept) {
    if (!kept) {
        if (::unlink(path.c_str()) != 0 && errno != ENOENT) return fail_posix(errno, path);
        return {};
    }
    const auto at = std::chrono::duration_cast<std::chrono::seconds>(kept->at.time_since_epoch());
    ByteWriter out;
    out.put_bytes(kServingTitle);
    out.put(static_cast<std::uint8_t>(kept->activity.is_running ? Basis::Quorum : Basis::None));
    out.put(static_cast<std::uint8_t>(kept->activity.holds_locks));
    out.put(kept->epoch);
    out.put(static_cast<std::uint32_t>(at.count()));
    return write_file_atomically(path, out.bytes(), 0600, Flush::No);
}

std::optional<KeptActivity> read_activity_file(const std::string& path) {
    const std::string bytes = read_small_file(path).value_or("");
    ByteReader in(bytes);
    if (in.take_bytes(kServingTitle.size()) != kServingTitle) return {};
    KeptActivity kept;
    kept.activity.is_running = take_basis(in) == Basis::Quorum;
    kept.activity.holds_locks = in.take<std::uint8_t>() != 0;
    kept.epoch = in.take<std::uint64_t>();
    kept.at = SteadyTime(std::chrono::seconds(in.take<std::uint32_t>()));
    return in.finish("serving") ? std::optional(kept) : std::nullopt;
}

}  // namespace

ActivityFile::ActivityFile(const std::string& run_directory, ActivityRecord& record, Logger log)
    : path_(run_directory.empty() ? "" : run_directory + "/serving"),
      record_(record),
      log_(std::move(log)) {
    if (const auto kept = read_activity_file(path_))
        record_.restore(*kept, std::chrono::steady_clock::now());
}

void ActivityFile::update() {
    const auto kept = record_.to_keep(std::chrono::steady_clock::now());
    if (path_.empty() || (!kept && !may_exist_)) return;
    const Status written = write_activity_file(path_, kept);
    may_exist_ = kept || !written;
    if (!std::exchange(has_failed_, !written) && !written)
        log_->warn("cannot record that this node serves alone: {}", written.error().detail);
}

}  // namespace cfsgate::replication
