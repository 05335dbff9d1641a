// SPDX-License-Identifier: Apache-2.0
#include "store/model/corosync_conf.h"

#include <algorithm>
#include <array>
#include <iterator>
#include <map>
#include <utility>

#include "store/base/numbers.h"
#include "store/base/text.h"

namespace cfsgate {
namespace {

// The limits of corosync 3.1's parser.
constexpr std::size_t kLineBytesMax = 510;
constexpr std::size_t kPathBytesMax = 254;
constexpr std::string_view kBlanks = " \t\xA0";

constexpr std::array<std::string_view, 6> kLists{"node",           "interface", "logger_subsys",
                                                 "logging_daemon", "uidgid",    "member"};

std::string_view trimmed(std::string_view text) { return trim(text, kBlanks); }

std::string_view without_end(std::string_view line) {
    if (line.ends_with('\n')) line.remove_suffix(1);
    if (line.ends_with('\r')) line.remove_suffix(1);
    return line;
}

bool is_comment_or_empty(std::string_view line) {
    const auto content = trimmed(line);
    return content.empty() || content.front() == '#';
}

bool is_list(std::string_view name) {
    return std::find(kLists.begin(), kLists.end(), name) != kLists.end();
}

std::string in_quotes(std::string_view text) { return "'" + std::string(text) + "'"; }

tl::unexpected<Error> wrong(std::size_t line, const std::string& what) {
    return fail(Errno::Invalid, "line " + std::to_string(line) + ": " + what);
}

/// Adds a section to those that stand before it.
void merge(std::vector<ConfSection>& siblings, ConfSection added) {
    const auto first = std::find_if(siblings.begin(), siblings.end(),
                                    [&](const ConfSection& one) { return one.name == added.name; });
    if (first == siblings.end() || is_list(added.name)) {
        siblings.push_back(std::move(added));
        return;
    }
    first->values.insert(first->values.end(), added.values.begin(), added.values.end());
    first->blocks.insert(first->blocks.end(), added.blocks.begin(), added.blocks.end());
    for (ConfSection& inner : added.sections) merge(first->sections, std::move(inner));
}

/// The sections that are not closed yet, from the outside in.
class Builder {
public:
    explicit Builder(bool merge) : merge_(merge) {}

    ConfSection& inner() { return open_.back(); }
    std::size_t depth() const { return open_.size() - 1; }
    void open(std::string_view name, std::size_t line) {
        open_.push_back({std::string(name), {}, {}, {{line, line}}});
    }
    Status close(std::size_t line) {
        if (depth() == 0) return wrong(line, "'}' without '{'");
        ConfSection done = std::move(open_.back());
        open_.pop_back();
        done.blocks.back().last = line;
        return attach(std::move(done), line);
    }
    Result<ConfSection> finish() {
        if (depth() == 0) return std::move(open_.front());
        return wrong(inner().blocks.back().first,
                     in_quotes(inner().name + " {") + " is not closed");
    }
    std::size_t path_bytes() const {
        std::size_t bytes = 0;
        for (const ConfSection& section : open_) bytes += section.name.size() + 1;
        return bytes - 1;
    }

private:
    Status attach(ConfSection done, std::size_t line) {
        if (!merge_ && !is_list(done.name) && !inner().section(done.name).name.empty()) {
            return wrong(line, in_quotes(done.name) + " appears twice");
        }
        merge(inner().sections, std::move(done));
        return {};
    }

    std::vector<ConfSection> open_{ConfSection()};
    bool merge_;
};

Status take_line(Builder& builder, std::string_view line, std::size_t number) {
    if (line.size() > kLineBytesMax) return wrong(number, "the line is too long");
    if (line.find('\0') != std::string_view::npos)
        return wrong(number, "the line contains a NUL byte");
    if (is_comment_or_empty(line)) return {};
    const auto check_length = [&](std::string_view name) -> Status {
        if (builder.path_bytes() + name.size() + 1 <= kPathBytesMax) return {};
        return wrong(number, "the name is too long");
    };
    if (const auto brace = line.find('{'); brace != std::string_view::npos) {
        const auto name = trim(line.substr(0, brace), " \t\xA0:");
        if (name.empty()) return wrong(number, "missing section name before '{'");
        if (!trimmed(line.substr(brace + 1)).empty()) {
            return wrong(number, "unexpected text after '{'");
        }
        CFSGATE_TRY(check_length(name));
        builder.open(name, number);
        return {};
    }
    if (const auto colon = line.find(':'); colon != std::string_view::npos) {
        const auto key = trimmed(line.substr(0, colon));
        if (key.empty()) return wrong(number, "missing key before ':'");
        CFSGATE_TRY(check_length(key));
        const auto value = trimmed(line.substr(colon + 1));
        builder.inner().values.push_back({std::string(key), std::string(value), number});
        return {};
    }
    const auto content = trimmed(line);
    if (content == "}") return builder.close(number);
    if (content.find('}') != std::string_view::npos) {
        return wrong(number, "'}' must be on a line of its own");
    }
    return wrong(number, in_quotes(content) + " has no value");
}

struct Word {
    std::string_view text;
    std::size_t line;
};

std::vector<Word> words_of(std::string_view text) {
    std::vector<Word> words;
    for (std::size_t number = 1; !text.empty(); ++number) {
        const std::string_view line = take_until(text, '\n');
        for (const auto word : split_words(line.substr(0, line.find('#'))))
            words.push_back({word, number});
    }
    return words;
}

bool is_brace(std::string_view word) { return word == "{" || word == "}"; }

/// By the rules of the original's tools.
Result<ConfSection> parse_words(std::string_view text) {
    const auto words = words_of(text);
    const auto is_at = [&](std::size_t i, std::string_view wanted) {
        return i < words.size() && words[i].text == wanted;
    };
    Builder builder(false);
    for (std::size_t i = 0; i < words.size(); ++i) {
        const auto [word, line] = words[i];
        if (word == "}") {
            CFSGATE_TRY(builder.close(line));
        } else if (!is_brace(word) && is_at(i + 1, "{")) {
            // Also bounds the depth of recursion.
            if (builder.path_bytes() + word.size() + 1 > kPathBytesMax) {
                return wrong(line, "the name is too long");
            }
            builder.open(word, line);
            ++i;
        } else if (word.size() > 1 && word.ends_with(':') && i + 1 < words.size() &&
                   !is_brace(words[i + 1].text)) {
            const std::string key(word.substr(0, word.size() - 1));
            builder.inner().values.push_back({key, std::string(words[++i].text), line});
        } else {
            return wrong(line, in_quotes(word) + " has no value");
        }
    }
    return builder.finish();
}

/// By which the sections of a list are in order.
std::string index_of(const ConfSection& section) {
    if (section.name == "node") return section.value("name", section.value("ring0_addr"));
    if (section.name == "interface") {
        return section.value("linknumber", section.value("ringnumber"));
    }
    return "";
}

/// Names and indexes in alphabetical order, values and sections mixed.
using Rank = std::pair<std::string, std::string>;

void append_section(std::string& out, const ConfSection& section, const std::string& indentation);

void append_content(std::string& out, const ConfSection& section, const std::string& indentation,
                    std::string_view behind_section = "") {
    std::map<std::string, const ConfValue*> last;  // the last one of a key counts
    for (const ConfValue& one : section.values) last[one.key] = &one;
    std::vector<std::pair<Rank, std::string>> items;
    for (const auto& [key, one] : last) {
        items.push_back({{key, ""}, indentation + key + ": " + one->value + "\n"});
    }
    for (const ConfSection& one : section.sections) {
        std::string text;
        append_section(text, one, indentation);
        items.push_back({{one.name, index_of(one)}, text.append(behind_section)});
    }
    std::stable_sort(items.begin(), items.end(),
                     [](const auto& a, const auto& b) { return a.first < b.first; });
    for (const auto& item : items) out += item.second;
}

void append_section(std::string& out, const ConfSection& section, const std::string& indentation) {
    out += indentation + section.name + " {\n";
    append_content(out, section, indentation + "  ");
    out += indentation + "}\n";
}

/// Whether both corosync and Proxmox VE would read it back.
bool can_stand(std::string_view text) {
    return !text.empty() && text == trimmed(text) &&
           text.find_first_of(kWhitespace) == std::string_view::npos &&
           text.find_first_of(std::string_view("#{}\0", 4)) == std::string_view::npos;
}

Status check_value(std::string_view key, std::string_view value) {
    if (can_stand(key) && can_stand(value) && key.find(':') == std::string_view::npos) return {};
    return fail(Errno::Invalid, in_quotes(key) + " has the invalid value " + in_quotes(value));
}

Status check_section(const ConfSection& section) {
    if (!can_stand(section.name))
        return fail(Errno::Invalid, in_quotes(section.name) + ": missing name");
    for (const ConfValue& one : section.values) CFSGATE_TRY(check_value(one.key, one.value));
    for (const ConfSection& one : section.sections) CFSGATE_TRY(check_section(one));
    return {};
}

bool is_within(std::size_t line, const std::vector<ConfLines>& blocks) {
    return std::any_of(blocks.begin(), blocks.end(), [line](const ConfLines& block) {
        return block.first <= line && line <= block.last;
    });
}

std::vector<std::string> lines_of(std::string_view text) {
    const auto lines = split_lines(text);
    return {lines.begin(), lines.end()};
}

bool is_blank(std::string_view line) { return trimmed(without_end(line)).empty(); }

void insert(std::vector<std::string>& lines, std::size_t place, std::vector<std::string> added) {
    if (place > 0 && !lines[place - 1].ends_with('\n')) lines[place - 1] += "\n";
    lines.insert(lines.begin() + static_cast<std::ptrdiff_t>(place),
                 std::make_move_iterator(added.begin()), std::make_move_iterator(added.end()));
}

/// The line with another value; what stands before and behind it stays.
std::string with_value(const std::string& line, std::string_view value) {
    const std::size_t behind_colon = line.find(':') + 1;
    const std::string_view rest = std::string_view(line).substr(behind_colon);
    const std::string_view old = trimmed(without_end(rest));
    if (old.empty()) {
        const std::string_view end = rest.substr(without_end(rest).size());
        return line.substr(0, behind_colon) + " " + std::string(value) + std::string(end);
    }
    const auto at = static_cast<std::size_t>(old.data() - line.data());
    return line.substr(0, at) + std::string(value) + line.substr(at + old.size());
}

/// The number behind a key at the start of `text`: white space, colon, white space, digits.
std::optional<std::uint64_t> number_behind(std::string_view text) {
    text = trim(text);
    if (!text.starts_with(':')) return {};
    return leading_number(trim(text.substr(1)));
}

}  // namespace

const ConfSection& ConfSection::section(std::string_view wanted) const {
    static const ConfSection kNone;
    const auto found = std::find_if(sections.begin(), sections.end(),
                                    [&](const ConfSection& one) { return one.name == wanted; });
    return found == sections.end() ? kNone : *found;
}

std::string ConfSection::value(std::string_view key, std::string_view fallback) const {
    const auto found = std::find_if(values.rbegin(), values.rend(),
                                    [&](const ConfValue& one) { return one.key == key; });
    return found == values.rend() ? std::string(fallback) : found->value;
}

std::uint64_t ConfSection::number(std::string_view key, std::uint64_t fallback) const {
    const std::string text = value(key);  // corosync uses strtoll(), which accepts a plus sign
    return parse_number(text.substr(text.starts_with('+') ? 1 : 0)).value_or(fallback);
}

Result<ConfSection> parse_as_corosync(std::string_view text) {
    Builder builder(true);
    for (std::size_t number = 1; !text.empty(); ++number) {
        CFSGATE_TRY(take_line(builder, without_end(take_until(text, '\n')), number));
    }
    return builder.finish();
}

Result<ConfSection> parse_corosync_conf(std::string_view text) {
    auto root = parse_as_corosync(text);
    if (root) return root;
    auto by_words = parse_words(text);
    return by_words ? std::move(by_words) : std::move(root);
}

std::string to_text(const ConfSection& root) {
    std::string text;
    append_content(text, root, "", "\n");
    return text;
}

Result<ConfText> ConfText::read(std::string_view text) {
    ConfText read;
    if (read.take(lines_of(text))) return read;
    const std::string normal = to_text(CFSGATE_TRY(parse_corosync_conf(text)));
    CFSGATE_TRY(read.take(lines_of(normal)));
    if (to_text(read.root()) != normal) {
        return fail(Errno::Invalid, "corosync and Proxmox VE would read different settings");
    }
    return read;
}

std::string ConfText::text() const {
    std::string text;
    for (const std::string& line : lines_) text += line;
    return text;
}

Status ConfText::take(std::vector<std::string> lines) {
    std::string text;
    for (const std::string& line : lines) text += line;
    root_ = CFSGATE_TRY(parse_as_corosync(text));
    lines_ = std::move(lines);
    return {};
}

/// The number of lines before the place where an entry of this rank belongs: by the alphabet where
/// the others are in that order, else at the end.
std::size_t ConfText::place_for(const ConfSection& parent,
                                const std::pair<std::string, std::string>& rank) const {
    struct Item {
        ConfLines lines;
        Rank rank;
    };
    const bool top = parent.blocks.empty();
    const ConfLines block = top ? ConfLines{0, lines_.size() + 1} : parent.blocks.back();
    std::vector<Item> items;
    for (const ConfValue& one : parent.values) {
        if (one.line > block.first) items.push_back({{one.line, one.line}, {one.key, ""}});
    }
    for (const ConfSection& one : parent.sections) {
        const ConfLines& lines = one.blocks.back();
        if (lines.first > block.first) items.push_back({lines, {one.name, index_of(one)}});
    }
    std::sort(items.begin(), items.end(),
              [](const Item& a, const Item& b) { return a.lines.first < b.lines.first; });
    const auto by_rank = [](const Item& a, const Item& b) { return a.rank < b.rank; };
    if (!std::is_sorted(items.begin(), items.end(), by_rank)) return block.last - 1;
    // Behind the entry before, so that a comment stays above the line that it is about.
    std::size_t place = items.empty() ? block.last - 1 : block.first;
    for (const Item& item : items) {
        if (rank < item.rank) break;
        place = item.lines.last;
        if (top && place < lines_.size() && is_blank(lines_[place])) ++place;
    }
    return place;
}

std::string ConfText::indentation_in(const ConfSection& parent) const {
    const auto indentation = [this](std::size_t line) {
        const std::string& text = lines_[line - 1];
        return text.substr(0, text.find_first_not_of(kBlanks));
    };
    if (!parent.values.empty()) return indentation(parent.values.back().line);
    if (!parent.sections.empty()) return indentation(parent.sections.back().blocks.back().first);
    return parent.blocks.empty() ? "" : indentation(parent.blocks.back().last) + "  ";
}

Status ConfText::set(const ConfSection& section, std::string_view key, std::string_view value) {
    CFSGATE_TRY(check_value(key, value));
    auto lines = lines_;
    const auto old = std::find_if(section.values.rbegin(), section.values.rend(),
                                  [&](const ConfValue& one) { return one.key == key; });
    if (old != section.values.rend()) {
        std::string& line = lines[old->line - 1];
        line = with_value(line, value);
    } else {
        const std::string line =
            indentation_in(section) + std::string(key) + ": " + std::string(value) + "\n";
        insert(lines, place_for(section, {std::string(key), ""}), {line});
    }
    return take(std::move(lines));
}

Status ConfText::add(const ConfSection& parent, const ConfSection& section) {
    CFSGATE_TRY(check_section(section));
    std::string text;
    append_section(text, section, indentation_in(parent));
    if (parent.blocks.empty()) text += "\n";
    auto lines = lines_;
    insert(lines, place_for(parent, {section.name, index_of(section)}), lines_of(text));
    return take(std::move(lines));
}

Status ConfText::remove(const ConfSection& section, std::string_view key) {
    std::vector<std::string> kept;
    for (std::size_t i = 0; i < lines_.size(); ++i) {
        const bool gone =
            std::any_of(section.values.begin(), section.values.end(),
                        [&](const ConfValue& one) { return one.key == key && one.line == i + 1; });
        if (!gone) kept.push_back(lines_[i]);
    }
    return take(std::move(kept));
}

Status ConfText::remove(const ConfSection& section) {
    const bool top = std::any_of(root_.sections.begin(), root_.sections.end(),
                                 [&](const ConfSection& one) { return &one == &section; });
    std::vector<std::string> kept;
    for (std::size_t i = 0; i < lines_.size(); ++i) {
        const bool behind = i > 0 && is_within(i, section.blocks);
        if (is_within(i + 1, section.blocks) || (top && behind && is_blank(lines_[i]))) continue;
        kept.push_back(lines_[i]);
    }
    return take(std::move(kept));
}

std::optional<std::uint64_t> config_version_of(std::string_view text) {
    constexpr std::string_view kKey = "config_version";
    for (auto at = text.find(kKey); at != std::string_view::npos; at = text.find(kKey, at + 1)) {
        const auto number = number_behind(text.substr(at + kKey.size()));
        if (number) return *number == 0 ? std::nullopt : number;
    }
    return {};
}

std::optional<std::string> cluster_name_of(std::string_view text) {
    constexpr std::string_view kKey = "cluster_name:";
    while (!text.empty()) {
        const std::string_view line = trimmed(without_end(take_until(text, '\n')));
        if (!line.starts_with(kKey)) continue;
        const std::string_view value = trimmed(line.substr(kKey.size()));
        if (!value.empty()) return std::string(value);
    }
    return {};
}

std::vector<std::string> link_addresses_of(std::string_view text) {
    std::vector<std::string> addresses;
    const auto parsed = parse_corosync_conf(text);
    if (!parsed) return addresses;
    for (const ConfSection& node : parsed->section("nodelist").sections) {
        for (const ConfValue& one : node.values) {
            if (one.key.starts_with("ring") && one.key.ends_with("_addr"))
                addresses.push_back(one.value);
        }
    }
    return addresses;
}

bool is_loopback_link(std::string_view address) {
    return address.starts_with("127.") || address == "::1";
}

bool is_example(std::string_view text) {
    const auto addresses = link_addresses_of(text);
    return !addresses.empty() && std::ranges::all_of(addresses, is_loopback_link);
}

}  // namespace cfsgate
