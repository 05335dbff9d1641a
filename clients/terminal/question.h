// SPDX-License-Identifier: Apache-2.0
// Questions to whoever runs the command.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "store/base/result.h"

namespace cfsgate::clients {

/// Whether there is somebody to ask.
bool can_ask();
/// Only the whole word "yes" is one.
bool is_confirmed(const std::string& question);
/// The answer is not shown while it is typed. Without a terminal it is the next line of the input, for scripts.
/// Errors: Invalid, where there is none.
Result<std::string> ask_secret(const std::string& question);

// --- A token that was copied from another host, possibly with blanks and line breaks ---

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
