// SPDX-License-Identifier: Apache-2.0
// Sizes that depend on the file system of the state directory.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace cfsgate::store {

inline constexpr std::uint64_t kScaledSegmentBytesMin = 256U << 10;

struct DiskSpace {
    std::uint64_t capacity = 0;   ///< bytes
    std::uint64_t available = 0;  ///< bytes
    std::uint64_t free = 0;       ///< bytes, including those reserved for root
};

/// Nothing if the file system cannot be queried or reports no size, as ramfs does.
std::optional<DiskSpace> disk_space(const std::string& directory);

/// The size for a new journal segment: a power of two near 1/16 of the free space, at least
/// kScaledSegmentBytesMin, and never more than `bytes_max`.
std::uint64_t scaled_segment_bytes(const std::string& directory, std::uint64_t bytes_max);

}  // namespace cfsgate::store
