// SPDX-License-Identifier: Apache-2.0
#include "store/pve/used_guest_ids.h"

#include <algorithm>
#include <iterator>

#include "store/base/numbers.h"
#include "store/pve/text.h"

namespace cfsgate::pve {

UsedGuestIds::UsedGuestIds(std::string_view text) {
    for (const std::string_view line : split_lines(text)) {
        const auto ends = split_fields(line, '-');
        const auto first = parse_number<std::uint32_t>(trim(ends.front()));
        const auto last = parse_number<std::uint32_t>(trim(ends.back()));
        if (ends.size() <= 2 && first && last && *first <= *last) add(*first, *last);
    }
}

void UsedGuestIds::add(std::uint64_t first, std::uint64_t last) {
    auto next = ranges_.upper_bound(last + 1);
    while (next != ranges_.begin() && std::prev(next)->second + 1 >= first) {
        const auto touched = std::prev(next);
        first = std::min(first, touched->first);
        last = std::max(last, touched->second);
        ranges_.erase(touched);
    }
    ranges_.emplace(first, last);
}

void UsedGuestIds::add(const UsedGuestIds& other) {
    for (const auto& [first, last] : other.ranges_) add(first, last);
}

bool UsedGuestIds::contains(std::uint64_t vmid) const {
    const auto next = ranges_.upper_bound(vmid);
    return next != ranges_.begin() && std::prev(next)->second >= vmid;
}

std::string UsedGuestIds::text() const {
    std::string text;
    for (const auto& [first, last] : ranges_) {
        text += std::to_string(first) + (last == first ? "" : "-" + std::to_string(last)) + "\n";
    }
    return text;
}

}  // namespace cfsgate::pve
