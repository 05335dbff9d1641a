// SPDX-License-Identifier: Apache-2.0
// The catalog of everything that any release of cfsgate, or Proxmox VE, leaves in a state directory.
// Commands that must find every copy of a secret use it, and scripts/check_docs.py compares
// docs/reference/files.md with it. A name that is not in the catalog belongs to the administrator:
// it is reported, and never moved or deleted.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "store/base/result.h"

namespace cfsgate::store {

/// Only the store of a shadow has this file.
inline constexpr const char* kShadowTallyName = "shadow.json";

enum class FileRole : std::uint8_t {
    Store,      ///< part of the current store, which `history purge` rewrites
    Companion,  ///< a copy of the current state, or valid only together with that state
    SetAside,   ///< an earlier or corrupt state that nothing uses
    OwnBackup,  ///< what the node had before it joined a cluster; possibly the only copy
    Host,       ///< describes this node, whichever state it serves
    Unknown,
};

struct DirectoryItem {
    std::string name;
    FileRole role = FileRole::Unknown;
    bool may_hold_secrets = true;
};

/// `name` is that of a file or directory directly in a state directory.
DirectoryItem classify_state_file(std::string_view name);

/// Everything directly in `directory`, sorted by name.
Result<std::vector<DirectoryItem>> list_state_directory(const std::string& directory);

/// The names of the items with this role.
std::vector<std::string> names_with_role(const std::vector<DirectoryItem>& items, FileRole role);

}  // namespace cfsgate::store
