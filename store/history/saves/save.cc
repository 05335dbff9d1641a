// SPDX-License-Identifier: Apache-2.0
#include "store/history/saves/save.h"

#include <fnmatch.h>

#include <algorithm>

#include "store/model/path.h"
#include "store/model/path_class.h"

namespace cfsgate::store {

bool IgnoredPaths::contains(const std::string& path) const {
    if (classify_path(path) == PathClass::Runtime) return true;
    return std::any_of(patterns.begin(), patterns.end(), [&](const std::string& pattern) {
        return ::fnmatch(pattern.c_str(), path.c_str(), FNM_PATHNAME | FNM_LEADING_DIR) == 0;
    });
}

bool is_within(std::string_view path, std::string_view directory) {
    if (directory.empty() || path == directory) return true;
    return path.starts_with(directory) && path[directory.size()] == '/';
}

std::string normalized_path(std::string_view path) {
    if (path == ".") return "";
    std::string result;
    result.reserve(path.size());
    for (auto name = take_component(path); !name.empty(); name = take_component(path)) {
        if (!result.empty()) result += '/';
        result += name;
    }
    return result;
}

}  // namespace cfsgate::store
