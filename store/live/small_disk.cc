// SPDX-License-Identifier: Apache-2.0
#include "store/live/small_disk.h"

#include <algorithm>
#include <bit>
#include <cstdint>
#include <string>

#include "store/files/disk_space.h"
#include "store/files/file_io.h"
#include "store/files/segment.h"

namespace cfsgate::store {
namespace {

constexpr std::uint64_t kSmallDiskBytes = 512ULL << 20;

/// Such a segment was written by an older binary or on a larger disk. A directory that cannot be
/// listed fails the start later.
bool has_unscaled_segment(const std::string& directory) {
    const auto numbers = segment_numbers(directory);
    return numbers && std::ranges::any_of(*numbers, [&](std::uint64_t number) {
               return file_bytes(segment_path(directory, number)) >= StoreOptions().segment_bytes;
           });
}

}  // namespace

void fit_history_to_disk(StoreOptions& options, const Logger& log) {
    const auto space = disk_space(options.directory);
    if (!space || space->capacity >= kSmallDiskBytes) return;
    const std::uint64_t step =
        std::max(std::bit_floor(space->capacity / 16), kScaledSegmentBytesMin);
    options.segment_bytes = std::min(options.segment_bytes, step / 2);
    options.snapshot_after_bytes = std::min(options.snapshot_after_bytes, step);
    options.is_disk_small = true;

    const std::uint64_t fitting = space->capacity / 4;
    if (options.journal_keep_bytes <= fitting) return;
    if (options.journal_keep_bytes_configured || has_unscaled_segment(options.directory)) {
        log->warn("history may fill the file system of {}: set history-mib to {} or less",
                  options.directory, std::max<std::uint64_t>(fitting >> 20, 1));
        return;
    }
    options.journal_keep_bytes = fitting;
    log->info("history limited to {} KiB: the file system of {} has only {} KiB", fitting >> 10,
              options.directory, space->capacity >> 10);
}

}  // namespace cfsgate::store
