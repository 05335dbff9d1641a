// SPDX-License-Identifier: Apache-2.0
// Remembers which lasting conditions have had their notice, so that finding one again does not
// bring an acknowledged notice back. Each is an empty file `reported.ID` in the state directory.
// Mark a condition after its notice is posted: a crash then repeats the notice instead of losing
// it.
#pragma once

#include <string>

#include "store/base/files.h"
#include "store/files/file_io.h"

namespace cfsgate::store {

inline constexpr const char* kReportedPrefix = "reported.";

inline bool was_reported(const std::string& directory, const std::string& id) {
    return exists(directory + "/" + kReportedPrefix + id);
}

inline Status mark_reported(const std::string& directory, const std::string& id) {
    return replace_file(directory, kReportedPrefix + id, "");
}

inline Status forget_reported(const std::string& directory, const std::string& id) {
    return remove_file(directory + "/" + kReportedPrefix + id);
}

}  // namespace cfsgate::store
