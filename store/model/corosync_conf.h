// SPDX-License-Identifier: Apache-2.0
// corosync.conf: reading it, writing it, and changing single lines of it. No I/O.
//
// Two kinds of programs read this file, by different rules:
//
//   corosync               line by line. A line is `name {`, `}` or `key: value`. A comment is a line
//                          that begins with `#`; a value is the rest of its line.
//   the original's tools   word by word. Braces may stand anywhere, `#` begins a comment anywhere, and
//                          a value is one word.
//
// A text in normal form, as those tools write it, means the same to both. corosync's reading counts:
// the other one is taken only for a text that corosync refuses.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "store/base/result.h"

namespace cfsgate {

inline constexpr std::string_view kCorosyncConfFile = "corosync.conf";  ///< its path in the tree

struct ConfValue {
    std::string key;
    std::string value;
    std::size_t line = 0;  ///< in the text, from 1; 0 where it comes from no text
};

struct ConfLines {
    std::size_t first = 0;  ///< the one with `{`
    std::size_t last = 0;   ///< the one with `}`
};

/// `name { key: value ... section { ... } }`. Blocks of the same name are one section, as for
/// corosync, apart from those that make a list: `node`, `interface` and the like.
struct ConfSection {
    std::string name;
    std::vector<ConfValue> values;
    std::vector<ConfSection> sections;
    std::vector<ConfLines> blocks = {};  ///< where it stands; empty where it comes from no text

    /// The first one of this name; an empty one if there is none.
    const ConfSection& section(std::string_view wanted) const;
    /// The last one of this key; `fallback` if there is none.
    std::string value(std::string_view key, std::string_view fallback = "") const;
    /// The same; also `fallback` where it is no number.
    std::uint64_t number(std::string_view key, std::uint64_t fallback) const;
};

/// The whole text as one section without a name. Errors: Invalid, with the line.
Result<ConfSection> parse_corosync_conf(std::string_view text);
/// The same by corosync's rules alone: what this refuses keeps corosync from starting.
Result<ConfSection> parse_as_corosync(std::string_view text);

/// In normal form: names in alphabetical order, nodes by name, interfaces by number.
std::string to_text(const ConfSection& root);

/// A corosync.conf that is changed. Each change touches lines of its own alone: comments, order and
/// spacing of the others stay. A text in normal form stays in normal form. Sections are given by
/// reference into root(), which ends with the next change.
class ConfText {
public:
    /// A text that corosync refuses and the original's tools read is first put in normal form.
    /// Errors: Invalid, with the line.
    static Result<ConfText> read(std::string_view text);

    const ConfSection& root() const { return root_; }
    std::string text() const;

    /// Errors: Invalid where this cannot stand in a line; nothing is changed then.
    Status set(const ConfSection& section, std::string_view key, std::string_view value);
    Status add(const ConfSection& parent, const ConfSection& section);
    Status remove(const ConfSection& section, std::string_view key);
    Status remove(const ConfSection& section);

private:
    Status take(std::vector<std::string> lines);
    std::size_t place_for(const ConfSection& parent,
                          const std::pair<std::string, std::string>& rank) const;
    std::string indentation_in(const ConfSection& parent) const;

    std::vector<std::string> lines_;  // with their ends
    ConfSection root_;
};

/// The number by which the daemons of a cluster, also those of the original, decide whose
/// corosync.conf is newer: behind the first `config_version:`, wherever it stands. Nothing: there is
/// none, or 0.
std::optional<std::uint64_t> config_version_of(std::string_view text);

/// The value of the first `cluster_name:` that is not in a comment, also of a text that is damaged.
std::optional<std::string> cluster_name_of(std::string_view text);

/// The addresses of all links of all nodes, as they are written. None, where the text cannot be read.
std::vector<std::string> link_addresses_of(std::string_view text);

/// Whether no other host can reach this link address.
bool is_loopback_link(std::string_view address);

/// Whether the text is the example that Debian's package of corosync brings: its nodes have addresses, and no other host
/// could reach one of them.
bool is_example(std::string_view text);

}  // namespace cfsgate
