// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "clients/cli/arguments.h"

namespace cfsgate::clients {

/// `cfsgate doctor --fix`. Returns the exit code.
int mend_configuration(const Arguments& arguments);

}  // namespace cfsgate::clients
