// SPDX-License-Identifier: Apache-2.0
// Reads a token that was copied from another host, possibly with blanks and line breaks.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "store/base/result.h"

namespace cfsgate::clients {

/// Returns true for a complete, valid token.
using TokenCheck = std::function<bool(std::string_view)>;

/// Returns `text` without any whitespace if that is a token. Otherwise returns its first non-blank
/// line, trimmed, which can be a host name.
std::string clean_token(std::string_view text, const TokenCheck& is_token);

/// Applies clean_token() to `operand`, or to standard input if it is "-". Reading stops at the end of
/// the line that completes the token. On a terminal, prompts for `name` and also stops at Enter.
/// Errors: Invalid if the input is empty; FileTooBig; Interrupted; system errors.
Result<std::string> read_token(const std::string& operand, const std::string& name,
                               const TokenCheck& is_token);

}  // namespace cfsgate::clients
