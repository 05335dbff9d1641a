// SPDX-License-Identifier: Apache-2.0
#include "store/live/live_saves.h"

#include <algorithm>

#include "store/base/list_files.h"
#include "store/change/record.h"
#include "store/files/disk_space.h"
#include "store/files/file_io.h"
#include "store/files/journal_reader.h"
#include "store/files/layout.h"
#include "store/files/segment.h"
#include "store/files/snapshot.h"
#include "store/history/saves/condense.h"

namespace cfsgate::store {
namespace {

/// Saves expire a file at a time, so a file covers this fraction of either limit.
constexpr std::uint64_t kSavesFilesPerLimit = 30;
constexpr std::uint64_t kSavesFreeBytesMin = 64ULL << 20;
constexpr std::size_t kRecordHeadBytes = 32;

/// 0 if the segment has no record yet.
std::uint32_t first_record_time(const std::string& directory, std::uint64_t segment) {
    constexpr std::size_t kPayloadAt = kSegmentHeaderBytes + kRecordHeaderBytes;
    const auto bytes = read_file(segment_path(directory, segment), kPayloadAt + kRecordHeadBytes);
    if (!bytes || bytes->size() <= kPayloadAt) return 0;
    return decode_record_head(std::string_view(*bytes).substr(kPayloadAt))
        .value_or(RecordHead())
        .time;
}

}  // namespace

void LiveSaves::begin(Sequence current) {
    if (const Status checked = set_aside_foreign(current); !checked) {
        log_->error("cannot examine the condensed history: {}", checked.error().detail);
    }
    measure();
    if (const auto cutoff = advance_cutoff(); !cutoff) {
        log_->error("cannot examine the condensed history: {}", cutoff.error().detail);
    }
}

Result<std::int64_t> LiveSaves::advance_cutoff() {
    const SaveLog log = CFSGATE_TRY(SaveLog::open(state_.source()));
    const std::int64_t now = options_.clock();
    std::int64_t oldest_end = log.parts().empty() ? std::int64_t{reach().oldest.value_or(0)} : now;
    for (const SavesPart& part : log.parts()) {
        oldest_end =
            std::min(oldest_end, std::max<std::int64_t>(part.header.written, part.header.end.time));
    }
    return age_limit_.advance(now - std::int64_t{options_.journal_keep_seconds}, oldest_end,
                              options_.boot_clock());
}

Status LiveSaves::set_aside_foreign(Sequence current) const {
    const auto names = CFSGATE_TRY(list_files(options_.directory, kSavesPrefix));
    for (auto name = names.rbegin(); name != names.rend(); ++name) {
        const auto file = SavesFile::open(options_.directory + "/" + *name);
        if (!file || !is_saves_file_name(*name)) continue;  // `check` reports an unreadable file
        const SavesHeader& header = file->header();
        if (header.store_id == state_.store_id() && header.end.sequence <= current) break;
        CFSGATE_TRY(set_aside(options_.directory, *name));
        log_->warn(
            "history set aside: {} does not belong to this journal; it is now {}{} and may "
            "contain secrets",
            *name, kDamagedPrefix, *name);
    }
    return {};
}

bool LiveSaves::condense(Sequence upto) {
    CondenseOptions condensing{
        .ignored = options_.ignored, .now = options_.clock(), .cancelled = &cancelled_};
    condensing.file_seconds = options_.journal_keep_seconds / std::int64_t{kSavesFilesPerLimit};
    condensing.file_bytes =
        std::min(condensing.file_bytes, options_.journal_keep_bytes / kSavesFilesPerLimit);
    if (const auto space = disk_space(options_.directory)) {
        condensing.free_bytes_min = std::min(space->capacity / 2, kSavesFreeBytesMin);
    }
    const Status done = condense_history(state_.source(), upto, condensing);
    if (!done && cancelled_) return false;
    const MutexLock lock(mutex_);
    const bool failed_before = reach_.failure.has_value();
    reach_.failure.reset();
    if (done) return true;
    reach_.failure = done.error().detail;
    log_->error("cannot condense history: {}", done.error().detail);
    return failed_before || done.error().code == Errno::NoSpace;
}

Result<LiveSaves::Expiry> LiveSaves::plan_expiry(std::int64_t oldest_time, std::int64_t now) const {
    const SaveLog log = CFSGATE_TRY(SaveLog::open(state_.source()));
    const std::uint64_t limit = options_.journal_keep_bytes / 2;
    Expiry expiry{plan_saves_expiry(log.parts(), limit, oldest_time, now), log.bytes()};
    for (std::size_t i = 0; i < expiry.files.size(); ++i)
        expiry.remaining_bytes -= log.parts()[i].bytes;
    for (const auto& file : log.unusable()) {
        if (!expiry.files.empty() && file.file < expiry.files.back())
            expiry.files.insert(expiry.files.begin(), file.file);
    }
    expiry.remaining_bytes = std::min(expiry.remaining_bytes, limit);
    return expiry;
}

Result<HistoryPoint> LiveSaves::oldest_point(std::uint64_t& saves_bytes) const {
    const std::string& directory = options_.directory;
    std::optional<HistoryPoint> oldest;
    for (const std::string& name : CFSGATE_TRY(list_files(directory, kSavesPrefix))) {
        saves_bytes += file_bytes(directory + "/" + name);
        if (oldest) continue;
        const auto file = SavesFile::open(directory + "/" + name);
        if (file) oldest = file->header().start;
    }
    if (oldest) return *oldest;
    const auto journal = CFSGATE_TRY(JournalReader::open(directory, state_.store_id()));
    if (journal.segments().empty()) return HistoryPoint();
    const JournalSegment& first = journal.segments().front();
    if (first.first > Sequence(1)) {
        for (const SnapshotFile& snapshot : CFSGATE_TRY(list_snapshots(directory))) {
            if (snapshot.journal.value() + 1 < first.first.value()) continue;
            const auto header = read_snapshot_header(directory + "/" + snapshot.file);
            if (header)
                return HistoryPoint{header->journal, header->head.version, header->head.mtime};
        }
    }
    return HistoryPoint{Sequence(), Version(1), first_record_time(directory, first.number)};
}

void LiveSaves::measure() {
    std::uint64_t bytes = 0;
    const auto oldest = oldest_point(bytes);
    if (!oldest) return log_->error("cannot measure the history: {}", oldest.error().detail);
    const std::uint32_t now = options_.clock();
    const MutexLock lock(mutex_);
    reach_.oldest = oldest->time == 0 ? now : std::min(oldest->time, now);
    reach_.is_complete = oldest->sequence == Sequence();
    reach_.condensed_bytes = bytes;
}

HistoryReach LiveSaves::reach() const {
    const MutexLock lock(mutex_);
    HistoryReach reach = reach_;
    reach.configured_seconds = options_.journal_keep_seconds;
    return reach;
}

}  // namespace cfsgate::store
