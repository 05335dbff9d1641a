// SPDX-License-Identifier: Apache-2.0
#include "store/pve/datacenter.h"

#include "store/base/config_file.h"
#include "store/base/numbers.h"
#include "store/pve/property_string.h"
#include "store/pve/text.h"

namespace cfsgate::pve {

std::string datacenter_setting(std::string_view text, std::string_view key, std::string_view name) {
    const std::string prefix = std::string(key) + ":";
    std::string_view last;
    for (const std::string_view line : split_lines(text)) {
        if (trim(line).starts_with(prefix)) last = trim(line).substr(prefix.size());
    }
    const bool has_type = key == "migration" || key == "replication";
    const auto properties = parse_property_string(last, has_type ? "type" : "");
    return properties ? std::string(properties->value(name)) : "";
}

VmidRange vmid_range(std::string_view text) {
    VmidRange range;
    range.lower = parse_number(datacenter_setting(text, "next-id", "lower")).value_or(range.lower);
    range.upper = parse_number(datacenter_setting(text, "next-id", "upper")).value_or(range.upper);
    range.is_unique = parse_boolean(datacenter_setting(text, "next-id", "unique")).value_or(false);
    return range;
}

std::optional<std::uint64_t> next_free_vmid(const std::set<std::uint64_t>& taken, VmidRange range,
                                            const UsedGuestIds& used) {
    for (std::uint64_t vmid = range.lower; vmid < range.upper; ++vmid) {
        if (!taken.contains(vmid) && !(range.is_unique && used.contains(vmid))) return vmid;
    }
    return {};
}

}  // namespace cfsgate::pve
