// SPDX-License-Identifier: Apache-2.0
#include "gateway/health/host_record.h"

#include <chrono>
#include <cstddef>
#include <utility>

#include "store/base/files.h"
#include "store/base/json.h"

namespace cfsgate::health {
namespace {

constexpr std::size_t kHostRecordBytesMax = 1UL << 20;

std::string record_path(const std::string& control, const std::string& job) {
    return control + "." + job + "-findings";
}

}  // namespace

Status record_findings(const std::string& control, const std::string& job, Findings findings,
                       std::string context) {
    const responses::FindingRecord record{seconds_since_boot(), std::move(context),
                                          std::move(findings)};
    const std::string text =
        responses::encode(record).dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
    return write_file_atomically(record_path(control, job), text, 0600, Flush::No);
}

responses::FindingRecord read_record(const std::string& control, const std::string& job) {
    const auto text = read_small_file(record_path(control, job), kHostRecordBytesMax);
    if (!text) return {};
    return responses::decode<responses::FindingRecord>(
        nlohmann::json::parse(*text, nullptr, false));
}

std::int64_t seconds_since_boot() {
    return std::chrono::steady_clock::now().time_since_epoch() / std::chrono::seconds(1);
}

}  // namespace cfsgate::health
