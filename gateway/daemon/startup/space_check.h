// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "store/base/result.h"

namespace cfsgate::gateway::daemon {

/// Whether a start could write what it needs to the state directory. The estimate errs on the high
/// side. Writes nothing. Errors: NoSpace, with the amounts; ReadOnly and other system errors.
Status check_start_space(const std::string& directory, bool imports_config_db);

}  // namespace cfsgate::gateway::daemon
