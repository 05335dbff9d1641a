// SPDX-License-Identifier: Apache-2.0
#include "store/history/undo_command.h"

#include "store/base/quoting.h"

namespace cfsgate::store {

std::string shell_operand(const std::string& word) {
    return (word.starts_with('-') ? "-- " : "") + shell_quote(word);
}

std::string undo_command(const std::string& path, const std::string& snapshot) {
    if (path.empty()) return "cfsgate restore --all --version " + snapshot;
    return "cfsgate restore " + shell_operand(path + "@" + snapshot);
}

}  // namespace cfsgate::store
