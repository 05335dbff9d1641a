// SPDX-License-Identifier: Apache-2.0
// The result of the last SSH check. `doctor` writes it next to the control socket, so that `status`
// can report a failure without waiting for SSH.
#pragma once

#include <string>
#include <vector>

#include "gateway/health/findings.h"
#include "store/base/result.h"

namespace cfsgate::clients {

struct SshFailure {
    std::string node;
    health::Finding finding;
};

/// Replaces the record. `control` is the path of the control socket.
Status record_ssh_failures(const std::string& control, const responses::Status& status,
                           const std::vector<SshFailure>& failures);

/// The recorded failures for members that are online. Empty if there is no readable record, if it
/// is more than a day old, or if corosync.conf has changed since.
health::Findings recorded_ssh_failures(const std::string& control, const responses::Status& status);

}  // namespace cfsgate::clients
