// SPDX-License-Identifier: Apache-2.0
// The layout of --help, shared by cfsgate and cfsgated.
#pragma once

#include <cstddef>
#include <sstream>
#include <string>
#include <vector>

namespace cfsgate {

/// An option as --help and the generated manual present it.
struct OptionHelp {
    std::string name;      ///< without dashes
    std::string letter;    ///< the short form; empty if there is none
    std::string value;     ///< the placeholder, such as "COUNT"; empty for a switch
    std::string text;      ///< a lowercase phrase without a final period
    std::string initial;   ///< the default value; empty if there is none
    std::string file_key;  ///< the equivalent key in cfsgate.conf; empty if there is none
};

/// Wraps `text` at 80 columns. The first line starts with `head`, padded to `indent` columns; a
/// longer head gets its own line.
inline std::string wrap_help(const std::string& text, const std::string& head = "",
                             std::size_t indent = 0) {
    constexpr std::size_t kWidth = 80;
    constexpr std::size_t kGap = 2;
    const bool head_fits = head.empty() || head.size() + kGap <= indent;
    std::string wrapped = head_fits ? "" : head + "\n";
    std::string line = head_fits ? head : "";
    line.resize(indent, ' ');
    std::istringstream words(text);
    for (std::string word; words >> word;) {
        if (line.size() > indent && line.size() + 1 + word.size() > kWidth) {
            wrapped += line + "\n";
            line.assign(indent, ' ');
        }
        line += (line.size() > indent ? " " : "") + word;
    }
    return wrapped + line + "\n";
}

/// A blank line, a heading and an entry for each option. Empty if there are no options.
inline std::string format_options(const std::string& title,
                                  const std::vector<OptionHelp>& options) {
    constexpr std::size_t kTextColumn = 28;
    if (options.empty()) return "";
    std::string text = "\n" + title + ":\n";
    for (const OptionHelp& option : options) {
        std::string head = option.letter.empty() ? "      " : "  -" + option.letter + ", ";
        head += "--" + option.name + (option.value.empty() ? "" : " " + option.value);
        const std::string initial =
            option.initial.empty() ? "" : " (default: " + option.initial + ")";
        text += wrap_help(option.text + initial, head, kTextColumn);
    }
    return text;
}

/// The options as a list for scripts/man_pages.py. `Json` is nlohmann::json, which this layer
/// does not include.
template <class Json>
Json options_to_json(const std::vector<OptionHelp>& options) {
    Json list = Json::array();
    for (const OptionHelp& option : options) {
        list.push_back({{"name", option.name},
                        {"letter", option.letter},
                        {"value", option.value},
                        {"text", option.text},
                        {"initial", option.initial},
                        {"file_key", option.file_key}});
    }
    return list;
}

}  // namespace cfsgate
