// SPDX-License-Identifier: Apache-2.0
// Reads a file that may not exist.
#pragma once

#include <optional>
#include <string>

#include "store/tree/read_view.h"

namespace cfsgate::store {

using FileText = std::optional<std::string>;

/// None if `path` is missing or a directory.
Result<FileText> file_text(const ReadView& view, const std::string& path);

}  // namespace cfsgate::store
