// SPDX-License-Identifier: Apache-2.0
// The termination signals of a process that changes the cluster: SIGINT, SIGHUP and SIGTERM.
#pragma once

namespace cfsgate::clients::interruption {

/// From now on, these signals only set is_requested().
void defer();
/// While this is false, is_requested() is false. A signal is not forgotten.
void allow(bool is_allowed);
bool is_requested();

}  // namespace cfsgate::clients::interruption
