// SPDX-License-Identifier: Apache-2.0
#include "store/history/saves/save_log.h"

#include <algorithm>
#include <unordered_set>
#include <utility>

#include "store/base/list_files.h"
#include "store/files/file_io.h"
#include "store/files/layout.h"
#include "store/history/past_tree.h"
#include "store/history/saves/save_tracker.h"

namespace cfsgate::store {
namespace {

bool is_same_point(const HistoryPoint& one, const HistoryPoint& other) {
    return one.sequence == other.sequence && one.version == other.version;
}

}  // namespace

Result<SaveLog> SaveLog::open(const PastSource& source) {
    SaveLog log(source);
    for (std::string& name : CFSGATE_TRY(list_files(source.directory, kSavesPrefix))) {
        if (!is_saves_file_name(name)) continue;
        const auto file = SavesFile::open(source.directory + "/" + name);
        if (!file) {
            const Error& error = file.error();
            if (error.code == Errno::NotFound) continue;
            if (!is_damage(error) && error.code != Errno::NotSupported)
                return tl::unexpected(error);
            log.unusable_.push_back({std::move(name), error});
        } else if (file->header().store_id != source.ids.store) {
            log.unusable_.push_back({name, {Errno::Corrupt, name + ": belongs to another store"}});
        } else {
            log.parts_.push_back({std::move(name), file->header(), file->stored_bytes()});
        }
    }
    return log;
}

std::uint64_t SaveLog::bytes() const {
    std::uint64_t sum = 0;
    for (const SavesPart& part : parts_) sum += part.bytes;
    return sum;
}

Result<std::vector<Save>> SaveLog::read(const SavesPart& part, SaveFilter filter) const {
    filter.save = [&part, wanted = std::move(filter.save)](const Save& save) {
        return save.sequence <= part.header.end.sequence && (!wanted || wanted(save));
    };
    return CFSGATE_TRY(SavesFile::open(source_.directory + "/" + part.file)).read(filter);
}

std::vector<SavesPart>::const_iterator SaveLog::part_with(Sequence at) const {
    return std::find_if(parts_.begin(), parts_.end(), [&](const SavesPart& part) {
        return part.header.start.sequence <= at && at < part.header.end.sequence;
    });
}

Result<SavedState> SaveLog::state_at(Sequence at) const {
    const auto first = part_with(at);
    if (first == parts_.end()) return not_in_history(at);
    auto last = first;
    while (last + 1 != parts_.end() && is_same_point(last->header.end, (last + 1)->header.start)) {
        ++last;
    }
    const auto anchor = SaveTracker::open(source_, last->header.end.sequence, {});
    if (!anchor && anchor.error().code != Errno::NotFound) return tl::unexpected(anchor.error());
    if (!anchor || !is_same_point(anchor->point(), last->header.end)) {
        return not_in_history(at,
                              " as a complete state, because later changes are missing; "
                              "cfsgate history -p still shows the individual saves");
    }

    SavedState state{first->header.start, {}, {}};
    state.tree = CFSGATE_TRY(anchor->tree());
    std::unordered_set<std::string> reverted;
    bool skipped = false;
    SaveFilter filter;
    filter.path = [&](const std::string& path) { return !reverted.contains(path); };
    filter.save = [&](const Save& save) {
        if (save.sequence <= at) state.point = {save.sequence, save.version, save.stamp.time};
        if (save.kind != SaveKind::Jump)
            return save.sequence > at && reverted.insert(save.path).second;
        skipped = skipped || (save.from.sequence < at && at < save.sequence);
        return false;
    };
    for (auto part = first; part != last + 1; ++part) {
        for (Save& save : CFSGATE_TRY(read(*part, filter))) {
            state.tree.erase(save.path);
            if (save.before) state.tree.emplace(std::move(save.path), std::move(*save.before));
        }
        const SavesFile file = CFSGATE_TRY(SavesFile::open(source_.directory + "/" + part->file));
        std::vector<std::string>& patterns = state.ignored.patterns;
        for (std::string& pattern : CFSGATE_TRY(file.ignored()).patterns) {
            if (std::find(patterns.begin(), patterns.end(), pattern) != patterns.end()) continue;
            patterns.push_back(std::move(pattern));
        }
    }
    if (skipped) return not_in_history(at);
    std::erase_if(state.tree, [&](const auto& one) { return state.ignored.contains(one.first); });
    state.point.version =
        Version(state.point.version.value() + (at.value() - state.point.sequence.value()));
    state.point.sequence = at;
    return state;
}

Status SaveLog::for_each_range(
    const std::function<bool(const HistoryPoint& first, const HistoryPoint& last)>& visit) const {
    const SaveFilter jumps{.path = [](const std::string& path) { return path.empty(); }};
    for (auto part = parts_.rbegin(); part != parts_.rend(); ++part) {
        HistoryPoint last = part->header.end;
        const std::vector<Save> found = CFSGATE_TRY(read(*part, jumps));
        for (auto jump = found.rbegin(); jump != found.rend(); ++jump) {
            if (!visit({jump->sequence, jump->version, jump->stamp.time}, last)) return {};
            last = jump->from;
        }
        if (!visit(part->header.start, last)) return {};
    }
    return {};
}

}  // namespace cfsgate::store
