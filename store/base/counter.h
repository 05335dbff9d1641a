// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <cstdint>

namespace cfsgate {

/// An atomic count that can be copied, so that a component can count directly in its part of the
/// status response. Threads: any.
struct Counter : std::atomic<std::uint64_t> {
    Counter() = default;
    explicit Counter(std::uint64_t count) : atomic(count) {}
    Counter(const Counter& other) : atomic(other.value()) {}
    Counter& operator=(const Counter& other) {
        store(other.value());
        return *this;
    }

    std::uint64_t value() const { return load(); }
};

}  // namespace cfsgate
