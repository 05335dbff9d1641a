// SPDX-License-Identifier: Apache-2.0
#pragma once

namespace cfsgate::store::sqlite {

/// SQLite writes to a shared mapping of config.db-shm, even when it only reads. On a full
/// copy-on-write file system the first write to a clean page raises SIGBUS. After this call, SQLite
/// reserves the blocks when it maps the file, and gets an I/O error if there are none. They stay
/// reserved until the next writeback, so connections must be short-lived. Requires Linux 5.14.
void reserve_space_for_mappings();

}  // namespace cfsgate::store::sqlite
