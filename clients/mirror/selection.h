// SPDX-License-Identifier: Apache-2.0
// Which entries a mirror copies, and where they go. No I/O.
//
// A *source* is a path in the tree, with links such as `local` resolved. A *copy* is a path in the target.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace cfsgate::clients::mirror {

/// The rest of `path` if it is `directory` or lies in it. Both are normalized; "" is the root.
std::optional<std::string_view> path_below(std::string_view directory, std::string_view path);

struct SelectedPath {
    std::string copy;
    std::string source;
};

class Selection {
public:
    Selection() = default;
    explicit Selection(std::vector<SelectedPath> paths) : paths_(std::move(paths)) {}

    /// Empty if nothing may be copied there. A selected directory excludes temporary files, and
    /// private entries unless it is private itself.
    std::optional<std::string> source_of(std::string_view copy) const;
    /// The names in the directory `copy` that lead to a selected path.
    std::set<std::string> names_toward_paths(std::string_view copy) const;
    /// The copies that a change of `source` can affect, with everything in them.
    std::vector<std::string> copies_of(std::string_view source) const;
    std::vector<std::string> sources() const;

private:
    std::vector<SelectedPath> paths_;
};

}  // namespace cfsgate::clients::mirror
