// SPDX-License-Identifier: Apache-2.0
// What may leave the host of a file's content: in the Git export, in `watch -p` and in a drift check.
//
// A line is shown only if its file, its key and the shape of its value are known to be harmless, or
// if `export-show` names it. Everything else is replaced by a mark, so a secret in a place that nobody
// has thought of stays on the host. Known secrets, such as private keys, are hidden even in shown lines.
//
// A mark ends with a keyed hash of the file's name, the setting and the hidden text. It changes with that
// text, but without the key it confirms no guess. A migration changes no mark.
//
// The filter never sees credentials: its callers omit the paths of is_secret_path().
#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace cfsgate::pve {

/// Begins each mark. A file that contains it must not be restored.
inline constexpr std::string_view kHiddenSecret = "<hidden by cfsgate>";

/// Threads: any.
struct ExportFilter {
    std::string key;  ///< of the hash; at most 64 bytes
    /// The values of `export-show`: "FILE", "FILE:KEY" or "FILE:comments", where FILE is a shell pattern.
    std::vector<std::string> also_shown = {};

    std::string apply(const std::string& path, std::string_view content) const;
    /// Reverses apply() as far as `live`, the current content of the file, allows. Returns `live` if only
    /// hidden comments differ. Otherwise it replaces each mark that stands for a text that `live` has
    /// too, as their equal hashes prove. The other marks remain. All of them remain if one stands where
    /// apply() would not hide its text in the same way again.
    std::string fill_in(const std::string& path, const std::string& exported,
                        const std::string& live) const;
};

/// For help: the patterns of each group of files, and its harmless keys in alphabetical order. Both
/// are separated by spaces.
std::vector<std::pair<std::string, std::string>> harmless_keys_by_files();

/// A filtered file without the comments and descriptions that are hidden. Other marks remain.
std::string without_hidden_comments(std::string_view content);

}  // namespace cfsgate::pve
