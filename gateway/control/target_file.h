// SPDX-License-Identifier: Apache-2.0
// Writes a file at a path that a control request names (`backup`, `export`).
//
// The target can be on a file system that hangs. That must not pin a read transaction or delay the
// daemon's shutdown, so the data is copied first and written by a thread that can be abandoned.
#pragma once

#include <functional>
#include <stop_token>
#include <string>
#include <vector>

#include "gateway/control/command.h"

namespace cfsgate::gateway::daemon {

/// Writes the file. It can outlive the request and the store, so it owns all that it uses.
using TargetWriter = std::function<Status()>;

/// Calls `prepare` on this thread, then runs its result on another and waits for it. `paths` are
/// the files that the writer creates.
///
/// Errors: Invalid for a path that is relative, inside the daemon's mount, or a file of its store;
/// Busy if too many writes are in progress; Interrupted if `stop` is requested before the writer
/// finishes; those of `prepare` and of the writer.
Status write_target_file(ControlContext& context, const std::vector<std::string>& paths,
                         const std::function<Result<TargetWriter>()>& prepare,
                         const std::stop_token& stop);

}  // namespace cfsgate::gateway::daemon
