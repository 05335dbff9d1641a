// SPDX-License-Identifier: Apache-2.0
#include "store/files/journal_tail.h"

#include <utility>

#include "store/files/journal_reader.h"

namespace cfsgate::store {

Result<JournalTail::Stretch> JournalTail::find_next() const {
    const Sequence next(last_.value() + 1);
    const JournalReader journal = CFSGATE_TRY(JournalReader::open(directory_, store_id_));
    for (const JournalSegment& segment : journal.segments()) {
        if (next < segment.first || next >= segment.end) continue;
        auto reader =
            CFSGATE_TRY(SegmentReader::open(directory_, segment.number, store_id_, index_));
        // A purge may have rewritten the segment.
        if (!reader.resume_at(place_)) CFSGATE_TRY(reader.seek(next));
        return Stretch{std::move(reader), segment.end};
    }
    return fail(Errno::NotFound,
                "journal record " + std::to_string(next.value()) + " is no longer retained");
}

Status JournalTail::read(Sequence upto, std::size_t most, const RecordSink& sink) {
    while (most > 0 && last_ < upto) {
        Stretch stretch = CFSGATE_TRY(find_next());
        const Sequence before = last_;
        for (; most > 0 && last_ < upto && stretch.reader.place().next < stretch.end; --most) {
            const auto payload = CFSGATE_TRY(stretch.reader.next());
            const Sequence sequence(stretch.reader.place().next.value() - 1);
            if (!payload || sequence.value() != last_.value() + 1) break;
            CFSGATE_TRY(sink(sequence, *payload));
            last_ = sequence;
            place_ = stretch.reader.place();
        }
        if (last_ == before) {
            return fail(Errno::Corrupt,
                        "journal record " + std::to_string(before.value() + 1) + " cannot be read");
        }
    }
    return {};
}

}  // namespace cfsgate::store
