// SPDX-License-Identifier: Apache-2.0
// `audit-position` in the state directory: where the next daemon continues the audit log.
#pragma once

#include <cstdint>
#include <string>

#include "store/base/result.h"
#include "store/history/saves/edit_follower.h"

namespace cfsgate::gateway::daemon {

struct AuditPosition {
    std::uint64_t store_id = 0;
    store::FollowPosition due;

    friend bool operator==(const AuditPosition&, const AuditPosition&) = default;
};

/// Errors: NotFound; Corrupt, also for a later format.
Result<AuditPosition> read_audit_position(const std::string& directory);
/// Atomic and durable.
Status write_audit_position(const std::string& directory, const AuditPosition& position);
Status remove_audit_position(const std::string& directory);

}  // namespace cfsgate::gateway::daemon
