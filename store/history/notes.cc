// SPDX-License-Identifier: Apache-2.0
#include "store/history/notes.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "store/change/record.h"
#include "store/files/journal_reader.h"
#include "store/model/origin.h"
#include "store/model/path_rules.h"

namespace cfsgate::store {
namespace {

/// The record does not say which versions both trees had. But a tree that has a change differs from this
/// one only in entries with later versions. An entry's number is the version that created it.
void mark_contradicted(TakeoverRecord takeover, Sequence sequence, std::vector<Note>& notes) {
    Version differs_from(takeover.head.version.value() + 1);
    for (const Entry& entry : takeover.entries)
        differs_from = std::min(differs_from, entry.inode.version);
    std::ranges::sort(takeover.removed);
    for (Note& note : notes) {
        if (note.sequence > sequence) break;
        note.is_contradicted =
            note.is_contradicted || note.version >= differs_from ||
            std::ranges::binary_search(takeover.removed, InodeNumber(note.version.value()));
    }
}

}  // namespace

Result<std::vector<Note>> read_notes(const std::string& directory, std::uint64_t store_id,
                                     std::uint32_t since, std::size_t most) {
    const JournalReader journal = CFSGATE_TRY(JournalReader::open(directory, store_id));
    const auto& segments = journal.segments();
    std::vector<std::vector<Note>> found;  // by segment, the newest first
    // They can be large, so they are decoded only if a note precedes them.
    std::vector<std::pair<const JournalSegment*, Sequence>> takeovers;
    std::size_t count = 0;
    bool too_old = false;
    for (auto segment = segments.rbegin(); segment != segments.rend() && !too_old && count < most;
         ++segment) {
        // Its notes may be among the last ones.
        const auto& unreadable = journal.unreadable();
        if (!unreadable.empty() && unreadable.back().number > segment->number) {
            return tl::unexpected(unreadable.back().why);
        }
        std::vector<Note>& notes = found.emplace_back();
        bool first = true;
        const auto take = [&](Sequence sequence, std::string_view payload) -> Result<bool> {
            if (is_takeover_record(payload)) {
                takeovers.emplace_back(&*segment, sequence);
                return true;
            }
            const bool is_old = CFSGATE_TRY(decode_record_head(payload)).time < since;
            if (std::exchange(first, false)) too_old = is_old;
            if (is_old) return true;
            const JournalRecord record = CFSGATE_TRY(decode_journal_record(payload));
            if (record.note.empty()) return true;
            ChangeNote note = CFSGATE_TRY(decode_change_note(record.note));
            if (note.reply.empty()) return true;
            notes.push_back({record.stamp.time, std::move(note.reply), sequence, record.version,
                             changes_configuration(record.operation)});
            return true;
        };
        CFSGATE_TRY(journal.read_forward(*segment, segment->first, take));
        count += notes.size();
    }
    std::vector<Note> notes;
    for (auto part = found.rbegin(); part != found.rend(); ++part) {
        std::move(part->begin(), part->end(), std::back_inserter(notes));
    }
    if (notes.size() > most) {
        notes.erase(notes.begin(), notes.end() - static_cast<std::ptrdiff_t>(most));
    }
    for (const auto& [segment, at] : takeovers) {
        if (notes.empty() || at < notes.front().sequence) continue;
        const auto mark = [&](Sequence sequence, std::string_view payload) -> Result<bool> {
            mark_contradicted(CFSGATE_TRY(decode_takeover_record(payload)), sequence, notes);
            return false;
        };
        CFSGATE_TRY(journal.read_forward(*segment, at, mark));
    }
    return notes;
}

}  // namespace cfsgate::store
