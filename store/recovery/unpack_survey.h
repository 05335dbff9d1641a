// SPDX-License-Identifier: Apache-2.0
// Collects the evidence that an archive was unpacked over a state directory. Only reads.
#pragma once

#include <string>

#include "store/base/result.h"
#include "store/recovery/leftover_plan.h"

namespace cfsgate::store {

/// If the manifest in `state` accounts for every file, no other file is opened. There is no evidence
/// without a valid `state`. Safe while a daemon runs.
Result<UnpackEvidence> survey_unpack(const std::string& directory);

}  // namespace cfsgate::store
