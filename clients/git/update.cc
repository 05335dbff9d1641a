// SPDX-License-Identifier: Apache-2.0
// docs/internals/history.md specifies the commits.
#include "clients/git/update.h"

#include <algorithm>
#include <cctype>
#include <ctime>
#include <future>
#include <iterator>
#include <map>
#include <set>
#include <span>
#include <utility>

#include "clients/instance/control_client.h"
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
/// For one run of `git fast-import`, whose memory grows with its input.
constexpr std::size_t kImportBytes = 8UL << 20;
constexpr std::uint64_t kEditsPerPage = 2000;

// --- The position ---

/// How far an export is. The last line of each commit message holds it, so it moves with the branch.
struct ExportPosition {
    std::uint64_t store = 0;
    std::uint64_t sequence = 0;
    std::uint64_t version = 0;
    std::uint64_t digest = 0;  ///< of the commit's files
    /// The inodes of credentials that were renamed to other paths.
    std::set<std::uint64_t> withheld = {};
    std::uint64_t format = 0;  ///< as read; 0 without a branch
};

std::string position_trailer(const ExportPosition& position) {
    std::string text = std::string(kPositionTrailer) + std::to_string(kPositionFormat);
    for (const std::uint64_t number :
         {position.store, position.sequence, position.version, position.digest})
        text += " " + std::to_string(number);
    for (const std::uint64_t inode : position.withheld) text += " " + std::to_string(inode);
    return text + "\n";
}

/// `tip` is the committer of the branch's last commit on one line, then its message. It is empty
/// without a branch. Errors: Invalid for a commit that the export did not write; NotSupported for a
/// later format.
Result<ExportPosition> read_position(std::string_view tip) {
    const auto foreign = [] {
        return fail(Errno::Invalid,
                    "the last commit of the branch main was not written by cfsgate; move it to "
                    "another branch, or name a new directory");
    };
    if (tip.empty()) return ExportPosition();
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

// --- The text of a commit ---

std::string trailer(const char* key, std::string_view value) {
    return std::string(key) + ": " + printable(value) + "\n";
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
    const char* const net_result = edit.gap ? "gap in history" : "state transfer";
    std::string text = edit.transferred ? net_result : action_line(edit);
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

// --- The update ---

template <class Request>
Result<typename Request::Response> response_to(const std::string& control, const Request& request) {
    AnswerTo<Request> answer = ask(control, request);
    if (answer.error.name == "NotImplemented") return fail(Errno::NotSupported, kDaemonIsOlder);
    if (!answer.response) return fail(Errno::InputOutput, answer.error.text);
    auto response = answer.decoded();
    if constexpr (requires { request.raw; }) {
        // A daemon that ignores `raw` has the old filter. It can take over between two requests.
        if (!answer.response->contains("body_bytes"))
            return fail(Errno::NotSupported, kDaemonIsOlder);
        response.body = std::move(answer.body);
    }
    return response;
}

/// A locked guest, a pending change or an empty file. Every other edit is open for one second, but
/// waiting for that would omit an edit that was made just before the export.
bool is_in_progress(const responses::EditedFile& edit) {
    return edit.open_seconds > 1 && edit.time + edit.open_seconds >= std::time(nullptr);
}

/// Merges the edits, which delimit and describe the commits, with the saves, which fill them. Each
/// commit has the files as the saves up to its edit have left them.
class Exporter {
public:
    Exporter(const std::string& control, const Repository& repository)
        : control_(control), repository_(repository) {}

    Result<Update> run(const ExportPosition& exported) {
        CFSGATE_TRY(commit_base(exported));
        requests::FollowEdits request{{.since = "+" + std::to_string(position_.sequence),
                                       .count = kEditsPerPage,
                                       .wait_ms = 0},
                                      false,
                                      durable_};
        for (bool more = true; more;) {
            responses::EditFeed page = CFSGATE_TRY(response_to(control_, request));
            if (!page.gaps.empty()) gaps_.emplace_back("some edits from here on are unreadable");
            std::ranges::move(page.edits, std::back_inserter(waiting_));
            CFSGATE_TRY(commit_finished());
            request.since = page.cursor;
            more = page.more;
        }
        if (waiting_.empty()) CFSGATE_TRY(commit_remainder());
        if (!commands_.empty()) CFSGATE_TRY(start_import());
        if (import_.valid()) CFSGATE_TRY(import_.get());
        // Not `git gc`, whose memory and time grow with the whole history.
        if (update_.commits > 0)
            CFSGATE_TRY(repository_.run(
                {"maintenance", "run", "--auto", "--quiet", "--task=loose-objects"}));
        update_.version = position_.version;
        update_.is_waiting = !waiting_.empty();
        for (const auto& [path, file] : files_) update_.hidden += file.hidden;
        return update_;
    }

private:
    struct TreeChanges {
        std::string commands;
        std::vector<std::string> paths;
        std::string trailers;
    };

    struct ExportedFile {
        std::uint64_t digest = 0;
        std::uint64_t hidden = 0;
    };

    bool has_commit() const { return update_.previous_format != 0 || update_.commits > 0; }

    /// Commits the state to continue from, unless it is exactly what was exported. That of another
    /// store is its oldest.
    Status commit_base(const ExportPosition& exported) {
        update_.previous_format = exported.format;
        auto state =
            CFSGATE_TRY(response_to(control_, requests::SavedState{exported.sequence, true}));
        if (has_commit() && state.store != exported.store)
            state = CFSGATE_TRY(response_to(control_, requests::SavedState{.raw = true}));
        // Inodes keep their numbers in backups and on other nodes.
        position_ = {state.store, state.point.sequence, state.point.version, 0, exported.withheld};
        durable_ = state.durable;
        saves_ = {.end = position_.sequence, .more = true};
        for (const responses::SavedFile& file : state.files)
            apply({file, state.point}, *state.body);
        TreeChanges changes = settle();
        if (has_commit()) {
            gaps_.push_back(gap_between(exported, position_));
            if (gaps_.back().empty()) {
                gaps_.clear();  // the last commit already lacks the purged files
                return {};
            }
        }
        changes.commands.insert(0, "deleteall\n");
        // No change has produced the state of a new store.
        if (state.point.time == 0) state.point.time = std::time(nullptr);
        commit(kCommitter, "state at version " + std::to_string(position_.version) + "\n\n",
               state.point, changes);
        return {};
    }

    /// Leaves the newest edits in `waiting_` if they are in progress.
    Status commit_finished() {
        auto end = waiting_.end();
        while (end != waiting_.begin() && (end[-1].sequence > durable_ || is_in_progress(end[-1])))
            --end;
        for (auto first = waiting_.begin(), last = first; first != end; first = last) {
            while (last != end && last->sequence == first->sequence) ++last;
            CFSGATE_TRY(apply_saves_upto(first->sequence));
            commit_edit({first, last});
            if (commands_.size() > kImportBytes) CFSGATE_TRY(start_import());
        }
        waiting_.erase(waiting_.begin(), end);
        return {};
    }

    /// `files`: the entries of one edit, or those of one state transfer.
    void commit_edit(std::span<const responses::EditedFile> files) {
        const responses::EditedFile& edit = files.front();
        if (edit.transferred) gaps_.emplace_back("only the net result of these edits is known");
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
        commit(identity_of(edit), std::move(text), {edit.sequence, edit.version, edit.time},
               changes);
    }

    /// Commits the saves after the last edit, if they change a file. A backup that unlocks its guest
    /// after another edit leaves such saves.
    Status commit_remainder() {
        CFSGATE_TRY(apply_saves_upto(durable_));
        // A newer save can belong to the same operation as these.
        if (next_save_ < saves_.saves.size()) return {};
        const TreeChanges changes = settle();
        if (!changes.paths.empty())
            commit(kCommitter, "end of an operation without a net change\n\n", last_save_, changes);
        return {};
    }

    /// Stops at the first later save, if there is one.
    Status apply_saves_upto(std::uint64_t sequence) {
        while (true) {
            for (; next_save_ < saves_.saves.size(); ++next_save_) {
                if (saves_.saves[next_save_].point.sequence > sequence) return {};
                apply(saves_.saves[next_save_], *saves_.body);
            }
            if (!saves_.more) return {};
            saves_ = CFSGATE_TRY(
                response_to(control_, requests::Saves{.after = saves_.end, .raw = true}));
            next_save_ = 0;
            if (saves_.store != position_.store)
                return fail(Errno::Invalid,
                            "the store was replaced during the export; repeat the command");
        }
    }

    /// `body` is that of the save's response.
    void apply(const responses::Save& save, std::string_view body) {
        if (save.was_credential && save.file.inode) position_.withheld.insert(*save.file.inode);
        last_save_ = save.point;
        responses::SavedFile& file = pending_[save.file.path] = save.file;
        if (file.offset) file.data = body.substr(*file.offset, file.size.value_or(0));
    }

    /// Moves `pending_` into `files_`.
    TreeChanges settle() {
        TreeChanges changes;
        std::string writes;  // after the deletions, because a file can replace a directory
        for (auto& [path, file] : std::exchange(pending_, {})) {
            withheld_.erase(path);
            if (file.inode && position_.withheld.contains(*file.inode)) {
                withheld_.emplace(path, *file.inode);
                changes.trailers += trailer("Withheld", path);
                file.data.reset();
            } else if (file.inode && !file.data) {
                gaps_.push_back("the content of " + path + " was purged");
            }
            const auto old = files_.extract(path);
            if (old) position_.digest -= old.mapped().digest;
            if (file.data) {
                const std::string& content = *file.data;
                ExportedFile& now = files_[path] = {fnv1a(path + '\0' + content)};
                for (std::size_t at = 0;
                     (at = content.find(pve::kHiddenSecret, at)) != content.npos; ++at)
                    ++now.hidden;
                position_.digest += now.digest;
                if (old && old.mapped().digest == now.digest) continue;
                writes += "M 644 inline " + quoted_git_path(path) + "\n" + data_command(content);
            } else if (old) {
                changes.commands += "D " + quoted_git_path(path) + "\n";
            }
            if (file.data || old) changes.paths.push_back(path);
        }
        changes.commands += writes;
        position_.withheld.clear();
        for (const auto& [path, inode] : withheld_) position_.withheld.insert(inode);
        return changes;
    }

    /// `text` ends with its trailers, or with an empty line.
    void commit(const std::string& author, std::string text, const responses::Point& point,
                const TreeChanges& changes) {
        const bool names_parent = commands_.empty() && has_commit();
        position_.sequence = point.sequence;
        position_.version = point.version;
        update_.commits += 1;
        update_.gaps += gaps_.empty() ? 0U : 1U;
        for (const std::string& gap : std::exchange(gaps_, {})) text += trailer("Gap", gap);
        text += changes.trailers + position_trailer(position_);

        const std::string time = " " + std::to_string(point.time) + " +0000\n";
        commands_ += std::string("commit ") + kBranch + "\nauthor " + author + time + "committer " +
                     kCommitter + time + data_command(text);
        if (names_parent) commands_ += std::string("from ") + kBranch + "^0\n";
        commands_ += changes.commands;
        commands_ += "\n";
    }

    /// Git runs while the daemon filters the next saves. It moves the branch after the last command,
    /// or not at all. Returns the result of the previous import.
    Status start_import() {
        if (import_.valid()) CFSGATE_TRY(import_.get());
        import_ = std::async(std::launch::async, &Repository::run, &repository_,
                             std::vector<std::string>{"fast-import", "--quiet", "--done"},
                             std::exchange(commands_, {}) + "done\n");
        return {};
    }

    const std::string& control_;
    const Repository& repository_;
    std::uint64_t durable_ = 0;                   ///< the last record that may be exported
    std::vector<responses::EditedFile> waiting_;  ///< oldest first
    responses::Saves saves_;                      ///< the current page
    std::size_t next_save_ = 0;
    std::map<std::string, responses::SavedFile> pending_;  ///< their `data` is not encoded
    responses::Point last_save_;
    std::vector<std::string> gaps_;  ///< for the next commit

    // As of the last commit.
    ExportPosition position_;
    std::map<std::string, ExportedFile> files_;
    std::map<std::string, std::uint64_t> withheld_;  ///< inodes by path
    std::string commands_;                           ///< that Git has not got yet
    std::future<Result<std::string>> import_;
    Update update_;
};

}  // namespace

Result<Update> update_export(const std::string& control, const Repository& repository) {
    CFSGATE_TRY(repository.prepare());
    const std::string tip = CFSGATE_TRY(
        repository.run({"for-each-ref", "--format=%(committer)%0a%(contents)", kBranch}));
    const ExportPosition exported = CFSGATE_TRY(read_position(tip));
    return Exporter(control, repository).run(exported);
}

}  // namespace cfsgate::clients::git
