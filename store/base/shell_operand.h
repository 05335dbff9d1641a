// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "store/base/quoting.h"

namespace cfsgate {

/// Quotes the last argument of an advised command, after "--" if it would be taken for an option.
inline std::string shell_operand(const std::string& word) {
    return (word.starts_with('-') ? "-- " : "") + shell_quote(word);
}

}  // namespace cfsgate
