// SPDX-License-Identifier: Apache-2.0
// Lists a directory. The daemon's threads use this instead of std::filesystem::directory_iterator,
// because libstdc++'s increment allocates in a noexcept function and aborts if that fails.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "store/base/result.h"

namespace cfsgate {

/// The names that start with `prefix`, sorted, without "." and "..".
Result<std::vector<std::string>> list_files(const std::string& directory, std::string_view prefix);

}  // namespace cfsgate
