// SPDX-License-Identifier: Apache-2.0
// The part of edit_references() for JSON files. Proxmox VE writes them without whitespace, and an
// edit preserves the order of keys, so the bytes outside the edit stay the same.
#pragma once

#include <string_view>

#include "store/pve/references.h"

namespace cfsgate::pve {

/// Errors: Invalid, without the file's name.
Result<EditedFile> edit_json_references(Syntax syntax, std::string_view text,
                                        const ReferenceEdit& edit);

/// Whether the database of Proxmox VE's own IPAM has the subnet "ZONE-ADDRESS-LENGTH".
bool has_ipam_subnet(std::string_view database, std::string_view id);

}  // namespace cfsgate::pve
