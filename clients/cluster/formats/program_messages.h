// SPDX-License-Identifier: Apache-2.0
// Quotes the messages of another program: corosync, or cfsgate on another node.
#pragma once

#include <string>
#include <string_view>

namespace cfsgate::clients {

/// A program's output as one line without a final period, for use inside another message.
std::string as_one_line(const std::string& text);

/// Why corosync rejected a configuration, from its standard error. One line, without timestamps or
/// the name of the tested file. Never empty.
std::string corosync_error_in(std::string_view output);

}  // namespace cfsgate::clients
