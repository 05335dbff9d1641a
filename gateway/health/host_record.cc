// SPDX-License-Identifier: Apache-2.0
#include "gateway/health/host_record.h"

#include <cstddef>

#include "store/base/files.h"
#include "store/base/json.h"

namespace cfsgate::health {
namespace {

constexpr std::size_t kHostRecordBytesMax = 1UL << 20;

std::string host_record_path(const std::string& control) { return control + ".host-findings"; }

std::string host_record_text(const Findings& findings) {
    return responses::encode(responses::NodeHealth{{}, findings})
        .dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

}  // namespace

Status record_host_findings(const std::string& control, const Findings& findings) {
    const std::string text = host_record_text(findings);
    if (text == host_record_text(recorded_host_findings(control))) return {};
    return write_file_atomically(host_record_path(control), text, 0600, Flush::No);
}

Findings recorded_host_findings(const std::string& control) {
    const auto text = read_small_file(host_record_path(control), kHostRecordBytesMax);
    if (!text) return {};
    return responses::decode<responses::NodeHealth>(nlohmann::json::parse(*text, nullptr, false))
        .findings;
}

}  // namespace cfsgate::health
