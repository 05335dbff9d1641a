// SPDX-License-Identifier: Apache-2.0
// What the tree must be: names and contents, by the rules of docs/internals/store.md and of a mount.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "tests/random/act.h"

namespace cfsgate::sequences {

struct Node {
    bool directory = false;
    std::uint32_t crc = 0;  ///< of the content, which Texts knows
    std::uint64_t size = 0;
    std::uint32_t mtime = 0;
    std::uint64_t inode = 0;  ///< as the store has it; not compared

    bool same_content(const Node& other) const {
        return directory == other.directory && size == other.size && crc == other.crc;
    }
    friend bool operator==(const Node& one, const Node& other) {
        return one.same_content(other) && one.mtime == other.mtime;
    }
};

/// By path, the root left out.
using Tree = std::map<std::string, Node>;

/// What text number `number` is: "text-17" again and again.
std::string make_text(std::uint64_t number, std::uint64_t size);
/// What no other text has.
std::string mark_of_text(std::uint64_t number);

/// All contents that there ever were, by their checksum.
class Texts {
public:
    Texts() { add("", {}); }
    /// `numbers`: of the texts that it is made of.
    Node add(std::string text, std::set<std::uint64_t> numbers);
    bool knows(std::uint32_t crc) const { return known_.contains(crc); }
    const std::string& text(std::uint32_t crc) const { return known_.at(crc).text; }
    const std::set<std::uint64_t>& numbers(std::uint32_t crc) const {
        return known_.at(crc).numbers;
    }

private:
    struct Known {
        std::string text;
        std::set<std::uint64_t> numbers;
    };
    std::map<std::uint32_t, Known> known_;
};

/// Performs what is done on the mount at `time`. False: it is refused, and nothing changes.
bool perform(Tree& tree, Texts& texts, const Act& act, std::uint32_t time);

std::string parent_of(const std::string& path);
bool is_below(const std::string& path, const std::string& directory);
bool is_at_or_below(const std::string& path, const std::string& top);
/// Whether an entry could be made there.
bool has_place(const Tree& tree, const std::string& path);

/// The first difference in words; "" where there is none.
std::string difference(const Tree& wanted, const Tree& found);

}  // namespace cfsgate::sequences
