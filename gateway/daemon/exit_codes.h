// SPDX-License-Identifier: Apache-2.0
// The exit codes of cfsgated. The first two are those of pmxcfs.
#pragma once

namespace cfsgate::gateway::daemon {

inline constexpr int kExitUsage = 1;          ///< an option or a configuration key is invalid
inline constexpr int kExitStartFailed = 255;  ///< unexpected arguments, or the start failed
inline constexpr int kExitForced = 3;         ///< the start or the shutdown timed out

}  // namespace cfsgate::gateway::daemon
