// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/formats/program_messages.h"

#include <sstream>
#include <string_view>

namespace cfsgate::clients {

std::string as_one_line(const std::string& text) {
    std::string result;
    std::istringstream lines(text);
    for (std::string line; std::getline(lines >> std::ws, line);) {
        line.erase(line.find_last_not_of(" \r\t") + 1);
        for (const std::string_view prefix : {"cfsgate: ", "problem: "}) {
            if (line.starts_with(prefix)) line.erase(0, prefix.size());
        }
        // It is true of that command only, not of the one that quotes it.
        if (line == "Nothing was changed.") continue;
        if (result.ends_with('.')) result.pop_back();
        result += (result.empty() ? "" : "; ") + line;
    }
    if (result.ends_with('.')) result.pop_back();
    return result;
}

}  // namespace cfsgate::clients
