// SPDX-License-Identifier: Apache-2.0
// The entries of the audit log. docs/history.md lists their fields.
#pragma once

#include <string>
#include <vector>

#include "store/history/saves/edits.h"

namespace cfsgate::gateway::daemon {

/// A datagram of journald's native protocol: one line "NAME=value" for each field. Values are printable,
/// and never the content of a file.
using AuditEntry = std::string;

/// One entry, or several numbered parts if the edit has more files than journald accepts in one.
std::vector<AuditEntry> audit_entries(const store::Edit& edit, const std::string& node);

/// Marks a place at which edits may be missing.
AuditEntry audit_gap_entry(const std::string& reason);

}  // namespace cfsgate::gateway::daemon
