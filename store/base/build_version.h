// SPDX-License-Identifier: Apache-2.0
// cmake/build_version.cmake generates the definition, so a new commit recompiles only that source.
#pragma once

#include <string>

namespace cfsgate {

/// The release and the build, such as "0.2.0+20261226214500.g1a2b3c4". It contains no spaces.
std::string build_version();

}  // namespace cfsgate
