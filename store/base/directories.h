// SPDX-License-Identifier: Apache-2.0
// Directories that root writes to, where another user must not be able to lead it astray: with a
// link in the place of a file, a program that is root can be made to overwrite any other one.
#pragma once

#include <sys/types.h>

#include <string>

#include "store/base/result.h"

namespace cfsgate {

/// Creates `path` and what is missing above it; only a new one gets `mode`. Errors: NoAccess where
/// another user could put something else in the place of `path`, with what to do about it; and what
/// the system says.
Status make_directory(const std::string& path, mode_t mode);

/// Makes sure that nobody but root (and the user of this process) can put files into `directory` or
/// another one in its place. The answer stays right until one of these two changes something.
/// Errors: as make_directory(); NotFound.
Status check_only_root_writes(const std::string& directory);

/// Revokes all access of the group and of others, including that of ACL entries. Nobody but the owner
/// can then reach a file below it, whatever that file's mode. Errors: system errors.
Status make_private(const std::string& directory);

}  // namespace cfsgate
