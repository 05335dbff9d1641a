// SPDX-License-Identifier: Apache-2.0
#include "store/recovery/journal_survey.h"

#include <algorithm>
#include <optional>
#include <string_view>

#include "store/base/bytes.h"
#include "store/files/file_io.h"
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

void note_scan(SurveyedSegment& segment, const SegmentInfo& info) {
    segment.good = true;
    segment.first = info.first.value();
    segment.next = segment.first + info.records;
    segment.damaged = info.damaged;
    const std::string_view rest = info.rest;
    segment.stray = find_stray(rest, segment.next);
    segment.torn = info.torn || segment.stray != 0;
    const bool zeros_follow = info.end + kRecordHeaderBytes <= info.file_bytes &&
                              all_zero(rest.substr(0, kRecordHeaderBytes));
    segment.is_short = info.cut_short();
    segment.cut = segment.is_short && !zeros_follow;
    segment.next = std::max(segment.first, std::min(segment.next, segment.place.end.value()));
}

Result<SurveyedSegment> survey_segment(const std::string& directory, std::uint64_t store_id,
                                       const JournalSegment& place, std::vector<Finding>& damage) {
    SurveyedSegment segment;
    segment.number = place.number;
    segment.place = place;
    const auto note_fault = [&](const Error& fault) {
        segment.unreadable = true;
        damage.push_back({segment_name(place.number), fault.detail});
    };
    const auto info = scan_segment(directory, place.number, store_id, nullptr);
    if (info) {
        if (info->fault) note_fault(*info->fault);
        note_scan(segment, *info);
        segment.hidden =
            info->fault && (info->torn || info->end + kRecordHeaderBytes > info->readable);
    } else if (info.error().code == Errno::InputOutput) {
        note_fault(info.error());
    } else if (info.error().code == Errno::Corrupt) {
        const auto file = CFSGATE_TRY(read_sparse_file(segment_path(directory, place.number)));
        if (file.fault) note_fault(*file.fault);
        segment.empty = file.bytes.empty() && !file.fault;
        if (!segment.empty) damage.push_back({segment_name(place.number), info.error().detail});
    } else {
        return tl::unexpected(info.error());
    }
    return segment;
}

/// Returns the last good segment, or null.
const SurveyedSegment* report_gaps(const JournalSurvey& journal, Sequence covered,
                                   std::vector<Finding>& damage) {
    const SurveyedSegment* before = nullptr;
    for (const SurveyedSegment& segment : journal.segments) {
        if (!segment.good) continue;
        if (before != nullptr && segment.first > std::max(before->next, covered.value() + 1)) {
            damage.push_back(
                {segment_name(before->number),
                 record_range_text(before->next, segment.first - 1) + " cannot be read"});
        }
        before = &segment;
    }
    return before;
}

/// Whether records may have followed those of `last`, the last good segment or null.
bool has_open_end(const JournalSurvey& journal, const StateFile& state, const SurveyedSegment* last,
                  std::vector<Finding>& damage) {
    const std::uint64_t announced = state.journal.segment;
    const auto& segments = journal.segments;
    bool is_open = false;
    if (announced > (last == nullptr ? 0 : last->number)) {
        const auto found = std::ranges::find(segments, announced, &SurveyedSegment::number);
        if (found == segments.end()) {
            damage.push_back({segment_name(announced), "is missing"});
        } else if (found->empty) {
            damage.push_back({segment_name(announced), "is empty"});
        }
        is_open = true;
    } else if (!segments.empty()) {
        is_open = !segments.back().good && !segments.back().empty;
    }
    if (last != nullptr && last->is_short) {
        damage.push_back({segment_name(last->number), "is truncated"});
    }
    if (state.clean() && announced != 0) return false;  // `state` names the last record
    return is_open || (last != nullptr && (last->cut || last->hidden));
}

/// An invalid last record can be a write that a power failure tore, which was never acknowledged.
Sequence last_written(const StateFile& state, const SurveyedSegment* last,
                      std::vector<Finding>& damage) {
    const std::uint64_t next = last == nullptr ? 1 : last->next;
    Sequence written = state.journal.last;
    if (last != nullptr && last->torn && (state.clean() || last->damaged)) {
        written = std::max(written, Sequence(std::max(last->stray, next)));
    }
    if (written.value() >= next) {
        damage.push_back(
            {last == nullptr ? "the journal" : segment_name(last->number),
             record_range_text(next, written.value()) + " cannot be read, but " +
                 (state.clean() ? "existed at the last clean stop" : "had been flushed")});
    }
    return written;
}

}  // namespace

Sequence JournalSurvey::end() const {
    std::uint64_t last = 0;
    for (const SurveyedSegment& segment : segments) {
        if (segment.good) last = std::max(last, segment.next - 1);
    }
    return Sequence(last);
}

Sequence JournalSurvey::reach(Sequence from) const {
    std::uint64_t at = from.value();
    for (const SurveyedSegment& segment : segments) {
        if (segment.good && segment.first <= at + 1 && at + 1 < segment.next) {
            at = segment.next - 1;
        }
    }
    return Sequence(at);
}

JournalSurvey outline_journal(const std::vector<JournalSegment>& segments, Sequence last) {
    JournalSurvey journal;
    for (const JournalSegment& place : segments) {
        SurveyedSegment& segment = journal.segments.emplace_back();
        segment.number = place.number;
        segment.place = place;
        segment.good = true;
        segment.first = place.first.value();
        segment.next = std::min(place.end.value(), last.value() + 1);
    }
    return journal;
}

Result<JournalSurvey> scan_journal(const std::string& directory, const StateFile& state,
                                   const std::vector<std::uint64_t>& numbers, Sequence covered,
                                   std::vector<Finding>& damage) {
    const auto headers = CFSGATE_TRY(JournalReader::open(directory, state.ids.store, numbers));
    JournalSurvey journal;
    for (const std::uint64_t number : numbers) {
        const JournalSegment* const found = headers.find(number);
        const JournalSegment place = found != nullptr ? *found : JournalSegment{.number = number};
        journal.segments.push_back(
            CFSGATE_TRY(survey_segment(directory, state.ids.store, place, damage)));
    }
    const SurveyedSegment* const last = report_gaps(journal, covered, damage);
    journal.open_end = has_open_end(journal, state, last, damage);
    journal.written = last_written(state, last, damage);
    return journal;
}

Status read_records(const std::string& directory, std::uint64_t store_id,
                    const JournalSurvey& journal, Sequence after, Sequence upto,
                    const RecordSink& sink, SharedIndex index) {
    const JournalReader reader(directory, store_id, {}, std::move(index));
    Sequence expected(after.value() + 1);
    for (const SurveyedSegment& segment : journal.segments) {
        if (expected > upto) break;
        if (!segment.good || segment.next <= expected.value() || segment.first > expected.value()) {
            continue;
        }
        const auto deliver = [&](Sequence sequence, std::string_view payload) -> Result<bool> {
            if (sequence != expected) return false;
            expected = Sequence(expected.value() + 1);
            CFSGATE_TRY(sink(sequence, payload));
            return sequence < upto;
        };
        CFSGATE_TRY(reader.read_forward(segment.place, expected, deliver));
    }
    if (expected > upto) return {};
    return fail(Errno::NotFound, "journal record " + std::to_string(expected.value()) +
                                     " is corrupt or no longer retained");
}

std::string record_range_text(std::uint64_t first, std::uint64_t last) {
    return first == last ? "record " + std::to_string(first)
                         : "records " + std::to_string(first) + " to " + std::to_string(last);
}

}  // namespace cfsgate::store
