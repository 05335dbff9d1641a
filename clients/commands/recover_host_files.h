// SPDX-License-Identifier: Apache-2.0
// The forms of `cfsgate recover` that handle a backup's host files, and leave the store alone.
#pragma once

#include "clients/cli/arguments.h"

namespace cfsgate::clients {

inline constexpr Option kListHostFiles{.name = "list", .help = "list the backup's host files"};
inline constexpr Option kExtractHostFiles{
    .name = "extract", .value = "DIR", .help = "copy the host files into the new directory DIR"};
inline constexpr Option kInstallHostFiles{.name = "install",
                                          .value = "PATH",
                                          .help = "install the host file or directory PATH",
                                          .repeats = true};
inline constexpr Option kOverwriteHostFiles{
    .name = "overwrite", .help = "with --install: replace existing files that differ"};
inline constexpr Option kOtherNodesFiles{
    .name = "foreign",
    .help = "with --install: also take another node's name, addresses and SSH host keys"};
inline constexpr Option kInstallRoot{
    .name = "host-root", .value = "DIR", .help = "with --install: install below DIR instead of /"};

/// Requires exactly one of the first three options. Returns the exit code.
Result<int> recover_host_files(const Arguments& arguments);

}  // namespace cfsgate::clients
