// SPDX-License-Identifier: Apache-2.0
// virtual-guest/used-guest-ids: every VMID that was ever used, as one number or range on each line.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

namespace cfsgate::pve {

class UsedGuestIds {
public:
    UsedGuestIds() = default;
    /// Lines that are neither a number nor a range are skipped.
    explicit UsedGuestIds(std::string_view text);

    void add(const UsedGuestIds& other);
    bool contains(std::uint64_t vmid) const;
    std::string text() const;

    friend bool operator==(const UsedGuestIds&, const UsedGuestIds&) = default;

private:
    void add(std::uint64_t first, std::uint64_t last);

    /// The last VMID of each range, by its first. No two ranges touch.
    std::map<std::uint64_t, std::uint64_t> ranges_;
};

}  // namespace cfsgate::pve
