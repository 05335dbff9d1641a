// SPDX-License-Identifier: Apache-2.0
// Questions to whoever runs the command.
#pragma once

#include <string>

#include "store/base/result.h"

namespace cfsgate::clients {

/// Whether there is somebody to ask.
bool can_ask();
/// Only the whole word "yes" is one.
bool is_confirmed(const std::string& question);
/// The answer is not shown while it is typed. Without a terminal it is the next line of the input, for scripts.
/// Errors: Invalid, where there is none.
Result<std::string> ask_secret(const std::string& question);

}  // namespace cfsgate::clients
