// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/formats/datacenter.h"

#include <algorithm>

namespace cfsgate::clients {
namespace {

/// The part before `end`, taken off the text.
std::string_view take_part(std::string_view& text, char end) {
    const std::string_view part = text.substr(0, text.find(end));
    text.remove_prefix(std::min(part.size() + 1, text.size()));
    return part;
}

}  // namespace

std::string datacenter_value(std::string_view text, std::string_view key, std::string_view name) {
    std::string value;
    while (!text.empty()) {
        std::string_view line = take_part(text, '\n');
        if (take_part(line, ':') != key) continue;
        while (!line.empty()) {
            std::string_view item = take_part(line, ',');
            item.remove_prefix(std::min(item.find_first_not_of(' '), item.size()));
            if (take_part(item, '=') == name)
                value = item.substr(0, item.find_last_not_of(" \t\r") + 1);
        }
    }
    return value;
}

}  // namespace cfsgate::clients
