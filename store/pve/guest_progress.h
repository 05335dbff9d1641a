// SPDX-License-Identifier: Apache-2.0
// What a guest's configuration says about an operation in progress: its lock and pending changes.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace cfsgate::pve {

/// The value of `lock:` in the current configuration; empty if it has none.
std::string_view guest_lock(std::string_view text);
std::string without_guest_lock(std::string_view text);

/// Whether the rest of the configuration is complete and valid while a guest has this lock.
bool is_complete_under(std::string_view lock);
/// Whether one process sets this lock, and another one finishes the operation.
bool is_handed_over(std::string_view lock);
/// The lock of a hibernated guest, which no operation holds.
inline constexpr std::string_view kSuspendedLock = "suspended";
inline constexpr std::string_view kMigrateLock = "migrate";
inline constexpr std::string_view kDestroyedLock = "destroyed";

/// The lines of a configuration that are not empty, without their newlines. Only a VM collects its
/// pending changes in several saves, so those of a container count as other lines.
struct GuestLines {
    std::vector<std::string_view> pending;
    std::vector<std::string_view> others;
};
GuestLines split_pending(std::string_view text);

}  // namespace cfsgate::pve
