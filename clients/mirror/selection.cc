// SPDX-License-Identifier: Apache-2.0
#include "clients/mirror/selection.h"

#include <algorithm>

#include "store/model/path.h"
#include "store/model/path_rules.h"

namespace cfsgate::clients::mirror {
namespace {

std::string append_rest(const std::string& directory, std::string_view rest) {
    return rest.empty() ? directory : join_path(directory, rest);
}

}  // namespace

std::optional<std::string_view> path_below(std::string_view directory, std::string_view path) {
    if (!is_within(path, directory)) return {};
    return directory.empty() ? path : path.substr(std::min(directory.size() + 1, path.size()));
}

std::optional<std::string> Selection::source_of(std::string_view copy) const {
    // The longest match wins: `local/x` must not be taken for an entry of the selected root.
    const SelectedPath* best = nullptr;
    for (const SelectedPath& selected : paths_) {
        if (!path_below(selected.copy, copy)) continue;
        if (best == nullptr || selected.copy.size() > best->copy.size()) best = &selected;
    }
    if (best == nullptr) return {};
    const std::string_view rest = *path_below(best->copy, copy);
    std::string source = append_rest(best->source, rest);
    if (is_private_path(source) && !is_private_path(best->source)) return {};
    const auto names = path_components(rest);
    if (std::ranges::any_of(names, [](auto name) { return original_name(name).has_value(); }))
        return {};
    return source;
}

std::set<std::string> Selection::names_toward_paths(std::string_view copy) const {
    std::set<std::string> names;
    for (const SelectedPath& selected : paths_) {
        auto rest = path_below(copy, selected.copy);
        if (rest && !rest->empty()) names.emplace(take_component(*rest));
    }
    return names;
}

std::vector<std::string> Selection::copies_of(std::string_view source) const {
    std::vector<std::string> copies;
    for (const SelectedPath& selected : paths_) {
        if (const auto rest = path_below(selected.source, source)) {
            copies.push_back(append_rest(selected.copy, *rest));
        } else if (path_below(source, selected.source)) {
            copies.push_back(selected.copy);
        }
    }
    return copies;
}

std::vector<std::string> Selection::sources() const {
    std::vector<std::string> sources;
    sources.reserve(paths_.size());
    for (const SelectedPath& selected : paths_) sources.push_back(selected.source);
    return sources;
}

}  // namespace cfsgate::clients::mirror
