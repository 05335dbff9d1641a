// SPDX-License-Identifier: Apache-2.0
#include "store/history/saves/edits.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "store/model/path_rules.h"

namespace cfsgate::store {
namespace {

/// Sums up the saves of one operation by path.
class FileEdits {
public:
    void add(const DigestedSave& save) {
        const auto [latest, is_new] = latest_.try_emplace(save.path, files_.size());
        if (is_new ||
            !is_same_content(files_[latest->second].after, files_[latest->second].after_facts,
                             save.before, save.before_facts)) {
            if (!is_new) interrupted_.insert(save.path);
            latest->second = files_.size();
            const bool has_version = save.kind != SaveKind::Transferred;
            files_.push_back(
                {.path = save.path,
                 .before = save.before,
                 .previous = Sequence(save.sequence.value() - 1),
                 .previous_version = Version(has_version ? save.version.value() - 1 : 0),
                 .before_facts = save.before_facts});
        }
        FileEdit& file = files_[latest->second];
        file.after = save.after;
        file.after_facts = save.after_facts;
        file.sequence = save.sequence;
        file.version = save.version;
        file.time = save.stamp.time;
        if (file.saves == 0 || save.kind != SaveKind::Partial) file.saves += 1;
        file.is_in_place = file.is_in_place && save.hints.writer_pid == 0;
        const std::string_view lock = save.after_facts.lock;
        if (!lock.empty() && lock != save.before_facts.lock) file.guest_lock = lock;
        if (!save.after) {
            file.moved_to = save.other_path;
        } else if (!save.other_path.empty()) {
            note_arrival(file, save);
        }
    }

    std::vector<FileEdit> finish() {
        for (FileEdit& file : files_) {
            if (file.after) file.moved_to.clear();
            if (!file.after || file.before) file.moved_from.clear();
        }
        for (FileEdit& file : files_) join_move(file);
        std::erase_if(files_, [this](const FileEdit& file) {
            return file.moved_from.empty() &&
                   (is_same_content(file.before, file.before_facts, file.after, file.after_facts) ||
                    only_locks(file));
        });
        std::ranges::stable_sort(files_, {}, &FileEdit::sequence);
        return std::move(files_);
    }

private:
    void note_arrival(FileEdit& file, const DigestedSave& save) {
        file.moved_from = save.other_path;
        if (classify_path(save.other_path) == PathClass::Credentials) file.was_credential = true;
        const auto source = latest_.find(save.other_path);
        if (source == latest_.end()) return;
        // It has only passed through that path.
        const FileEdit& through = files_[source->second];
        if (through.was_credential) file.was_credential = true;
        if (!through.before) file.moved_from = through.moved_from;
    }

    /// Makes one entry of the two that a rename to a new name has produced.
    void join_move(FileEdit& target) {
        const auto found = latest_.find(target.moved_from);
        if (found == latest_.end()) return;
        FileEdit& source = files_[found->second];
        if (source.after || !source.before) return target.moved_from.clear();
        target.before = std::exchange(source.before, std::nullopt);
        target.before_facts = source.before_facts;
        target.previous = source.previous;
        target.previous_version = source.previous_version;
        target.saves += source.saves - 1;
        target.is_in_place = target.is_in_place && source.is_in_place;
        target.guest_lock = source.guest_lock;
    }

    /// The two halves of a backup, with somebody else's edit in between.
    bool only_locks(const FileEdit& file) const {
        return interrupted_.contains(file.path) && parse_guest_path(file.path) && file.before &&
               file.after && !file.before->purged && !file.after->purged &&
               file.before_facts.digest_without_lock == file.after_facts.digest_without_lock;
    }

    std::vector<FileEdit> files_;
    std::map<std::string, std::size_t> latest_;
    std::set<std::string> interrupted_;
};

}  // namespace

std::string_view to_string(EditKind kind) {
    switch (kind) {
        case EditKind::Create: return "create";
        case EditKind::Modify: return "modify";
        case EditKind::Delete: return "delete";
        case EditKind::Move: return "move";
    }
    return "unknown";
}

EditKind FileEdit::kind() const {
    if (!after) return moved_to.empty() ? EditKind::Delete : EditKind::Move;
    if (!moved_from.empty()) return EditKind::Move;
    return before ? EditKind::Modify : EditKind::Create;
}

Edit make_edit(const std::vector<DigestedSave>& saves, const SaveGroup& group) {
    const Save& last = saves[group.saves.back()];
    const Save* author = &saves[group.saves.front()];
    Edit edit{.files = {},
              .sequence = last.sequence,
              .version = last.version,
              .time = last.stamp.time,
              .first_time = author->stamp.time,
              .transferred = last.kind == SaveKind::Transferred};
    FileEdits files;
    Sequence record;
    for (const std::size_t index : group.saves) {
        const DigestedSave& save = saves[index];
        files.add(save);
        if (std::exchange(record, save.sequence) != save.sequence) ++edit.records;
        // The process that starts a task reserves the guest first, but only the task has the user.
        if (save.stamp.node == author->stamp.node && save.origin.mark.is_task() &&
            !author->origin.mark.is_task()) {
            author = &save;
        }
    }
    edit.files = files.finish();
    std::set<std::string_view> paths;
    for (const FileEdit& file : edit.files) paths.insert({file.path, file.moved_from});
    for (const OtherBeginning& other : group.other_beginnings) {
        if (paths.erase(other.path) > 0) edit.other_beginnings.push_back(other);
    }
    edit.node = author->stamp.node;
    edit.origin = author->origin;
    return edit;
}

void select_files(Edit& edit, const std::function<bool(const std::string& path)>& selects) {
    std::set<std::string> others;
    for (FileEdit& file : edit.files) {
        if (selects(file.path)) continue;
        if (file.moved_from.empty() || !selects(file.moved_from)) {
            others.insert(file.path);
            continue;
        }
        // The file has left the selection, so only its departure is listed.
        file.moved_to = std::exchange(file.path, std::exchange(file.moved_from, {}));
        file.after.reset();
        file.after_facts = {};
    }
    std::erase_if(edit.files, [&](const FileEdit& file) { return others.contains(file.path); });
    edit.other_paths.assign(others.begin(), others.end());
}

}  // namespace cfsgate::store
