// SPDX-License-Identifier: Apache-2.0
// Computes what a file system may hold after a power failure, from a trace of I/O calls.
//
// File data is durable after a flush of the file. Until then any sector may or may not have been
// written, and the size is either the old or the new one. A failed flush forgets the dirty pages, as
// Linux does. A directory operation is atomic, and durable after a flush of a directory that it
// changes. Until then it may be lost, even if a later operation on another name survives.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "tests/random/io_trace.h"
#include "tests/support/prng.h"

namespace cfsgate::sequences {

struct DiskEntry {
    std::uint64_t inode = 0;
    bool directory = false;
    std::string content = {};
};
/// By relative path, which starts with a slash. The root is "".
using DiskImage = std::map<std::string, DiskEntry>;

class DiskModel {
public:
    /// Everything in `base` is durable.
    DiskModel(const DiskImage& base, std::uint64_t seed);

    /// Events on unknown inodes are ignored.
    void apply(const IoEvent& event);

    /// What processes see now.
    DiskImage cached() const;
    /// One possible result of a power failure. Call it last.
    DiskImage after_power_cut();

private:
    using NodeId = std::size_t;
    static constexpr NodeId kNone = SIZE_MAX;
    using Slot = std::pair<NodeId, std::string>;  ///< a name in a directory
    using Slots = std::map<Slot, NodeId>;

    struct File {
        std::uint64_t inode = 0;
        bool directory = false;
        std::string cached = {};
        std::string stored = {};
        std::size_t stored_size = 0;
        std::set<std::size_t> dirty_pages = {};
    };
    struct DirectoryOperation {
        std::vector<std::pair<Slot, NodeId>> assignments;
        NodeId created_directory = kNone;
        NodeId removed_directory = kNone;
        bool durable = false;
    };

    NodeId add(std::uint64_t inode, bool directory);
    NodeId find(std::uint64_t inode) const;
    void change_directory(const IoEvent& event);
    void change_file(File& file, const IoEvent& event);
    /// Writes each sector of the dirty pages with this probability.
    void write_back(File& file, std::size_t percent);
    std::vector<bool> choose_surviving_operations();
    DiskImage image_of(const Slots& slots, std::string File::* content) const;

    test::Prng prng_;
    std::vector<File> files_;
    std::map<std::uint64_t, NodeId> by_inode_;
    Slots base_slots_;
    Slots slots_;
    std::vector<DirectoryOperation> operations_;
};

}  // namespace cfsgate::sequences
