// SPDX-License-Identifier: Apache-2.0
// The part of the status response that describes the audit log.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "store/base/fields.h"

namespace cfsgate::responses {

/// The counts begin at the daemon's start.
struct AuditLog {
    std::uint64_t entries = 0;  ///< that were sent to the systemd journal
    /// Changes that left the history before they were logged. A loss of unknown size counts as one.
    std::uint64_t dropped = 0;
    std::optional<std::string> failure;  ///< why entries are waiting
    /// Of the last edit that was sent, so that `doctor` can read it back.
    std::optional<std::uint64_t> last_version;
    std::optional<std::int64_t> last_time;

    CFSGATE_FIELDS(entries, dropped, failure, if_set(last_version), if_set(last_time));
};

}  // namespace cfsgate::responses
