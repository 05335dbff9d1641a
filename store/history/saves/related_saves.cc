// SPDX-License-Identifier: Apache-2.0
#include "store/history/saves/related_saves.h"

#include <algorithm>

#include "store/model/path_rules.h"

namespace cfsgate::store {
namespace {

/// A save under its file's lock can be joined with any save since the lock was taken.
Version first_covered_version(Version version, const SaveHints& hints) {
    return hints.locked_at == Version() ? version : std::min(version, hints.locked_at);
}

}  // namespace

void RelatedSaves::add(const std::vector<DigestedSave>& saves, const SaveGroup& group) {
    for (const std::size_t index : group.saves) {
        const Save& save = saves[index];
        add_save(save);
        // Any other save ends the run of deletions before that of a directory.
        if (!save.after && save.before && save.before->is_directory())
            add_versions(std::min(saves[group.saves.front()].version, save.version), save.version);
    }
}

void RelatedSaves::add_save(const Save& save) {
    paths_.insert(save.path);
    if (!save.other_path.empty()) paths_.insert(save.other_path);
    if (save.kind == SaveKind::Transferred) return;
    if (const auto vmid = guest_of(save.path)) {
        guests_.insert(*vmid);
    } else if (const auto partner = partner_of(save.path)) {
        paths_.insert(*partner);
    }
    if (save.origin.mark.is_known()) {
        operations_.emplace(save.stamp.node, save.origin.mark.operation);
    } else if (save.hints.writer_pid != 0) {
        unmarked_writers_.emplace(save.stamp.node, save.hints.writer_pid);
    }
    add_versions(first_covered_version(save.version, save.hints), save.version);
    has_deletions_ = has_deletions_ || !save.after;
    // A state transfer ends a lock's range and a run of deletions, and can have any version.
    has_transfers_ = has_transfers_ || !save.after || save.hints.locked_at != Version();
}

void RelatedSaves::add_versions(Version first, Version last) {
    auto range = versions_.lower_bound(first);
    for (; range != versions_.end() && range->second <= last; range = versions_.erase(range)) {
        first = std::min(first, range->second);
        last = std::max(last, range->first);
    }
    versions_.emplace(last, first);
}

bool RelatedSaves::has_path(const std::string& path) const {
    if (paths_.contains(path)) return true;
    const auto vmid = guests_.empty() ? std::nullopt : guest_of(path);
    return vmid && guests_.contains(*vmid);
}

bool RelatedSaves::has_links(const SaveLinks& links) const {
    if (links.kind == SaveKind::Transferred) return has_transfers_;
    if (links.removes && has_deletions_) return true;
    const auto range = versions_.lower_bound(first_covered_version(links.version, links.hints));
    if (range != versions_.end() && range->second <= links.version) return true;
    return links.operation ? operations_.contains({links.node, *links.operation})
                           : unmarked_writers_.contains({links.node, links.hints.writer_pid});
}

}  // namespace cfsgate::store
