// SPDX-License-Identifier: Apache-2.0
#include "store/pve/guest_progress.h"

#include "store/pve/text.h"

namespace cfsgate::pve {
namespace {

constexpr std::string_view kGuestLockKey = "lock:";

std::string_view guest_lock_line(std::string_view text) {
    while (!text.empty() && !text.starts_with('[')) {
        const std::size_t end = text.find('\n');
        const std::string_view line =
            end == std::string_view::npos ? text : text.substr(0, end + 1);
        if (line.starts_with(kGuestLockKey)) return line;
        text.remove_prefix(line.size());
    }
    return {};
}

}  // namespace

std::string_view guest_lock(std::string_view text) {
    const std::string_view line = guest_lock_line(text);
    return line.empty() ? line : trim(line.substr(kGuestLockKey.size()));
}

std::string without_guest_lock(std::string_view text) {
    TextEditor editor(text);
    if (const std::string_view line = guest_lock_line(text); !line.empty()) editor.erase(line);
    return editor.result();
}

bool is_complete_under(std::string_view lock) {
    return lock == "backup" || lock == kMigrateLock || lock == "disk" || lock == "mounted" ||
           lock == "fstrim";
}

bool is_handed_over(std::string_view lock) {
    return lock == "create" || lock == "disk" || lock == kMigrateLock;
}

GuestLines split_pending(std::string_view text) {
    GuestLines lines;
    bool is_pending = false;
    for (const std::string_view untrimmed : split_lines(text)) {
        const std::string_view line = trim(untrimmed);
        if (line.starts_with('[')) is_pending = line == "[PENDING]";
        if (line.empty() || (is_pending && line.starts_with('['))) continue;
        (is_pending ? lines.pending : lines.others).push_back(line);
    }
    return lines;
}

}  // namespace cfsgate::pve
