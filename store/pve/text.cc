// SPDX-License-Identifier: Apache-2.0
#include "store/pve/text.h"

#include <algorithm>

#include "store/base/check.h"

namespace cfsgate::pve {

std::string line_label(std::string_view text, std::string_view part) {
    const auto before = text.substr(0, static_cast<std::size_t>(part.data() - text.data()));
    return "line " + std::to_string(std::ranges::count(before, '\n') + 1);
}

std::vector<std::string_view> split_list(std::string_view list) {
    if (list.find('\0') != std::string_view::npos) return split_words(list, {"\0", 1});
    return split_words(list, ",; \t\n\r\f\v");
}

std::string without_items(std::string_view list,
                          const std::function<bool(std::string_view)>& matches) {
    std::string rest;
    const char* previous_end = list.data();
    for (const std::string_view item : split_list(list)) {
        if (!matches(item)) {
            if (!rest.empty())
                rest.append(previous_end, static_cast<std::size_t>(item.data() - previous_end));
            rest += item;
        }
        previous_end = item.data() + item.size();
    }
    return rest;
}

void TextEditor::replace(std::string_view part, std::string_view replacement) {
    const auto begin = static_cast<std::size_t>(part.data() - text_.data());
    CFSGATE_CHECK(begin <= text_.size() && part.size() <= text_.size() - begin);
    replacements_.push_back({begin, begin + part.size(), std::string(replacement)});
}

void TextEditor::insert_after(std::string_view part, std::string_view addition) {
    replace(part.substr(part.size()), addition);
}

void TextEditor::insert_line_after(std::string_view line, std::string_view addition) {
    insert_after(line, (line.ends_with('\n') ? "" : "\n") + std::string(addition));
}

std::string TextEditor::result() const {
    std::vector<Replacement> ordered = replacements_;
    // At one position, insertions come first, then the outermost part.
    std::stable_sort(ordered.begin(), ordered.end(), [](const auto& a, const auto& b) {
        if (a.begin != b.begin) return a.begin < b.begin;
        const bool a_inserts = a.begin == a.end;
        const bool b_inserts = b.begin == b.end;
        return a_inserts != b_inserts ? a_inserts : a.end > b.end;
    });
    std::string edited;
    std::size_t done = 0;
    for (const Replacement& one : ordered) {
        if (one.begin < done) continue;
        edited.append(text_.substr(done, one.begin - done)).append(one.text);
        done = one.end;
    }
    return edited.append(text_.substr(done));
}

}  // namespace cfsgate::pve
