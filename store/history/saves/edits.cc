// SPDX-License-Identifier: Apache-2.0
#include "store/history/saves/edits.h"

#include <algorithm>
#include <map>
#include <utility>

#include "store/model/path.h"

namespace cfsgate::store {
namespace {

/// Timestamps have a resolution of one second.
constexpr std::uint32_t kSameWriteSeconds = 1;
/// Proxmox VE applies pending changes at once where it can; allocating a disk takes a while.
constexpr std::uint32_t kPendingSeconds = 30;
/// A lock lasts for a whole snapshot, backup or migration.
constexpr std::uint32_t kGuestLockSeconds = 24 * 3600;

/// What a guest configuration says about an operation in progress.
struct GuestProgress {
    bool locked = false;
    std::vector<std::string_view> pending;  ///< the lines of that section
};

GuestProgress progress_in(const std::string& path, const std::optional<SavedEntry>& entry) {
    GuestProgress progress;
    if (!entry || !parse_guest_path(path)) return progress;
    std::string_view section;
    for (std::string_view rest = entry->text(); !rest.empty();) {
        const std::string_view line = rest.substr(0, rest.find('\n'));
        rest.remove_prefix(std::min(rest.size(), line.size() + 1));
        if (line.starts_with('[')) {
            section = line;
        } else if (section.empty()) {
            progress.locked = progress.locked || line.starts_with("lock:");
        } else if (!line.empty() && (section == "[PENDING]" || section == "[pve:pending]")) {
            progress.pending.push_back(line);
        }
    }
    return progress;
}

bool is_blank(const std::optional<SavedEntry>& entry) {
    return !entry || (!entry->is_directory() && entry->size == 0);
}

bool is_same_author(const Edit& edit, const Save& save) {
    return edit.stamp.node == save.stamp.node && edit.origin.user == save.origin.user &&
           edit.origin.login == save.origin.login && edit.origin.uid == save.origin.uid &&
           edit.origin.host == save.origin.host;
}

/// Whether `save` applies a pending change that `edit` added.
bool applies_pending(const Edit& edit, const Save& save) {
    const auto has = [](const GuestProgress& progress, std::string_view line) {
        return std::find(progress.pending.begin(), progress.pending.end(), line) !=
               progress.pending.end();
    };
    const GuestProgress before = progress_in(edit.path, edit.before);
    const GuestProgress between = progress_in(edit.path, edit.after);
    const GuestProgress after = progress_in(edit.path, save.after);
    return std::any_of(between.pending.begin(), between.pending.end(), [&](std::string_view line) {
        return !has(before, line) && !has(after, line);
    });
}

bool continues_edit(const Edit& edit, const Save& save) {
    if (edit.transferred || save.kind == SaveKind::Transferred) return false;
    const std::uint32_t seconds =
        std::max(save.stamp.time, edit.stamp.time) - std::min(save.stamp.time, edit.stamp.time);
    const bool deletes = !save.after && save.other_path.empty();
    // A migration ends on another node. A guest that is deleted while locked must stay undoable.
    if (progress_in(edit.path, edit.after).locked && !(deletes && !edit.before)) {
        return seconds <= kGuestLockSeconds;
    }
    if (!is_same_author(edit, save)) return false;
    if (save.after && seconds <= kPendingSeconds && applies_pending(edit, save)) return true;
    if (seconds > kSameWriteSeconds) return false;
    if (save.after) {
        const bool only_touches = edit.after && edit.after->content == save.after->content;
        return is_blank(edit.after) || save.kind == SaveKind::Partial || only_touches;
    }
    // A temporary file is renamed, or it is an editor's copy, or it never had content.
    return !edit.before && (!save.other_path.empty() || !edit.moved_from.empty() ||
                            (is_blank(edit.after) && edit.after));
}

bool is_same_content(const std::optional<SavedEntry>& one, const std::optional<SavedEntry>& other) {
    if (!one || !other) return !one && !other;
    if (one->type != other->type) return false;
    return one->is_directory() || (!one->purged && !other->purged && one->text() == other->text());
}

void extend_edit(Edit& edit, const Save& save) {
    edit.after = save.after;
    edit.moved_to = save.after ? "" : save.other_path;
    edit.sequence = save.sequence;
    edit.version = save.version;
    edit.stamp = save.stamp;
    edit.origin = save.origin;
    edit.saves += 1;
}

/// Makes one edit of the two that a rename to a new name produced.
void join_moves(std::vector<Edit>& edits) {
    std::map<Sequence, Edit*> sources;
    for (Edit& edit : edits) {
        if (!edit.moved_to.empty()) sources.emplace(edit.sequence, &edit);
    }
    for (Edit& target : edits) {
        const auto found = sources.find(target.first);
        if (target.moved_from.empty() || found == sources.end()) continue;
        Edit& source = *found->second;
        if (!target.after) {
            // The entry was deleted or moved again at once.
            source.moved_to = target.moved_to;
            continue;
        }
        target.before = std::exchange(source.before, std::nullopt);
        target.first = source.first;
        target.first_time = source.first_time;
        target.saves += source.saves - 1;
        if (!target.before) target.moved_from = source.moved_from;
    }
}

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

EditKind Edit::kind() const {
    if (!after) return moved_to.empty() ? EditKind::Delete : EditKind::Move;
    if (!moved_from.empty()) return EditKind::Move;
    return before ? EditKind::Modify : EditKind::Create;
}

bool Edit::changes_content() const {
    if (kind() == EditKind::Move && (!before || !after)) return false;
    return !is_same_content(before, after);
}

bool Edit::leaves_guest_locked() const { return progress_in(path, after).locked; }

std::uint32_t continuation_seconds(const std::string& path,
                                   const std::optional<SavedEntry>& entry) {
    const GuestProgress progress = progress_in(path, entry);
    if (progress.locked) return kGuestLockSeconds;
    return progress.pending.empty() ? kSameWriteSeconds : kPendingSeconds;
}

std::vector<Edit> group_into_edits(const std::vector<Save>& saves) {
    std::vector<Edit> edits;
    std::unordered_map<std::string, std::size_t> latest;
    for (const Save& save : saves) {
        if (save.kind == SaveKind::Jump) continue;
        const auto found = latest.find(save.path);
        if (found == latest.end() || !continues_edit(edits[found->second], save)) {
            latest[save.path] = edits.size();
            edits.push_back({.path = save.path,
                             .moved_from = save.before ? "" : save.other_path,
                             .before = save.before,
                             .first = save.sequence,
                             .first_time = save.stamp.time,
                             .transferred = save.kind == SaveKind::Transferred});
        }
        extend_edit(edits[latest[save.path]], save);
    }
    join_moves(edits);
    std::erase_if(edits, [](const Edit& edit) {
        const bool arrived = edit.after && !edit.moved_from.empty();
        return !arrived && is_same_content(edit.before, edit.after);
    });
    std::stable_sort(edits.begin(), edits.end(), [](const Edit& one, const Edit& other) {
        return one.sequence > other.sequence;
    });
    return edits;
}

}  // namespace cfsgate::store
