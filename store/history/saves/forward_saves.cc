// SPDX-License-Identifier: Apache-2.0
#include "store/history/saves/forward_saves.h"

#include <algorithm>
#include <utility>

#include "store/history/past_tree.h"
#include "store/history/saves/condense.h"

namespace cfsgate::store {
namespace {

constexpr std::uint64_t kForwardSliceBytes = 4ULL << 20;

Result<SaveSlice> read_condensed_slice(const SaveLog& log, const SavesPart& part, Sequence after) {
    SaveSlice slice{{}, part.header.end.sequence};
    std::uint64_t bytes = 0;
    const auto is_in_slice = [&](const Save& save) {
        if (save.sequence <= after || save.sequence > slice.end) return false;
        bytes += weight_of(save);
        if (bytes > kForwardSliceBytes) slice.end = save.sequence;
        return true;
    };
    slice.saves = CFSGATE_TRY(log.read(part, {.save = is_in_slice}));
    return slice;
}

}  // namespace

Result<SavedState> first_state_from(const SaveSource& source, Sequence from) {
    from = std::min(from, source.current);
    const SaveLog log = CFSGATE_TRY(SaveLog::open(source.files));
    for (const SavesPart& part : log.parts()) {
        if (part.header.end.sequence <= from) continue;
        auto state = log.state_at(std::max(from, part.header.start.sequence));
        if (state ||
            (state.error().code != Errno::NotFound && state.error().code != Errno::Corrupt))
            return state;
    }
    const SaveTracker tracker = CFSGATE_TRY(tracker_after(source.files, log, source.ignored, from));
    PathTree tree = CFSGATE_TRY(tracker.tree());
    return SavedState{tracker.point(), std::move(tree), source.ignored};
}

Result<SaveSlice> read_saves_after(const SaveSource& source, Sequence after) {
    const SaveLog log = CFSGATE_TRY(SaveLog::open(source.files));
    for (const SavesPart& part : log.parts()) {
        if (part.header.end.sequence <= after) continue;
        if (part.header.start.sequence <= after) return read_condensed_slice(log, part, after);
        return not_in_history(Sequence(after.value() + 1));
    }
    SaveTracker tracker = CFSGATE_TRY(SaveTracker::open(source.files, after, source.ignored));
    SaveSlice slice;
    std::uint64_t bytes = 0;
    const Status read = tracker.advance(source.current, [&](std::vector<Save>& saves) -> Status {
        for (Save& save : saves) {
            bytes += weight_of(save);
            slice.saves.push_back(std::move(save));
        }
        return bytes > kForwardSliceBytes ? fail(Errno::Interrupted) : Status();
    });
    if (!read && bytes <= kForwardSliceBytes) return tl::unexpected(read.error());
    slice.end = tracker.point().sequence;
    return slice;
}

}  // namespace cfsgate::store
