// SPDX-License-Identifier: Apache-2.0
// Calls of the original's tool `pvecm`, for scripts that go on using them. No I/O.
#pragma once

#include <string>
#include <vector>

#include "store/base/result.h"

namespace cfsgate::clients {

/// The words of `cfsgate` that do the same. Options may have one dash, as in releases before 6. Errors: Invalid,
/// where there is nothing of the kind any more; the text says what there is instead.
Result<std::vector<std::string>> from_pvecm(std::vector<std::string> words);

}  // namespace cfsgate::clients
