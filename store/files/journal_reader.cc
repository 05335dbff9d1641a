// SPDX-License-Identifier: Apache-2.0
#include "store/files/journal_reader.h"

#include <sys/stat.h>

#include <algorithm>
#include <utility>

namespace cfsgate::store {
namespace {

/// Moves `reader` to the record `before`, or to the end of the good ones. Returns the payloads that it
/// has passed in the last block.
Result<std::vector<std::string>> read_block_before(SegmentReader& reader, Sequence before) {
    reader.move_near(Sequence(before.value() - 1));
    std::vector<std::string> payloads;
    for (std::uint64_t kept = reader.place().block(); reader.place().next < before;) {
        const std::uint64_t block = reader.place().block();
        const auto payload = CFSGATE_TRY(reader.next());
        if (!payload) break;
        if (std::exchange(kept, block) != block) payloads.clear();
        payloads.emplace_back(*payload);
    }
    return payloads;
}

}  // namespace

void add_segment(std::vector<JournalSegment>& segments, JournalSegment newer) {
    if (!segments.empty()) segments.back().end = newer.first;
    segments.push_back(newer);
}

Result<JournalReader> JournalReader::open(const std::string& directory, std::uint64_t store_id,
                                          SharedIndex index) {
    auto reader = open(directory, store_id, CFSGATE_TRY(segment_numbers(directory)));
    if (reader && index) reader->index_ = std::move(index);
    return reader;
}

Result<JournalReader> JournalReader::open(const std::string& directory, std::uint64_t store_id,
                                          const std::vector<std::uint64_t>& numbers) {
    JournalReader reader(directory, store_id, {});
    for (const std::uint64_t number : numbers) {
        const std::string path = segment_path(directory, number);
        auto header = read_segment_header(directory, number);
        if (header && !header->belongs_to(store_id, number)) {
            header = fail(Errno::Corrupt, path + ": belongs to another store or journal position");
        }
        if (!header && !is_damage(header.error())) return tl::unexpected(std::move(header).error());
        if (!header) {
            reader.unreadable_.push_back({number, std::move(header).error()});
            continue;
        }
        add_segment(reader.segments_,
                    {.number = number, .first = header->first, .file_bytes = file_bytes(path)});
    }
    return reader;
}

const JournalSegment* JournalReader::find(std::uint64_t number) const {
    const auto found = std::find_if(segments_.begin(), segments_.end(),
                                    [&](const auto& segment) { return segment.number == number; });
    return found == segments_.end() ? nullptr : &*found;
}

Result<SegmentInfo> JournalReader::scan(const JournalSegment& segment,
                                        const RecordSink& sink) const {
    return scan_segment(directory_, segment.number, store_id_,
                        [&](Sequence sequence, std::string_view payload) -> Status {
                            if (sequence >= segment.end) return {};
                            return sink(sequence, payload);
                        });
}

Result<std::optional<EarlyEnd>> JournalReader::read_forward(const JournalSegment& segment,
                                                            Sequence from,
                                                            const RecordVisitor& visit) const {
    auto reader = CFSGATE_TRY(SegmentReader::open(directory_, segment.number, store_id_, index_));
    reader.move_near(from);
    while (reader.place().next < segment.end) {
        const Sequence sequence = reader.place().next;
        const auto payload = CFSGATE_TRY(reader.next());
        if (!payload) return std::optional(EarlyEnd{sequence, reader.ends_abruptly()});
        if (sequence >= from && !CFSGATE_TRY(visit(sequence, *payload))) break;
    }
    return std::optional<EarlyEnd>();
}

Result<std::optional<EarlyEnd>> JournalReader::read_backward(const JournalSegment& segment,
                                                             Sequence before,
                                                             const RecordVisitor& visit) const {
    auto reader = CFSGATE_TRY(SegmentReader::open(directory_, segment.number, store_id_, index_));
    const Sequence start = std::min(before, segment.end);
    std::optional<EarlyEnd> end;
    for (Sequence at = start; at > reader.header().first;) {
        const auto payloads = CFSGATE_TRY(read_block_before(reader, at));
        if (const Sequence reached = reader.place().next; reached < at) {
            if (at != start) {
                return fail(Errno::Corrupt, "journal record " + std::to_string(reached.value()) +
                                                " cannot be read");
            }
            end = EarlyEnd{reached, reader.ends_abruptly()};
            at = reached;
        }
        for (auto payload = payloads.rbegin(); payload != payloads.rend(); ++payload) {
            at = Sequence(at.value() - 1);
            if (!CFSGATE_TRY(visit(at, *payload))) return end;
        }
    }
    return end;
}

Status JournalReader::read(Sequence after, Sequence upto, const RecordSink& sink) const {
    if (after >= upto) return {};
    const Sequence from(after.value() + 1);
    const auto deliver = [&](Sequence sequence, std::string_view payload) -> Result<bool> {
        CFSGATE_TRY(sink(sequence, payload));
        return sequence < upto;
    };
    for (const JournalSegment& segment : segments_) {
        if (segment.end <= from || segment.first > upto) continue;
        CFSGATE_TRY(read_forward(segment, from, deliver));
    }
    return {};
}

Result<std::optional<std::string>> JournalReader::change(const JournalSegment& segment,
                                                         const PayloadChange& change) const {
    return change_segment(directory_, segment.number, store_id_, segment.end, change);
}

}  // namespace cfsgate::store
