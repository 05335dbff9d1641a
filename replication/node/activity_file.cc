// SPDX-License-Identifier: Apache-2.0
#include "replication/node/activity_file.h"

#include <chrono>
#include <optional>
#include <string_view>
#include <utility>

#include "store/base/bytes.h"

namespace cfsgate::replication {
namespace {

constexpr std::string_view kServingTitle = "cfsgate serving 1\n";

std::optional<std::string> encode_activity_file(const std::optional<KeptActivity>& kept) {
    if (!kept) return {};
    const auto at = std::chrono::duration_cast<std::chrono::seconds>(kept->at.time_since_epoch());
    ByteWriter out;
    out.put_bytes(kServingTitle);
    out.put(static_cast<std::uint8_t>(kept->activity.is_running ? Basis::Quorum : Basis::None));
    out.put(static_cast<std::uint8_t>(kept->activity.holds_locks));
    out.put(kept->epoch);
    out.put(static_cast<std::uint32_t>(at.count()));
    return std::string(out.bytes());
}

std::optional<KeptActivity> decode_activity_file(const std::string& bytes) {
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
    : file_(run_directory, "serving", "that this node serves alone", std::move(log)),
      record_(record) {
    if (const auto kept = decode_activity_file(file_.read()))
        record_.restore(*kept, std::chrono::steady_clock::now());
}

void ActivityFile::update() {
    file_.keep(encode_activity_file(record_.to_keep(std::chrono::steady_clock::now())));
}

}  // namespace cfsgate::replication
