// SPDX-License-Identifier: Apache-2.0
//
// Text, one "key value" a line: format 1; journal, the number of the last segment and a record that is
// known to be written (earlier versions: none); store and fsid in hex; begins empty|snapshot; state
// clean|in-use|filling; boot; former, where there are any, fsids with spaces between; tree, where clean,
// the bytes of tree.mdb and the CRC-32C of each piece of it (file_sum.h), in hex; "config.db copied"
// after a clean stop that has left a copy of the tree there; "manifest 1" and file names, which
// earlier versions ignore and drop; and last sum, the CRC-32C of all before it
// (earlier versions: none). While files are exchanged it says "exchange" and how far that is instead
// (exchange.cc).
#include "store/files/state_file.h"

#include <map>
#include <optional>
#include <sstream>
#include <utility>

#include "store/base/crc32c.h"
#include "store/base/files.h"
#include "store/base/numbers.h"
#include "store/base/text.h"
#include "store/files/file_io.h"

namespace cfsgate::store {
namespace {

std::string hex(std::uint64_t value) { return hex_digits(value, 16); }

constexpr int kHex = 16;
constexpr int kDecimal = 10;

Result<std::vector<std::uint64_t>> parse_numbers(std::string_view text, int base = kHex) {
    std::vector<std::uint64_t> numbers;
    while (!text.empty()) {
        const auto number = parse_number(take_until(text, ' '), base);
        if (!number) return fail(Errno::Corrupt);
        numbers.push_back(*number);
    }
    return numbers;
}

Result<JournalMark> parse_mark(const std::string& text) {
    const auto numbers = CFSGATE_TRY(parse_numbers(text, kDecimal));
    if (numbers.empty()) return JournalMark{};
    if (numbers.size() != 2) return fail(Errno::Corrupt);
    return JournalMark{numbers[0], Sequence(numbers[1])};
}

constexpr std::string_view kManifestFormat = "1";

/// A manifest in another format counts as absent.
std::optional<std::vector<std::string>> parse_manifest(const std::string& text) {
    std::istringstream words(text);
    std::string word;
    if (!(words >> word) || word != kManifestFormat) return {};
    std::vector<std::string> names;
    while (words >> word) names.push_back(word);
    return names;
}

std::string sum_line(std::string_view text) { return "sum " + hex(Crc32c::of(text)) + "\n"; }

/// Earlier versions wrote neither a sum nor the journal's end, which stands at the beginning: so a
/// file that was cut is not taken for one of theirs.
bool is_whole(const std::string& text) {
    const std::size_t at = text.rfind("\nsum ");
    if (at == std::string::npos) return text.find("\njournal ") == std::string::npos;
    return text.substr(at + 1) == sum_line(std::string_view(text).substr(0, at + 1));
}

std::map<std::string, std::string> parse_lines(std::string_view text) {
    std::map<std::string, std::string> fields;
    while (!text.empty()) {
        const std::string line(take_until(text, '\n'));
        const std::size_t space = line.find(' ');
        if (space != std::string::npos) fields[line.substr(0, space)] = line.substr(space + 1);
    }
    return fields;
}

constexpr std::pair<StateFile::Word, std::string_view> kWords[] = {
    {StateFile::Word::Clean, "clean"},
    {StateFile::Word::InUse, "in-use"},
    {StateFile::Word::Filling, "filling"},
};

std::optional<StateFile::Word> parse_word(std::string_view text) {
    for (const auto& [word, name] : kWords) {
        if (name == text) return word;
    }
    return {};
}

}  // namespace

Result<StateFile> read_state_file(const std::string& directory) {
    const std::string path = directory + "/" + kStateFileName;
    const std::string text = CFSGATE_TRY(read_file(path));
    auto fields = parse_lines(text);
    if (fields.contains("exchange") || fields.contains("repair")) {
        return fail(
            Errno::Corrupt,
            path + ": a store replacement was interrupted; start the daemon or run cfsgate repair");
    }
    if (is_whole(text) && fields.contains("format") && fields["format"] != "1") {
        return fail(Errno::Corrupt, path + ": format " + fields["format"] +
                                        " was written by a newer release; reinstall that release");
    }
    StateFile state;
    const auto journal = parse_mark(fields["journal"]);
    const auto store = parse_number(fields["store"], kHex);
    const auto file_system = parse_number(fields["fsid"], kHex);
    const auto former = parse_numbers(fields["former"]);
    const auto word = parse_word(fields["state"]);
    const auto tree = parse_numbers(fields["tree"]);
    const std::string begins = fields["begins"];
    if (fields["format"] != "1" || !is_whole(text) || !journal || !store || !file_system ||
        !former || !word || !tree || (begins != "empty" && begins != "snapshot")) {
        return fail(Errno::Corrupt, path + ": not a valid cfsgate state file");
    }
    state.journal = *journal;
    state.ids = {*store, *file_system};
    state.former = *former;
    state.word = *word;
    state.boot_id = fields["boot"];
    state.from_empty = begins == "empty";
    state.has_copy = state.clean() && fields["config.db"] == "copied";
    state.manifest = parse_manifest(fields["manifest"]);
    if (!tree->empty()) {
        state.tree.emplace();
        state.tree->bytes = tree->front();
        for (std::size_t i = 1; i < tree->size(); ++i) {
            state.tree->pieces.push_back(static_cast<std::uint32_t>((*tree)[i]));
        }
    }
    return state;
}

Status write_state_file(const std::string& directory, const StateFile& state) {
    std::string text = "format 1\n";
    text += "journal " + std::to_string(state.journal.segment) + " " +
            std::to_string(state.journal.last.value()) + "\n";
    text += "store " + hex(state.ids.store) + "\n";
    text += "fsid " + hex(state.ids.file_system) + "\n";
    if (!state.former.empty()) {
        text += "former";
        for (const std::uint64_t id : state.former) text += " " + hex(id);
        text += "\n";
    }
    text += state.from_empty ? "begins empty\n" : "begins snapshot\n";
    for (const auto& [word, name] : kWords) {
        if (word == state.word) text += "state " + std::string(name) + "\n";
    }
    if (state.word == StateFile::Word::InUse) text += "boot " + state.boot_id + "\n";
    if (state.clean() && state.tree) {
        text += "tree " + hex(state.tree->bytes);
        for (const std::uint32_t piece : state.tree->pieces) text += " " + hex(piece);
        text += "\n";
    }
    if (state.clean() && state.has_copy) text += "config.db copied\n";
    if (state.manifest) {
        text += "manifest " + std::string(kManifestFormat);
        for (const std::string& name : *state.manifest) text += " " + name;
        text += "\n";
    }
    return replace_file(directory, kStateFileName, text + sum_line(text));
}

std::string system_boot_id() {
    auto read = read_small_file("/proc/sys/kernel/random/boot_id");
    std::string id = read ? std::move(*read) : std::string();
    while (!id.empty() && id.back() == '\n') id.pop_back();
    return id;
}

}  // namespace cfsgate::store
