// SPDX-License-Identifier: Apache-2.0
#include "store/history/undo_command.h"

#include "store/base/shell_operand.h"

namespace cfsgate::store {

std::string undo_command(const std::string& path, const std::string& snapshot) {
    if (path.empty()) return "cfsgate restore --all --version " + snapshot;
    return "cfsgate restore " + shell_operand(path + "@" + snapshot);
}

}  // namespace cfsgate::store
