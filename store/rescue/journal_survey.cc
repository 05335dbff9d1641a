// SPDX-License-Identifier: Apache-2.0
#include "store/rescue/journal_survey.h"

#include <algorithm>
#include <optional>
#include <string_view>

#include "store/base/bytes.h"
#include "store/files/file_io.h"
#include "store/files/layout.h"
#include "store/files/segment.h"

namespace cfsgate::store {
namespace {

/// The highest sequence that looks like one of a record, in bytes that follow the last good one.
std::uint64_t find_stray(std::string_view bytes, std::uint64_t next) {
    constexpr std::string_view kMagicStart = "cfs";  // "J" or "S" follows
    constexpr std::size_t kSequenceAt = 8;
    std::uint64_t highest = 0;
    for (std::size_t at = bytes.find(kMagicStart); at != std::string_view::npos;
         at = bytes.find(kMagicStart, at + 1)) {
        ByteReader in(bytes.substr(std::min(at + kSequenceAt, bytes.size())));
        const auto sequence = in.take<std::uint64_t>();
        if (in.failed() || sequence < next || sequence > next + kStrayDistanceMax) continue;
        highest = std::max(highest, sequence);
    }
    return highest;
}

}  // namespace

Result<JournalSurvey> JournalSurvey::make(const std::string& directory, std::uint64_t store_id) {
    JournalSurvey survey(directory, store_id,
                         CFSGATE_TRY(JournalReader::open(directory, store_id)));
    for (const std::uint64_t number : CFSGATE_TRY(segment_numbers(directory))) {
        CFSGATE_TRY(survey.look_at(number));
    }
    return survey;
}

Sequence JournalSurvey::end() const {
    std::uint64_t end = 0;
    for (const SurveyedSegment& segment : segments_) {
        if (segment.good) end = std::max(end, segment.next - 1);
    }
    return Sequence(end);
}

Sequence JournalSurvey::reach(Sequence from) const {
    std::uint64_t at = from.value();
    for (const SurveyedSegment& segment : segments_) {
        if (segment.good && segment.first <= at + 1 && at + 1 < segment.next) {
            at = segment.next - 1;
        }
    }
    return Sequence(at);
}

Status JournalSurvey::read(Sequence from, Sequence upto, const RecordSink& sink) const {
    std::uint64_t expected = from.value() + 1;
    for (const SurveyedSegment& segment : segments_) {
        if (!segment.good || segment.next <= expected || expected > upto.value()) continue;
        const auto deliver = [&](Sequence sequence, std::string_view payload) -> Status {
            if (sequence.value() != expected || sequence > upto) return {};
            ++expected;
            return sink(sequence, payload);
        };
        CFSGATE_TRY(journal_.read(segment.place, deliver));
    }
    if (expected > upto.value()) return {};
    return fail(Errno::InputOutput, directory_ + ": the journal changed while it was being read");
}

/// `bytes`: the whole file.
void JournalSurvey::learn(SurveyedSegment& segment, const SegmentInfo& info,
                          std::string_view bytes) const {
    segment.good = true;
    segment.first = info.first.value();
    segment.next = segment.first + info.records;
    segment.torn = info.torn;
    segment.damaged = info.damaged;
    const std::string_view rest = bytes.substr(info.end);
    segment.stray = find_stray(rest, segment.next);
    segment.torn = segment.torn || segment.stray != 0;
    const bool zeros_follow =
        rest.size() >= kRecordHeaderBytes && all_zero(rest.substr(0, kRecordHeaderBytes));
    segment.is_short = info.cut_short();
    segment.cut = segment.is_short && !zeros_follow;
    if (const JournalSegment* found = journal_.find(segment.number)) segment.place = *found;
    segment.next = std::max(segment.first, std::min(segment.next, segment.place.end.value()));
}

Status JournalSurvey::look_at(std::uint64_t number) {
    SurveyedSegment segment;
    segment.number = number;
    segment.place.number = number;
    const std::string path = segment_path(directory_, number);
    segment.name = segment_name(number);
    auto file = read_segment(path);
    if (!file && !is_damage(file.error())) return tl::unexpected(file.error());
    const std::optional<Error> fault = file ? file->fault : std::optional(file.error());
    if (fault) {
        segment.unreadable = true;
        damage_.push_back({segment.name, fault->detail});
    }
    if (file) {
        file->bytes.resize(file->size, '\0');
        const auto info = scan_segment_bytes(file->bytes, path, number, store_id_, nullptr);
        if (info) {
            learn(segment, *info, file->bytes);
            segment.hidden =
                fault && (info->torn || info->end + kRecordHeaderBytes > file->readable);
        } else if (all_zero(file->bytes) && !fault) {
            segment.empty = true;
        } else {
            damage_.push_back({segment.name, info.error().detail});
        }
    }
    segments_.push_back(std::move(segment));
    return {};
}

}  // namespace cfsgate::store
