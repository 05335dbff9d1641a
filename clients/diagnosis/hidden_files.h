// SPDX-License-Identifier: Apache-2.0
// The check of `cfsgate doctor` for files that were written to a mount point while it was unmounted.
#pragma once

#include <string>

#include "gateway/health/findings.h"

namespace cfsgate::clients {

/// Inspects the directory under `mount_point` and under each NFS or 9P mount of an export.
/// `p9_socket` is empty if the daemon has none. Accesses no mount, so a hung one does not block it.
/// Returns one finding for each directory that has entries or cannot be inspected.
health::Findings check_hidden_files(const std::string& mount_point, const std::string& p9_socket);

}  // namespace cfsgate::clients
