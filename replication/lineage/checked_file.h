// SPDX-License-Identifier: Apache-2.0
// A small binary file: a title line that names its format, the body, and a CRC-32C of both.
#pragma once

#include <string>
#include <string_view>

#include "store/base/files.h"

namespace cfsgate::replication {

/// Atomic.
Status write_checked_file(const std::string& path, std::string_view title, std::string_view body,
                          Flush flush = Flush::Yes);
/// Returns the body. Errors: NotFound; Corrupt, also for another title; system errors.
Result<std::string> read_checked_file(const std::string& path, std::string_view title);
/// A missing file is no error.
Status remove_file(const std::string& directory, const std::string& name, Flush flush = Flush::Yes);

}  // namespace cfsgate::replication
