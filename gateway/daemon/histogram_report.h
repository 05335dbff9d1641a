// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "gateway/api/responses.h"
#include "store/base/histogram.h"

namespace cfsgate::gateway::daemon {

inline responses::Histogram histogram_part(const Durations& durations) {
    return {.counts = {durations.counts.begin(), durations.counts.end()},
            .seconds = durations.seconds};
}

}  // namespace cfsgate::gateway::daemon
