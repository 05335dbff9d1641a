// SPDX-License-Identifier: Apache-2.0
// Reads the messages of `corosync -t`.
#pragma once

#include <string>
#include <string_view>

namespace cfsgate::clients {

/// Why corosync rejected a configuration, from its standard error. One line, without timestamps or
/// the name of the tested file. Never empty.
std::string corosync_error_in(std::string_view output);

}  // namespace cfsgate::clients
