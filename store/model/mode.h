// SPDX-License-Identifier: Apache-2.0
// The modes that entries have where there is quorum. They follow from the path alone; nobody can set them.
#pragma once

#include <cstdint>
#include <string_view>

#include "store/model/cluster_id.h"
#include "store/model/path.h"

namespace cfsgate {

inline constexpr const char* kOwningGroup = "www-data";
inline constexpr std::uint32_t kReadOnlyFile = 0440;

/// For callers that know already whether the path is private.
inline std::uint32_t mode_with_quorum(std::string_view name, bool is_directory, bool is_private) {
    if (is_directory) return is_private ? 0700 : 0755;
    if (is_action_script_name(name)) return is_private ? 0700 : 0740;
    return is_private ? 0600 : 0640;
}

inline std::uint32_t mode_with_quorum(std::string_view path, bool is_directory) {
    if (!is_directory && path == kClusterIdFile) return kReadOnlyFile;
    return mode_with_quorum(split_path(path).name, is_directory, is_private_path(path));
}

}  // namespace cfsgate
