// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/formats/program_messages.h"

#include <sstream>

#include "store/pve/text.h"

namespace cfsgate::clients {
namespace {

/// Errors from before logging starts have no prefix. Later lines look like
/// "Dec 23 12:35:46.177 error   [MAIN  ] TEXT", with or without the timestamp.
std::string error_in_corosync_line(std::string_view line) {
    constexpr std::string_view kParser = "parser error: ";
    if (line.starts_with(kParser)) {  // followed by "FILE:LINE: TEXT"
        const std::size_t colon = line.find(':', kParser.size());
        if (colon == std::string_view::npos) return std::string(line);
        return "line " + std::string(line.substr(colon + 1));
    }
    const std::size_t open = line.find(" [");
    const std::size_t close = line.find("] ", open);
    if (close == std::string_view::npos) return std::string(line);
    const std::string_view prefix = line.substr(0, open);
    const std::string_view text = line.substr(close + 2);
    const bool is_error = prefix.find("error") != std::string_view::npos ||
                          prefix.find("crit") != std::string_view::npos;
    if (!is_error || text.starts_with("Corosync Cluster Engine exiting")) return "";
    return std::string(text);
}

}  // namespace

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

std::string corosync_error_in(std::string_view output) {
    for (const std::string_view line : pve::split_fields(output, '\n')) {
        if (std::string error = error_in_corosync_line(line); !error.empty()) return error;
    }
    return "corosync printed no reason; see 'journalctl -t corosync'";
}

}  // namespace cfsgate::clients
