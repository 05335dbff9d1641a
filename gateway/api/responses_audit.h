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
    std::uint64_t entries = 0;  ///< that the systemd journal has accepted
    /// Changes that left the history before they were logged. A loss of unknown size counts as one.
    std::uint64_t dropped = 0;
    std::optional<std::string> failure;  ///< why entries are waiting

    CFSGATE_FIELDS(entries, dropped, failure);
};

}  // namespace cfsgate::responses
