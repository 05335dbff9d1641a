// SPDX-License-Identifier: Apache-2.0
#include "store/files/layout.h"

#include <sys/stat.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdio>

#include "store/files/file_io.h"

namespace cfsgate::store {
namespace {

template <std::size_t N>
bool starts_with_any(std::string_view name, const std::array<std::string_view, N>& prefixes) {
    return std::any_of(prefixes.begin(), prefixes.end(),
                       [&](std::string_view prefix) { return name.starts_with(prefix); });
}

bool holds_something(std::string_view name) {
    constexpr std::array<std::string_view, 4> kPrefixes{"journal.", "snapshot.", "lost.", "named."};
    return name == "state" || name == "purged" || name == kTreeFileName ||
           starts_with_any(name, kPrefixes);
}

}  // namespace

bool is_store_file(std::string_view name) {
    constexpr std::array<std::string_view, 3> kPrefixes{"tree.mdb", "spare.journal",
                                                        "new.snapshot."};
    return holds_something(name) || starts_with_any(name, kPrefixes);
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
        struct stat info {};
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
