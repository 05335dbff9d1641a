// SPDX-License-Identifier: Apache-2.0
// Quotes the messages of another program, usually cfsgate on another node.
#pragma once

#include <string>

namespace cfsgate::clients {

/// A program's output as one line without a final period, for use inside another message.
std::string as_one_line(const std::string& text);

}  // namespace cfsgate::clients
