// SPDX-License-Identifier: Apache-2.0
#include "store/files/journal_reader.h"

#include <sys/stat.h>

#include <algorithm>
#include <utility>

namespace cfsgate::store {

void add_segment(std::vector<JournalSegment>& segments, JournalSegment newer) {
    if (!segments.empty()) segments.back().end = newer.first;
    segments.push_back(newer);
}

std::optional<Error> hidden_by_fault(const JournalSegment& segment, const SegmentInfo& found,
                                     Sequence upto) {
    const std::uint64_t next = found.first.value() + found.records;
    const bool all_there = next >= segment.end.value() || next > upto.value();
    return all_there ? std::nullopt : found.fault;
}

Result<JournalReader> JournalReader::open(const std::string& directory, std::uint64_t store_id) {
    return open(directory, store_id, CFSGATE_TRY(segment_numbers(directory)));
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

Result<SegmentInfo> JournalReader::read(const JournalSegment& segment,
                                        const RecordSink& sink) const {
    return scan_segment(directory_, segment.number, store_id_,
                        [&](Sequence sequence, std::string_view payload) -> Status {
                            if (sequence >= segment.end) return {};
                            return sink(sequence, payload);
                        });
}

Status JournalReader::read(Sequence after, Sequence upto, const RecordSink& sink) const {
    for (const JournalSegment& segment : segments_) {
        if (segment.end.value() <= after.value() + 1 || segment.first > upto) continue;
        const SegmentInfo found =
            CFSGATE_TRY(read(segment, [&](Sequence sequence, std::string_view payload) -> Status {
                if (sequence <= after || sequence > upto) return {};
                return sink(sequence, payload);
            }));
        if (auto fault = hidden_by_fault(segment, found, upto)) return tl::unexpected(*fault);
    }
    return {};
}

Result<std::optional<std::string>> JournalReader::change(const JournalSegment& segment,
                                                         const PayloadChange& change) const {
    return change_segment(directory_, segment.number, store_id_, segment.end, change);
}

}  // namespace cfsgate::store
