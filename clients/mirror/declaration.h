// SPDX-License-Identifier: Apache-2.0
// The file that declares a mirror. docs/exports.md lists its keys.
#pragma once

#include <sys/types.h>

#include <string>
#include <string_view>
#include <vector>

#include "store/base/config_file.h"
#include "store/base/result.h"

namespace cfsgate::clients::mirror {

inline constexpr const char* kDeclarationDirectory = "/etc/cfsgate/mirrors";
inline constexpr const char* kTargetDirectory = "/run/cfsgate-mirrors";

struct Declaration {
    std::string name;
    std::string file;
    std::string base;                ///< relative to the root of the tree
    std::vector<std::string> paths;  ///< relative to `base`, and to the target; "" is all of it
    std::string target;              ///< absolute
    uid_t uid = 0;
    gid_t gid = 0;
    mode_t mode = 0440;
    std::string command;  ///< empty: none
};

/// Letters, digits, `-` and `_`: systemd passes these unchanged as an instance name.
bool is_valid_name(std::string_view name);

/// `mount` is where the tree is mounted. Errors: Invalid, with the file, line and key in the detail.
Result<Declaration> parse_declaration(const std::string& name, const std::string& file,
                                      const std::vector<ConfigEntry>& entries,
                                      const std::string& mount);

}  // namespace cfsgate::clients::mirror
