// SPDX-License-Identifier: Apache-2.0
#include "store/history/saves/condense.h"

#include <algorithm>
#include <utility>

#include "store/files/disk_space.h"
#include "store/files/file_io.h"
#include "store/files/layout.h"

namespace cfsgate::store {
namespace {

/// A cancelled call still does this much, so that a series of short runs expires its journal too.
constexpr std::uint64_t kBytesBeforeCancelling = 64ULL << 20;

class Condenser {
public:
    Condenser(const PastSource& source, const CondenseOptions& options, const HistoryPoint& start)
        : source_(source), options_(options) {
        begin_file(start);
    }

    /// Continues that file if it has room. A corrupt file stays as it is, for `check` to report.
    Status resume(const SavesPart& part) {
        const std::int64_t age = options_.now - part.header.created;
        if (age < 0 || age >= options_.file_seconds) return {};
        const SavesFile file = CFSGATE_TRY(SavesFile::open(source_.directory + "/" + part.file));
        if (file.uncompressed_bytes() >= options_.file_bytes) return {};
        auto saves = file.read();
        if (!saves) return is_damage(saves.error()) ? Status() : tl::unexpected(saves.error());
        if (CFSGATE_TRY(file.ignored()).patterns != options_.ignored.patterns) return {};
        header_ = part.header;
        saves_ = std::move(*saves);
        bytes_ = file.uncompressed_bytes();
        return {};
    }

    Status add(std::vector<Save>& saves, const HistoryPoint& reached) {
        if (added_ > kBytesBeforeCancelling && options_.cancelled != nullptr && *options_.cancelled)
            return fail(Errno::Interrupted, "condensing was cancelled");
        for (Save& save : saves) {
            bytes_ += weight_of(save);
            added_ += weight_of(save);
            saves_.push_back(std::move(save));
        }
        return bytes_ >= options_.file_bytes ? write(reached) : Status();
    }

    Status write(const HistoryPoint& end) {
        if (end.sequence == header_.end.sequence) return {};
        const auto space = disk_space(source_.directory);
        if (space && space->available < options_.free_bytes_min) {
            return fail(Errno::NoSpace, source_.directory + ": less than " +
                                            std::to_string(options_.free_bytes_min >> 10U) +
                                            " KiB is free");
        }
        header_.end = end;
        if (header_.start.time == 0)
            header_.start.time = saves_.empty() ? end.time : saves_.front().stamp.time;
        header_.written = options_.now;
        const std::string bytes = CFSGATE_TRY(encode_saves(header_, options_.ignored, saves_));
        const std::string name = saves_file_name(header_.start.sequence);
        CFSGATE_TRY(write_new_file(source_.directory, name, bytes));
        begin_file(end);
        return {};
    }

private:
    void begin_file(const HistoryPoint& start) {
        header_ = {source_.ids.store, start, start, options_.now, options_.now};
        saves_.clear();
        bytes_ = 0;
    }

    const PastSource& source_;
    const CondenseOptions& options_;
    SavesHeader header_;
    std::vector<Save> saves_;
    std::uint64_t bytes_ = 0;
    std::uint64_t added_ = 0;  ///< to all files
};

}  // namespace

Result<SaveTracker> tracker_after(const PastSource& source, const SaveLog& log,
                                  const IgnoredPaths& ignored, Sequence end) {
    if (!log.parts().empty()) end = std::max(end, log.parts().back().header.end.sequence);
    if (end == Sequence()) return SaveTracker::open_oldest(source, end, ignored);
    auto tracker = SaveTracker::open(source, end, ignored);
    if (tracker || tracker.error().code != Errno::NotFound) return tracker;
    return SaveTracker::open_oldest(source, end, ignored);
}

Status condense_history(const PastSource& source, Sequence upto, const CondenseOptions& options) {
    const SaveLog log = CFSGATE_TRY(SaveLog::open(source));
    const SavesPart* const newest = log.parts().empty() ? nullptr : &log.parts().back();
    if (upto <= (newest != nullptr ? newest->header.end.sequence : Sequence())) return {};
    SaveTracker tracker = CFSGATE_TRY(tracker_after(source, log, options.ignored));
    Condenser condenser(source, options, tracker.point());
    if (newest != nullptr && newest->header.end.sequence == tracker.point().sequence &&
        newest->header.end.version == tracker.point().version) {
        CFSGATE_TRY(condenser.resume(*newest));
    }
    CFSGATE_TRY(tracker.advance(
        upto, [&](std::vector<Save>& saves) { return condenser.add(saves, tracker.point()); }));
    return condenser.write(tracker.point());
}

std::vector<std::string> plan_saves_expiry(const std::vector<SavesPart>& parts,
                                           std::uint64_t keep_bytes, std::int64_t oldest_time,
                                           std::int64_t now) {
    std::uint64_t bytes = 0;
    for (const SavesPart& part : parts) bytes += part.bytes;
    std::vector<std::string> expired;
    for (std::size_t i = 0; i + 1 < parts.size(); ++i) {
        // Either clock may have been wrong. One that was ahead of today is known to be.
        const auto plausible = [now](std::int64_t time) { return time <= now ? time : 0; };
        const SavesHeader& header = parts[i].header;
        const std::int64_t ended = std::max(plausible(header.written), plausible(header.end.time));
        const std::int64_t next = plausible(parts[i + 1].header.written);
        const std::int64_t age_by = ended != 0 ? ended : (next != 0 ? next : now);
        if (bytes <= keep_bytes && age_by >= oldest_time) break;
        bytes -= parts[i].bytes;
        expired.push_back(parts[i].file);
    }
    return expired;
}

std::uint64_t weight_of(const Save& save) {
    return sizeof(Save) + save.path.size() + (save.before ? save.before->size : 0) +
           (save.after ? save.after->size : 0);
}

}  // namespace cfsgate::store
