// SPDX-License-Identifier: Apache-2.0
#include "store/history/notes.h"

#include <iterator>
#include <utility>

#include "store/change/record.h"
#include "store/files/journal_reader.h"
#include "store/model/origin.h"

namespace cfsgate::store {

Result<std::vector<Note>> read_notes(const std::string& directory, std::uint64_t store_id,
                                     std::uint32_t since, std::size_t most) {
    const JournalReader journal = CFSGATE_TRY(JournalReader::open(directory, store_id));
    const auto& segments = journal.segments();
    std::vector<std::vector<Note>> found;  // by segment, the newest first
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
        const auto take = [&](Sequence, std::string_view payload) -> Result<bool> {
            if (is_takeover_record(payload)) return true;
            const bool is_old = CFSGATE_TRY(decode_record_head(payload)).time < since;
            if (std::exchange(first, false)) too_old = is_old;
            if (is_old) return true;
            const JournalRecord record = CFSGATE_TRY(decode_journal_record(payload));
            if (record.note.empty()) return true;
            ChangeNote note = CFSGATE_TRY(decode_change_note(record.note));
            if (!note.reply.empty()) notes.push_back({record.stamp.time, std::move(note.reply)});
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
    return notes;
}

}  // namespace cfsgate::store
