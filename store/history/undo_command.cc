// SPDX-License-Identifier: Apache-2.0
#include "store/history/undo_command.h"

#include "store/base/quoting.h"

namespace cfsgate::store {

std::string undo_command(const std::string& path, const std::string& snapshot) {
    if (path.empty()) return "cfsgate restore --all --version " + snapshot;
    const char* const end_of_options = path.starts_with('-') ? "-- " : "";
    return std::string("cfsgate restore ") + end_of_options + shell_quote(path + "@" + snapshot);
}

}  // namespace cfsgate::store
