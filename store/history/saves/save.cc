// SPDX-License-Identifier: Apache-2.0
#include "store/history/saves/save.h"

#include <fnmatch.h>

#include <algorithm>

#include "store/model/path_rules.h"

namespace cfsgate::store {

bool IgnoredPaths::contains(const std::string& path) const {
    if (classify_path(path) == PathClass::Runtime) return true;
    return std::any_of(patterns.begin(), patterns.end(), [&](const std::string& pattern) {
        return ::fnmatch(pattern.c_str(), path.c_str(), FNM_PATHNAME | FNM_LEADING_DIR) == 0;
    });
}

}  // namespace cfsgate::store
