// SPDX-License-Identifier: Apache-2.0
// Linux keeps the cached pages of an NFS file that is open for writing, even if the file changes on
// the server. It only adopts the new size, so bytes that were appended elsewhere read as NUL. Its
// next append sends the whole last page, and would store those NUL bytes (nfs_update_inode and
// nfs_can_extend_write). The mount option `noalignwrite` prevents that since Linux 6.12.
#pragma once

#include <cstdint>
#include <string_view>

#include "gateway/file_system/file_system.h"

namespace cfsgate::gateway::nfs {

/// Whether a write starts at a page boundary, and is text except for one run of NUL bytes that
/// would replace text and ends exactly where the file ends.
///
/// The request does not show which bytes the program wrote, so the caller must refuse such a write
/// and not repair it. The error also makes Linux drop its pages, so the next attempt succeeds.
bool is_padded_append(const FileSystem& files, const Caller& caller, FileId id,
                      std::uint64_t offset, std::string_view data);

}  // namespace cfsgate::gateway::nfs
