// SPDX-License-Identifier: Apache-2.0
// Asks the installed daemon, and on a member also corosync, whether they would start again.
//
// The check asks systemd for the `ExecStart=` of the daemon's unit, and runs it with
// `--check-start`. On a member that is in sync, it does the same for corosync with `-t`. A masked
// or invalid unit and a missing program also fail the check. So does a `corosync.conf` that
// `cfsgate cluster edit` knows to prevent a start, and, on a member or a host with guests, another
// name in `/etc/hostname`.
//
// A missing authkey is reported, although corosync still starts if it can fetch the key from a
// member with quorum.
//
// A mount point, `/dev/fuse` or an address in `nfs-listen` or `9p-listen` that cannot be used now
// is also `start-fails`. `--check-start` prints it after `unusable:` but exits with 0, so that it
// does not block an upgrade. The check cannot tell whether a port or the IPC name is free, because
// the running daemon may have it.
#pragma once

#include <cstdint>
#include <string>

#include "gateway/health/findings.h"

namespace cfsgate::clients {

/// A check that has passed is repeated for a Poller, such as a script or the console, after some seconds,
/// or minutes if a systemd timer runs it. Only Doctor begins to check a daemon that is not a service.
enum class Inquirer : std::uint8_t { Doctor, Person, Poller };

/// A check that has failed or has no result is a finding, and is always repeated.
///
/// Requires is_on_host_of(). Returns the findings, or a line that says that it has passed. Returns
/// nothing if it is not due, and for a further instance that was started by hand.
health::Findings check_next_start(const std::string& control, const responses::Status& status,
                                  Inquirer inquirer);

}  // namespace cfsgate::clients
