// SPDX-License-Identifier: Apache-2.0
// How the last update and the last push of each Git export ended, for `status` and `history purge`. Each
// is a record of findings (gateway/health/host_record.h), whose context is the export's directory.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "gateway/api/responses_health.h"
#include "store/base/result.h"

namespace cfsgate::clients::git {

enum class Run : std::uint8_t { Update, Push };

/// Call it with the repository locked. `problem` is empty after a success.
Status record_outcome(const std::string& control, const std::string& directory, Run run,
                      const std::string& problem);

/// Those of the exports that still exist, and the unreadable ones.
std::vector<responses::FindingRecord> read_outcomes(const std::string& control);

}  // namespace cfsgate::clients::git
