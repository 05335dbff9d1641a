// SPDX-License-Identifier: Apache-2.0
#include "store/history/age_limit.h"

#include <algorithm>

namespace cfsgate::store {

std::int64_t AgeLimit::advance(std::int64_t wanted, std::int64_t oldest_end, std::uint64_t uptime) {
    constexpr std::int64_t kDay = 24LL * 3600;
    const auto elapsed = static_cast<std::int64_t>(uptime - uptime_.value_or(uptime));
    const std::int64_t allowed = cutoff_ + elapsed + std::min(elapsed, kDay);
    cutoff_ = std::min(wanted, std::max(allowed, oldest_end - kDay));
    uptime_ = uptime;
    return cutoff_;
}

}  // namespace cfsgate::store
