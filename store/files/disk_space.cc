// SPDX-License-Identifier: Apache-2.0
#include "store/files/disk_space.h"

#include <algorithm>
#include <bit>
#include <filesystem>
#include <system_error>

namespace cfsgate::store {

std::optional<DiskSpace> disk_space(const std::string& directory) {
    std::error_code error;
    const auto space = std::filesystem::space(directory, error);
    if (error || space.capacity == 0) return {};
    return DiskSpace{.capacity = space.capacity, .available = space.available, .free = space.free};
}

std::uint64_t scaled_segment_bytes(const std::string& directory, std::uint64_t bytes_max) {
    const auto space = disk_space(directory);
    if (!space) return bytes_max;
    const std::uint64_t share = std::bit_floor(space->available / 16);
    return std::min(bytes_max, std::max(share, kScaledSegmentBytesMin));
}

}  // namespace cfsgate::store
