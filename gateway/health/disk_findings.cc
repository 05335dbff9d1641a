// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <cstdint>

#include "gateway/health/areas.h"

namespace cfsgate::health {
namespace {

constexpr std::uint64_t kMebibyte = 1ULL << 20;
constexpr std::uint64_t kFreeWarning = 256 * kMebibyte;
constexpr std::uint64_t kFreeProblem = 32 * kMebibyte;

}  // namespace

std::optional<Finding> judge_free_space(const std::string& directory, std::uint64_t free_bytes,
                                        std::uint64_t capacity_bytes) {
    // The store scales its files down on a small disk, which can never have that much free space.
    if (free_bytes >= std::min(kFreeWarning, capacity_bytes / 4)) return {};
    Finding finding = warning(
        "disk-low", "Only " + std::to_string(free_bytes / kMebibyte) + " MiB free in " + directory,
        "Free up space before writes start to fail");
    if (free_bytes < std::min(kFreeProblem, capacity_bytes / 16))
        finding.severity = responses::Severity::Problem;
    return finding;
}

void check_disk(const responses::Store& store, Report& report) {
    if (!store.free_bytes || !store.capacity_bytes) return;
    if (const auto finding =
            judge_free_space(store.directory, *store.free_bytes, *store.capacity_bytes))
        report.add("disk", *finding);
}

}  // namespace cfsgate::health
