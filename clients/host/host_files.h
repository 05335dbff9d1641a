// SPDX-License-Identifier: Apache-2.0
// The files outside /etc/pve that a backup holds, because the recovery of a host needs them.
//
// Format 1; a text is a u32 length and its bytes:
//   u32 format | u32 count, and for each file: path | u32 mode | u32 uid | u32 gid | user | group |
//   content | then u32 count, and for each unreadable path: path | reason
#pragma once

#include <sys/stat.h>

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "store/base/result.h"

namespace cfsgate::clients {

struct HostFile {
    std::uint32_t mode = 0;  ///< as in stat(2): a regular file, a directory or a symbolic link
    std::uint32_t uid = 0;
    std::uint32_t gid = 0;
    std::string user = {};  ///< the number, if the name is unknown
    std::string group = {};
    std::string content = {};  ///< of a link: its target

    bool is_directory() const { return S_ISDIR(mode); }
};

/// Paths are absolute and normalized. The parent of each file is "/" or a directory in `files`, so
/// no path leads through a link.
struct HostFiles {
    std::map<std::string, HostFile> files;
    std::map<std::string, std::string> unreadable;  ///< the reason, by path
};

struct HostFileSearch {
    std::string root;                   ///< prefixed to every path; empty for the running host
    std::vector<std::string> required;  ///< in addition to the standard paths, which may be missing
    std::vector<std::string> skipped;   ///< directories that are never accessed, such as the mount
};

/// `path` without repeated or trailing slashes. Errors: Invalid if it is relative, or has a "." or
/// ".." component.
Result<std::string> host_path(std::string_view path);

/// Reads directories recursively. On the running host, a link that is itself one of the paths is
/// followed; every other link is recorded as a link. Errors: those of host_path().
Result<HostFiles> collect_host_files(const HostFileSearch& search);

std::string encode_host_files(const HostFiles& host);
/// No bytes are no files. Errors: Corrupt; NotSupported for a newer format.
Result<HostFiles> decode_host_files(std::string_view bytes);

/// Whether the file holds a host's name, addresses or SSH keys, which no other host may share.
bool identifies_host(std::string_view path);

}  // namespace cfsgate::clients
