// SPDX-License-Identifier: Apache-2.0
#include "clients/git/commits.h"

#include <algorithm>
#include <cctype>
#include <ctime>

#include "clients/git/repository.h"
#include "clients/terminal/change.h"
#include "store/base/fnv1a.h"
#include "store/base/numbers.h"
#include "store/base/quoting.h"
#include "store/base/text.h"
#include "store/model/path.h"
#include "store/model/path_rules.h"
#include "store/pve/export_filter.h"

namespace cfsgate::clients::git {
namespace {

constexpr const char* kCommitter = "cfsgate <cfsgate@localhost>";
constexpr std::string_view kPositionTrailer = "Cfsgate-Position: ";

std::string trailer(const char* key, std::string_view value) {
    return std::string(key) + ": " + printable(value) + "\n";
}

std::string position_trailer(const ExportPosition& position) {
    std::string text = std::string(kPositionTrailer) + std::to_string(kPositionFormat);
    for (const std::uint64_t number :
         {position.store, position.sequence, position.version, position.digest})
        text += " " + std::to_string(number);
    for (const std::uint64_t inode : position.withheld) text += " " + std::to_string(inode);
    return text + "\n";
}

/// Whether Git could take the name for .git or one of its control files, on any file system. Windows
/// has backslashes and short names such as GIT~1, and macOS ignores some characters outside ASCII.
bool is_reserved_name(std::string_view name) {
    std::string folded = "\\";
    for (const char letter : name) {
        const auto byte = static_cast<unsigned char>(letter);
        if (std::isdigit(byte) != 0 && folded.back() == '~') return true;
        if (byte < 0x80) folded += static_cast<char>(std::tolower(byte));
    }
    return folded.find("\\.git") != std::string::npos;
}

/// Percent-encodes reserved names, and quotes the result for fast-import.
std::string quoted_git_path(std::string_view path) {
    std::string text;
    for (const std::string_view name : path_components(path)) {
        text += text.empty() ? '"' : '/';
        const bool is_reserved = is_reserved_name(name);
        for (const char letter : name) {
            switch (letter) {
                case '%': text += "%25"; break;
                case '.': text += is_reserved ? "%2E" : "."; break;
                case '~': text += is_reserved ? "%7E" : "~"; break;
                case '\n': text += "\\n"; break;
                case '"': text += "\\\""; break;
                case '\\': text += "\\\\"; break;
                default: text += letter;
            }
        }
    }
    return text + '"';
}

std::string data_command(const std::string& bytes) {
    return "data " + std::to_string(bytes.size()) + "\n" + bytes + "\n";
}

std::string identity_of(const responses::EditedFile& edit) {
    const auto as_text = [](std::string_view text) {
        std::string result = printable(text);
        std::ranges::replace_if(
            result, [](char letter) { return letter == '<' || letter == '>'; }, '?');
        return result;
    };
    const std::string name = edit.by ? as_text(author_name(*edit.by)) : "unknown";
    const std::string node = as_text(edit.node_name.value_or(""));
    return name + " <" + (name == responses::kUnknownUser ? "unknown" : name) +
           (node.empty() || name.find('@') != std::string::npos ? "" : "@" + node) + ">";
}

/// Not even the name of a credential is exported.
std::string action_line(const responses::EditedFile& file) {
    const auto shown = [](const std::string& path) {
        return is_secret_path(path) ? "(a credential)" : printable(path);
    };
    return file.what + " " + (file.moved_from ? shown(*file.moved_from) + " -> " : "") +
           shown(file.path) + (file.moved_to ? " -> " + shown(*file.moved_to) : "");
}

std::string edit_message(std::span<const responses::EditedFile> files) {
    const responses::EditedFile& edit = files.front();
    std::string text = edit.transferred ? "state transfer" : action_line(edit);
    if (!edit.transferred && files.size() > 1)
        text += " and " + std::to_string(files.size() - 1) + " more";
    text += "\n\n";
    if (edit.transferred || files.size() > 1) {
        for (const responses::EditedFile& file : files) text += action_line(file) + "\n";
        text += "\n";
    }
    text += trailer("Edit", std::to_string(edit.version));
    if (!edit.transferred) text += trailer("Node", edit.node_name.value_or(""));
    if (edit.by) text += trailer("By", who_text(edit));
    if (edit.by && edit.by->task) text += trailer("Task", *edit.by->task);
    return text;
}

/// Empty if `found` is exactly what was exported.
std::string gap_between(const ExportPosition& exported, const ExportPosition& found) {
    if (found.store != exported.store) return "the store was replaced";
    if (found.sequence > exported.sequence)
        return "the edits up to this state have expired or are unreadable";
    if (found.sequence < exported.sequence || found.version != exported.version)
        return "the store was rolled back or repaired";
    if (found.digest == exported.digest) return "";
    if (exported.format == 1) return "from here on, only values known to be harmless are exported";
    return "history differs from the last commit, as after a purge, a repair or a change of "
           "history-ignore or export-show";
}

}  // namespace

Result<ExportPosition> read_position(std::string_view tip) {
    const auto foreign = [] {
        return fail(Errno::Invalid,
                    "the last commit of the branch main was not written by cfsgate; move it to "
                    "another branch, or name a new directory");
    };
    while (tip.ends_with('\n')) tip.remove_suffix(1);
    const std::string_view line = tip.substr(tip.rfind('\n') + 1);
    if (!tip.starts_with(kCommitter) || !line.starts_with(kPositionTrailer)) return foreign();
    std::vector<std::uint64_t> numbers;
    for (const std::string_view word : split_words(line.substr(kPositionTrailer.size()))) {
        const auto number = parse_number(word);
        if (!number) return foreign();
        if (numbers.empty() && *number != 1 && *number != kPositionFormat)
            return fail(Errno::NotSupported,
                        "it has format " + std::string(word) + ", which needs a newer cfsgate");
        numbers.push_back(*number);
    }
    if (numbers.size() < 5) return foreign();
    return ExportPosition{
        numbers[1], numbers[2], numbers[3], numbers[4], {numbers.begin() + 5, numbers.end()},
        numbers[0]};
}

CommitWriter::CommitWriter(const std::optional<ExportPosition>& exported,
                           const responses::SavedState& state)
    : position_{state.store, state.point.sequence, state.point.version},
      has_parent_(exported.has_value()) {
    // Inodes keep their numbers in backups and on other nodes.
    if (exported) position_.withheld = exported->withheld;
    for (const responses::SavedFile& file : state.files) apply({file, state.point}, *state.body);
    TreeChanges changes = settle();
    if (exported) {
        std::string gap = gap_between(*exported, position_);
        if (gap.empty()) {
            gaps_.clear();  // the last commit already lacks the purged files
            return;
        }
        note_gap(std::move(gap));
    }
    changes.commands.insert(0, "deleteall\n");
    responses::Point point = state.point;
    // No change has produced the state of a new store.
    if (point.time == 0) point.time = std::time(nullptr);
    commit(kCommitter, "state at version " + std::to_string(point.version) + "\n\n", point,
           changes);
}

void CommitWriter::apply(const responses::Save& save, std::string_view body) {
    if (save.was_credential && save.file.inode) position_.withheld.insert(*save.file.inode);
    last_save_ = save.point;
    responses::SavedFile& file = pending_[save.file.path] = save.file;
    if (file.offset) file.data = body.substr(*file.offset, file.size.value_or(0));
}

CommitWriter::TreeChanges CommitWriter::settle() {
    TreeChanges changes;
    std::string writes;  // after the deletions, because a file can replace a directory
    for (auto& [path, file] : std::exchange(pending_, {})) {
        withheld_.erase(path);
        if (file.inode && position_.withheld.contains(*file.inode)) {
            withheld_.emplace(path, *file.inode);
            changes.trailers += trailer("Withheld", path);
            file.data.reset();
        } else if (file.inode && !file.data) {
            note_gap("the content of " + path + " was purged");
        }
        const auto old = files_.extract(path);
        if (old) {
            position_.digest -= old.mapped().digest;
            hidden_ -= old.mapped().hidden;
        }
        if (file.data) {
            const std::string& content = *file.data;
            const std::uint64_t digest = fnv1a(path + '\0' + content);
            std::uint64_t hidden = 0;
            for (std::size_t at = 0; (at = content.find(pve::kHiddenSecret, at)) != content.npos;
                 ++at)
                ++hidden;
            files_.emplace(path, ExportedFile{digest, hidden});
            hidden_ += hidden;
            position_.digest += digest;
            if (old && old.mapped().digest == digest) continue;
            writes += "M 644 inline " + quoted_git_path(path) + "\n" + data_command(content);
        } else if (old) {
            changes.commands += "D " + quoted_git_path(path) + "\n";
        } else {
            continue;
        }
        changes.paths.push_back(path);
    }
    changes.commands += writes;
    position_.withheld.clear();
    for (const auto& [path, inode] : withheld_) position_.withheld.insert(inode);
    return changes;
}

void CommitWriter::commit_edit(std::span<const responses::EditedFile> files) {
    const responses::EditedFile& edit = files.front();
    if (edit.transferred) note_gap("only the net result of these edits is known");
    const TreeChanges changes = settle();
    std::set<std::string_view> own;
    for (const responses::EditedFile& file : files) {
        own.insert(file.path);
        if (file.moved_from) own.insert(*file.moved_from);
    }
    std::string text = edit_message(files);
    for (const std::string& path : changes.paths) {
        if (!own.contains(path)) text += trailer("Concurrent", path);
    }
    commit(identity_of(edit), std::move(text), {edit.sequence, edit.version, edit.time}, changes);
}

void CommitWriter::commit_remainder() {
    const TreeChanges changes = settle();
    if (!changes.paths.empty())
        commit(kCommitter, "end of an operation without a net change\n\n", last_save_, changes);
}

void CommitWriter::commit(const std::string& author, std::string text,
                          const responses::Point& point, const TreeChanges& changes) {
    position_.sequence = point.sequence;
    position_.version = point.version;
    commit_count_ += 1;
    gap_count_ += gaps_.empty() ? 0U : 1U;
    for (const std::string& gap : std::exchange(gaps_, {})) text += trailer("Gap", gap);
    text += changes.trailers + position_trailer(position_);

    const bool names_parent = commands_.empty() && has_parent_;
    const std::string time = " " + std::to_string(point.time) + " +0000\n";
    commands_ += std::string("commit ") + kBranch + "\nauthor " + author + time + "committer " +
                 kCommitter + time + data_command(text);
    if (names_parent) commands_ += std::string("from ") + kBranch + "^0\n";
    commands_ += changes.commands;
    commands_ += "\n";
    has_parent_ = true;
}

std::string CommitWriter::take_commands() { return std::exchange(commands_, {}) + "done\n"; }

}  // namespace cfsgate::clients::git
