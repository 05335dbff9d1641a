// SPDX-License-Identifier: Apache-2.0
// Counts how long things take, in the form that Prometheus wants.
#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "store/base/fields.h"

namespace cfsgate {

/// Upper bounds in seconds, from a change in memory to a disk that hangs.
inline constexpr std::array kDurationBounds{0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005,
                                            0.01,   0.025,   0.05,   0.1,   0.25,   0.5,
                                            1.0,    2.5,     5.0,    10.0,  30.0};

/// The content of a histogram at one moment.
struct Durations {
    /// For each bound what took so long or shorter, and longer than the bound before; the last one is for
    /// everything longer.
    std::vector<std::uint64_t> counts;
    double seconds = 0;  ///< of all together

    CFSGATE_FIELDS(counts, seconds);
};

/// Threads: any. Readers may see a duration's count before its time.
class Histogram {
public:
    void add(std::chrono::steady_clock::duration time) {
        const double seconds = std::chrono::duration<double>(time).count();
        const auto* const bound =
            std::lower_bound(kDurationBounds.begin(), kDurationBounds.end(), seconds);
        const auto place = static_cast<std::size_t>(bound - kDurationBounds.begin());
        counts_[place].fetch_add(1, std::memory_order_relaxed);
        const auto nanoseconds = std::chrono::duration_cast<std::chrono::nanoseconds>(time).count();
        nanoseconds_.fetch_add(static_cast<std::uint64_t>(std::max<std::int64_t>(nanoseconds, 0)),
                               std::memory_order_relaxed);
    }

    Durations read() const {
        Durations durations;
        durations.counts.assign(counts_.begin(), counts_.end());
        durations.seconds = static_cast<double>(nanoseconds_.load(std::memory_order_relaxed)) / 1e9;
        return durations;
    }

private:
    std::array<std::atomic<std::uint64_t>, kDurationBounds.size() + 1> counts_{};
    std::atomic<std::uint64_t> nanoseconds_{0};
};

}  // namespace cfsgate
