// SPDX-License-Identifier: Apache-2.0
// The check of `cfsgate doctor` that journald stores the audit log. It accepts every entry, and tells no
// sender that it has discarded one.
#pragma once

#include "gateway/health/findings.h"

namespace cfsgate::clients {

/// Looks for the entry that the daemon has sent last.
health::Finding read_back_audit_log(const responses::AuditLog& audit);

}  // namespace cfsgate::clients
