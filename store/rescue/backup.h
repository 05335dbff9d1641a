// SPDX-License-Identifier: Apache-2.0
// One file that holds the whole tree of a node and says whose it is.
//
// 16 bytes of magic | u32 format | u32 time | u64 file-system id | u32 count, and that many former
// ones | node | cluster | program, each a u32 length and text | u64 version | u32 writer | u32 mtime |
// u64 entries (root not counted) | u64 bytes of content, then the entries ascending by inode
// (entry_codec.h), and last the SHA-256 of everything before.
//
// A lineage follows `program` in the same text, as "\nlineage " and hexadecimal digits. Older releases
// only display that text, and would refuse another format or field.
//
// Host files are the content of a last entry that has no parent, and count in the header's totals.
// Older releases therefore recover the tree, and report that entry as omitted.
//
// It holds what only root may read.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "store/tree/memory_tree.h"

namespace cfsgate::store {

/// The header of a backup.
struct BackupHeader {
    std::uint32_t time = 0;         ///< when it was made, seconds since 1970
    std::uint64_t file_system = 0;  ///< in file handles of that time
    std::vector<std::uint64_t> former;
    std::string node;     ///< whose it is; empty where nobody knows
    std::string cluster;  ///< of corosync.conf; empty without one
    std::string program;  ///< "cfsgate 0.1.0"
    TreeHead head;
    std::uint64_t entries = 0;
    std::uint64_t content_bytes = 0;
    std::string lineage = {};  ///< of this tree; empty if it is unknown (lineage_copy.h)
};

struct Backup {
    BackupHeader header;
    MemoryTree tree;              ///< as it was backed up, even if it needs repairs
    std::string host_files = {};  ///< in the format of clients/host/host_files.h; empty without any
};

/// Told the bytes written so far, and of all; its error ends the backup.
using BackupProgress = std::function<Status(std::uint64_t done, std::uint64_t all)>;

struct BackupTarget {
    std::string file;
    /// The name under which it is written until it is whole: beside `file`, and not taken yet.
    std::string temporary;
    bool replace = false;  ///< an existing `file`
    BackupProgress progress;
};

/// A name for BackupTarget::temporary that this process alone uses.
std::string temporary_beside(const std::string& file);

/// The bytes of a backup of the view's tree, which can end before anybody writes them somewhere: a disk
/// that hangs must not keep old pages of the tree. `header`: what the tree does not say itself; the rest
/// is filled in. Errors: those of reading the tree.
Result<std::string> encode_backup(BackupHeader& header, const ReadView& view);

/// Writes a backup's bytes. Mode 0600, on stable storage when it returns; where it fails nothing is left.
/// Errors: Exists; NoSpace, InputOutput and what the system says.
Status save_backup(const BackupTarget& target, std::string_view bytes);

/// Checks the whole of it before anything is believed. Errors: Corrupt, which says what is wrong.
Result<Backup> decode_backup(std::string_view bytes, const std::string& path);
/// Checks the header and the size first, so that a large unrelated file is not read into memory.
Result<Backup> read_backup(const std::string& path);
/// The counterpart of decode_backup(). The version and the totals are the tree's.
std::string encode_backup(const Backup& backup);

/// The cluster that the tree's corosync.conf names, or "".
std::string cluster_of(const ReadView& view);

}  // namespace cfsgate::store
