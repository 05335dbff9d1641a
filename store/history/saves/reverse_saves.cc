// SPDX-License-Identifier: Apache-2.0
#include "store/history/saves/reverse_saves.h"

#include <sys/mman.h>

#include <algorithm>
#include <cerrno>
#include <deque>
#include <iterator>
#include <utility>

#include "store/files/file_io.h"
#include "store/files/layout.h"
#include "store/history/saves/condense.h"

namespace cfsgate::store {
namespace {

constexpr std::uint64_t kSliceBytes = 4ULL << 20;
/// Usually enough for all saves since the last snapshot, which spares a second replay.
constexpr std::uint64_t kJournalSliceBytes = 10ULL << 20;

/// Keeps the newest of the saves that it is given, and never splits those of one record.
class NewestSaves {
public:
    NewestSaves(const HistoryPoint& start, std::uint64_t bytes_max)
        : start_(start), bytes_max_(bytes_max) {}

    void add(Save save) {
        bytes_ += weight_of(save);
        kept_.push_back(std::move(save));
        while (kept_.front().sequence == start_.sequence ||
               (bytes_ > bytes_max_ && kept_.front().sequence < kept_.back().sequence)) {
            start_ = {kept_.front().sequence, kept_.front().version, kept_.front().stamp.time};
            bytes_ -= weight_of(kept_.front());
            kept_.pop_front();
        }
    }
    const HistoryPoint& start() const { return start_; }
    std::vector<Save> take() {
        return {std::move_iterator(kept_.begin()), std::move_iterator(kept_.end())};
    }

private:
    HistoryPoint start_;
    std::uint64_t bytes_max_;
    std::deque<Save> kept_;
    std::uint64_t bytes_ = 0;
};

/// A point that was taken from a snapshot has the tree's mtime, which a program can set to any
/// value. The saves that end there have the time of the record.
HistoryPoint with_record_time(const SaveLog& log, const HistoryPoint& point) {
    const auto part = std::ranges::find(
        log.parts(), point.sequence, [](const SavesPart& one) { return one.header.end.sequence; });
    return part == log.parts().end() ? point : part->header.end;
}

}  // namespace

Result<ReverseSaves> ReverseSaves::open(SaveSource source, SaveFilter filter, Sequence near,
                                        SharedReplay* shared) {
    SaveLog log = CFSGATE_TRY(SaveLog::open(source.files));
    ReverseSaves reader(std::move(source), std::move(filter), std::move(log));
    reader.shared_ = shared;
    std::int64_t latest = INT64_MAX;
    for (const SavesPart& part : reader.log_.parts()) {
        const SavesHeader& header = part.header;
        const HistoryPoint start = with_record_time(reader.log_, header.start);
        if (start.sequence >= near && start.time > latest) break;
        if (latest == INT64_MAX && header.end.sequence >= near)
            latest = header.end.time + kEditSecondsMax;
        reader.parts_.push_back(
            {reader.source_.files.directory + "/" + part.file, start, header.end.sequence});
    }
    if (!reader.parts_.empty() && reader.log_.parts().back().header.end.time > latest)
        reader.journal_ = Journal::Read;
    return reader;
}

Result<std::vector<Save>> ReverseSaves::read_older() {
    if (journal_ == Journal::Unread) return read_end_of_journal();
    if (journal_ == Journal::EndIsRead) CFSGATE_TRY(condense_journal());
    if (parts_.empty()) return std::vector<Save>();
    Part& part = parts_.back();
    if (reached_ && reached_->sequence != part.end) {
        gaps_.push_back({reached_->sequence,
                         "journal records " + std::to_string(part.end.value() + 1) + " to " +
                             std::to_string(reached_->sequence.value()) + " are missing"});
    }
    reached_ = part.start;
    auto saves = read_end_of(part);
    if (!saves && !is_unreadable(saves.error())) return saves;
    if (!saves) gaps_.push_back({part.end, saves.error().detail});
    part.end = reached_->sequence;
    if (part.end == part.start.sequence) parts_.pop_back();
    return saves ? std::move(*saves) : std::vector<Save>();
}

Result<std::vector<Save>> ReverseSaves::read_end_of_journal() {
    // The store may have condensed more since the other search.
    if (shared_ != nullptr && shared_->start &&
        (log_.parts().empty() ||
         log_.parts().back().header.end.sequence <= shared_->start->sequence)) {
        std::vector<Save> saves;
        std::ranges::copy_if(shared_->saves, std::back_inserter(saves),
                             [this](const Save& save) { return is_wanted(save); });
        reached_ = shared_->start;
        journal_ = Journal::Read;
        return saves;
    }
    SaveTracker tracker = CFSGATE_TRY(tracker_after(source_.files, log_, source_.ignored));
    const Sequence beginning = tracker.point().sequence;
    NewestSaves newest(with_record_time(log_, tracker.point()), kJournalSliceBytes);
    NewestSaves unfiltered = newest;
    const Status read = tracker.advance(source_.current, [&](std::vector<Save>& saves) {
        for (Save& save : saves) {
            if (shared_ != nullptr) unfiltered.add(save);
            if (is_wanted(save)) newest.add(std::move(save));
        }
        return Status();
    });
    if (!read && !is_unreadable(read.error())) return tl::unexpected(read.error());
    if (!read) gaps_.push_back({source_.current, read.error().detail});
    if (read && shared_ != nullptr && unfiltered.start().sequence == beginning)
        *shared_ = {unfiltered.start(), unfiltered.take()};
    reached_ = newest.start();
    journal_ = reached_->sequence == beginning ? Journal::Read : Journal::EndIsRead;
    return newest.take();
}

Status ReverseSaves::condense_journal() {
    journal_ = Journal::Read;
    SaveTracker tracker = CFSGATE_TRY(tracker_after(source_.files, log_, source_.ignored));
    SavesHeader header{source_.files.ids.store, with_record_time(log_, tracker.point()), {}};
    std::vector<Save> slice;
    std::uint64_t bytes = 0;
    const auto write_part = [&]() -> Status {
        header.end = tracker.point();
        UniqueFd file(::memfd_create("saves", MFD_CLOEXEC));
        if (!file.valid()) return fail_posix(errno, "cannot create a temporary file");
        const std::string path = "/proc/self/fd/" + std::to_string(file.get());
        CFSGATE_TRY(write_all(file.get(), CFSGATE_TRY(encode_saves(header, {}, slice)), 0, path));
        parts_.push_back({path, header.start, header.end.sequence, std::move(file)});
        header.start = header.end;
        slice.clear();
        bytes = 0;
        return {};
    };
    const Sequence upto = reached_.value().sequence;
    if (tracker.point().sequence >= upto) return {};
    CFSGATE_TRY(tracker.advance(upto, [&](std::vector<Save>& saves) {
        for (Save& save : saves) {
            if (!is_wanted(save)) continue;
            bytes += weight_of(save);
            slice.push_back(std::move(save));
        }
        return bytes > kSliceBytes / 2 ? write_part() : Status();
    }));
    return header.start.sequence == upto ? Status() : write_part();
}

Result<std::vector<Save>> ReverseSaves::read_end_of(Part& part) {
    const SavesFile file = CFSGATE_TRY(SavesFile::open(part.file));
    const auto is_unread = [&](const Save& save) {
        return save.sequence <= part.end && filter_.save(save);
    };
    NewestSaves newest(part.start, kSliceBytes);
    const auto measure = [&](const Save& save) {
        if (is_unread(save)) newest.add(save);
        return false;
    };
    CFSGATE_TRY(file.read({filter_.path, measure, false}));
    const HistoryPoint start = newest.start();
    if (newest.take().empty()) return std::vector<Save>();
    auto saves =
        CFSGATE_TRY(file.read({filter_.path, [&](const Save& save) {
                                   return save.sequence > start.sequence && is_unread(save);
                               }}));
    reached_ = start;
    return saves;
}

std::vector<SaveGap> ReverseSaves::gaps() const {
    std::vector<SaveGap> found = gaps_;
    for (const auto& file : log_.unusable()) {
        if (is_at_end() && reached_ && file.file < saves_file_name(reached_->sequence))
            found.push_back({reached_->sequence, file.why.detail});
    }
    return found;
}

}  // namespace cfsgate::store
