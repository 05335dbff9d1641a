// SPDX-License-Identifier: Apache-2.0
// The parts of the status response that describe history and a pending trial.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "store/base/fields.h"

namespace cfsgate::responses {

struct History {
    std::optional<std::int64_t> oldest;  ///< the time of the oldest retained state
    std::uint64_t configured_seconds = 0;
    /// Changes that are younger than the configured age have been deleted.
    bool is_short = false;
    std::uint64_t condensed_bytes = 0;
    std::optional<std::string> failure;  ///< set while the journal cannot be condensed

    std::uint64_t configured_days() const { return configured_seconds / (24ULL * 3600); }

    CFSGATE_FIELDS(oldest, configured_seconds, as(is_short, "short"), condensed_bytes, failure);
};

struct Trial {
    std::vector<std::string> paths;
    std::string snapshot;
    std::uint64_t seconds_left = 0;
    std::optional<std::string> failure = {};        ///< why the rollback is overdue
    std::string node = {};                          ///< that started it
    std::optional<std::uint64_t> rolled_back = {};  ///< the time of that
    std::vector<std::string> notes = {};  ///< for display: what the rollback left alone or caused

    CFSGATE_FIELDS(paths, snapshot, seconds_left, failure, node, rolled_back, notes);
};

}  // namespace cfsgate::responses
