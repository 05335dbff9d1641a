// SPDX-License-Identifier: Apache-2.0
#include "store/files/layout.h"

#include <sys/stat.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdio>

#include "store/base/list_files.h"
#include "store/base/text.h"
#include "store/files/authoritative_marker.h"
#include "store/files/file_io.h"
#include "store/files/segment.h"
#include "store/files/snapshot_list.h"

namespace cfsgate::store {
namespace {

constexpr std::size_t kSavesNameDigits = 20;

template <std::size_t N>
bool starts_with_any(std::string_view name, const std::array<std::string_view, N>& prefixes) {
    return std::any_of(prefixes.begin(), prefixes.end(),
                       [&](std::string_view prefix) { return name.starts_with(prefix); });
}

bool holds_something(std::string_view name) {
    constexpr std::array<std::string_view, 4> kPrefixes{"journal.", "snapshot.", "lost.", "named."};
    return name == "state" || name == kPurgedFileName || name == kTreeFileName ||
           is_saves_file_name(name) || starts_with_any(name, kPrefixes);
}

bool is_segment_or_snapshot(const std::string& name) {
    return parse_segment_name(name) || parse_snapshot_file_name(name);
}

/// A file that write_new_file() or a rebuild did not finish.
bool is_unfinished(const std::string& name) {
    constexpr std::string_view kPrefix = "new.";
    if (!name.starts_with(kPrefix)) return false;
    const std::string target = name.substr(kPrefix.size());
    return is_segment_or_snapshot(target) || is_saves_file_name(target) ||
           target == kTreeFileName || target == "tree.mdb-lock";
}

}  // namespace

std::string saves_file_name(Sequence start) {
    return kSavesPrefix + zero_padded(start.value(), kSavesNameDigits);
}

bool is_saves_file_name(std::string_view name) {
    if (!name.starts_with(kSavesPrefix)) return false;
    name.remove_prefix(std::string_view(kSavesPrefix).size());
    return name.size() == kSavesNameDigits && is_digits(name);
}

bool may_delete(Deleter who, const std::string& name) {
    const auto snapshot = parse_snapshot_file_name(name);
    const bool automatic = snapshot && snapshot->kind == SnapshotKind::Automatic;
    switch (who) {
        case Deleter::Retention:
            return automatic || parse_segment_name(name) || is_saves_file_name(name);
        case Deleter::Rotation:
            return snapshot && (snapshot->kind == SnapshotKind::Lost ||
                                snapshot->name.starts_with(kGuardNamePrefix));
        case Deleter::Administrator: return snapshot && !automatic;
        case Deleter::Startup: return is_unfinished(name);
    }
    return false;
}

Result<std::vector<std::string>> history_files(const std::string& directory) {
    std::vector<std::string> names = CFSGATE_TRY(list_files(directory, ""));
    std::erase_if(names, [](const std::string& name) {
        return name != kPurgedFileName && !is_segment_or_snapshot(name);
    });
    return names;
}

bool is_store_file(std::string_view name) {
    constexpr std::array<std::string_view, 3> kPrefixes{"tree.mdb", "spare.journal",
                                                        "new.snapshot."};
    return holds_something(name) || name == kTrialFileName || name == kAuthoritativeMarker ||
           starts_with_any(name, kPrefixes);
}

Result<std::vector<std::string>> store_files(const std::string& directory) {
    std::vector<std::string> names = CFSGATE_TRY(list_files(directory, ""));
    std::erase_if(names, [](const std::string& name) { return !is_store_file(name); });
    std::stable_partition(names.begin(), names.end(),
                          [](const std::string& name) { return name != "state"; });
    return names;
}

Result<bool> has_store(const std::string& directory) {
    const auto names = CFSGATE_TRY(list_files(directory, ""));
    return std::any_of(names.begin(), names.end(), holds_something);
}

std::string folder_time(std::time_t time) {
    std::tm local{};
    ::localtime_r(&time, &local);
    std::array<char, 32> text{};
    std::strftime(text.data(), text.size(), "%Y%m%d-%H%M%S", &local);
    return text.data();
}

Result<std::string> free_name(const std::string& directory, const std::string& name) {
    constexpr int kTriesMax = 1000;
    for (int i = 0; i < kTriesMax; ++i) {
        std::string free = i == 0 ? name : name + "." + std::to_string(i);
        struct stat info{};
        if (::lstat((directory + "/" + free).c_str(), &info) == 0) continue;
        if (errno == ENOENT) return free;
        return fail_posix(errno, directory + "/" + free);
    }
    return fail(Errno::Exists, directory + "/" + name + ": already exists");
}

Status set_aside(const std::string& directory, const std::string& name) {
    const std::string aside = CFSGATE_TRY(free_name(directory, kDamagedPrefix + name));
    const std::string path = directory + "/" + name;
    if (std::rename(path.c_str(), (directory + "/" + aside).c_str()) == 0) return {};
    return fail_posix(errno, path + ": cannot rename to " + aside);
}

}  // namespace cfsgate::store
