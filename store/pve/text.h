// SPDX-License-Identifier: Apache-2.0
// Text primitives for Proxmox VE's file formats.
//
// The parsers in this directory return views into the text that they were given, so that text must
// outlive the result. An edit replaces such views and therefore preserves every other byte.
#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "store/base/text.h"

namespace cfsgate::pve {

using cfsgate::is_digits;
using cfsgate::split_fields;
using cfsgate::split_lines;
using cfsgate::split_words;
using cfsgate::to_lower;
using cfsgate::trim;

/// "line 3". `part` is a view into `text`.
std::string line_label(std::string_view text, std::string_view part);

/// The items of a list, which commas, semicolons and whitespace separate.
std::vector<std::string_view> split_list(std::string_view list);
/// The list without the matching items. The others keep their separators.
std::string without_items(std::string_view list,
                          const std::function<bool(std::string_view)>& matches);

/// Collects replacements of parts of one text.
class TextEditor {
public:
    explicit TextEditor(std::string_view text) : text_(text) {}

    /// `part` is a view into the text. Parts may nest, in which case the outer one takes
    /// precedence, but must not overlap otherwise.
    void replace(std::string_view part, std::string_view replacement);
    void erase(std::string_view part) { replace(part, ""); }
    void insert_after(std::string_view part, std::string_view addition);
    /// Adds a line after `line`, which may lack its newline. `addition` ends with a newline.
    void insert_line_after(std::string_view line, std::string_view addition);

    std::string result() const;

private:
    struct Replacement {
        std::size_t begin;
        std::size_t end;
        std::string text;
    };

    std::string_view text_;
    std::vector<Replacement> replacements_;
};

}  // namespace cfsgate::pve
