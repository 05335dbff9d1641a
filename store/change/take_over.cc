// SPDX-License-Identifier: Apache-2.0
#include "store/change/take_over.h"

#include <algorithm>

#include "store/model/digest.h"
#include "store/model/entry_codec.h"
#include "store/model/name.h"
#include "store/model/path_rules.h"
#include "store/model/tree_shape.h"

namespace cfsgate::store {
namespace {

constexpr std::size_t kLostListed = 1000;

tl::unexpected<Error> refuse(InodeNumber inode, const std::string& what) {
    return fail(Errno::BadMessage, "inode " + std::to_string(inode.value()) + ": " + what);
}

Status check_entry(const Inode& inode, std::string_view content) {
    if (inode.type != EntryType::Directory && inode.type != EntryType::File) {
        return refuse(inode.number, "unknown type");
    }
    if (inode.number == kRootInode) {
        if (inode.is_directory() && inode.parent == kRootInode && inode.name.empty() &&
            inode.size == 0 && content.empty()) {
            return {};
        }
        return refuse(inode.number, "invalid root entry");
    }
    if (find_name_fault(inode.name)) return refuse(inode.number, "invalid name");
    if (inode.is_directory() && (inode.size != 0 || inode.unbacked)) {
        return refuse(inode.number, "directory has content");
    }
    if (!content_fits(inode, content))
        return refuse(inode.number, "size does not match the content");
    return {};
}

/// A length without bytes travels as that many zeros, since an update carries as many bytes as it
/// says. Only the digest, which leaves the bytes out, tells the two apart.
bool is_unbacked(const Inode& inode, std::string_view content, const Index& index) {
    if (content.empty() || content.find_first_not_of('\0') != std::string_view::npos) return false;
    const auto found = std::lower_bound(
        index.entries.begin(), index.entries.end(), inode.number,
        [](const IndexEntry& entry, InodeNumber wanted) { return entry.inode < wanted; });
    return found != index.entries.end() && found->inode == inode.number &&
           found->digest != index_digest(inode, content) &&
           found->digest == index_digest(inode, {});
}

Result<std::optional<Inode>> find(const ReadView& tree, InodeNumber number) {
    auto inode = tree.inode(number);
    if (inode) return std::optional<Inode>(std::move(*inode));
    if (inode.error().code == Errno::NotFound) return std::optional<Inode>();
    return tl::unexpected(inode.error());
}

Status check_shape(const ReadView& tree) {
    TreeShape shape;
    CFSGATE_TRY(tree.for_each_header([&shape](const Inode& inode) -> Status {
        shape.add(inode);
        return {};
    }));
    return shape.check();
}

/// Whether this step shows that the other tree is not simply what ours has become: it has something
/// else of a version that we had, or another entry under the number of one that was made here.
bool shows_divergence(const TakeoverStep& step, Version ours) {
    if (!step.after) return false;
    if (step.after->version <= ours) return true;
    return step.before && step.before->version.value() == step.before->number.value() &&
           step.before->name != step.after->name && step.before->writer != step.after->writer;
}

/// An entry that keeps its number, name and parent is another one if that parent is.
Status displace_descendants(const ReadView& before, const TakeoverPlan& plan,
                            std::vector<Change>& changes) {
    for (std::size_t i = 0; i < changes.size(); ++i) {
        const Change above = changes[i];
        if (!above.is_displaced || above.kind != Change::Kind::Moved) continue;
        if (!CFSGATE_TRY(before.inode(above.inode)).is_directory()) continue;
        const auto add_if_kept = [&](const ReadView::Child& child) {
            const auto step = plan.steps.find(child.inode);
            if (step == plan.steps.end() ||
                (step->second.is_same_kind() && step->second.after->parent == above.inode &&
                 step->second.after->name == child.name)) {
                changes.push_back(
                    {Change::Kind::Moved, child.inode, above.inode, above.version, false, true});
            }
            return true;
        };
        CFSGATE_TRY(before.children(above.inode, InodeNumber(), add_if_kept));
    }
    return {};
}

}  // namespace

std::vector<InodeNumber> TakeoverPlan::inodes() const {
    std::vector<InodeNumber> inodes;
    inodes.reserve(steps.size());
    for (const auto& step : steps) inodes.push_back(step.first);
    return inodes;
}

std::vector<DigestCache::NewDigest> TakeoverPlan::digests() const {
    std::vector<DigestCache::NewDigest> digests;
    digests.reserve(steps.size());
    for (const auto& [number, step] : steps) {
        std::optional<Digest> digest;
        if (step.after) digest = index_digest(*step.after, step.content);
        digests.emplace_back(number, digest);
    }
    return digests;
}

Result<TakeoverPlan> plan_takeover(const ReadView& tree, const std::vector<InodeNumber>& removed,
                                   const std::vector<Entry>& entries, const Index* index) {
    TakeoverPlan plan;
    plan.head = tree.head();
    for (const InodeNumber number : removed) {
        if (number == kRootInode) return refuse(number, "the root cannot be removed");
        auto before = CFSGATE_TRY(find(tree, number));
        if (before) plan.steps[number].before = std::move(before);
    }
    for (const Entry& entry : entries) {
        TakeoverStep step;
        step.after = entry.inode;
        step.content = entry.content;
        if (index != nullptr && is_unbacked(entry.inode, step.content, *index)) {
            step.after->unbacked = true;
            step.content = {};
        }
        CFSGATE_TRY(check_entry(*step.after, step.content));
        const InodeNumber number = entry.inode.number;
        if (number == kRootInode) {
            plan.head = {entry.inode.version, entry.inode.writer, entry.inode.mtime};
            continue;
        }
        step.before = CFSGATE_TRY(find(tree, number));
        if (step.before && step.is_same_kind()) {
            step.same_content = step.before->unbacked == step.after->unbacked &&
                                step.before->size == step.after->size &&
                                CFSGATE_TRY(tree.stored_content(*step.before)) == step.content;
        }
        const bool same = step.same_content && step.before == step.after;
        plan.steps.erase(number);
        if (!same) plan.steps.emplace(number, std::move(step));
    }
    return plan;
}

/// Everything that goes or changes is taken out first: names may be swapped, entries may change
/// places, and parents may come after their children.
Status apply_takeover(WritableTree& tree, const TakeoverPlan& plan) {
    tree.set_head(plan.head);
    for (const auto& [number, step] : plan.steps) {
        if (step.before) CFSGATE_TRY(tree.take_out(*step.before));
    }
    for (const auto& [number, step] : plan.steps) {
        if (!step.after) continue;
        const auto taken = tree.lookup(step.after->parent, step.after->name);
        if (taken) return refuse(number, "duplicate name");
        if (taken.error().code != Errno::NotFound) return tl::unexpected(taken.error());
        CFSGATE_TRY(tree.put_in(*step.after, step.content));
    }
    CFSGATE_TRY(check_shape(tree));
    return tree.set_all_names_versions(plan.head.version);
}

Result<TakeoverReport> report_takeover(const ReadView& before, const TakeoverPlan& plan,
                                       Version common) {
    TakeoverReport report;
    const Version version = plan.head.version;
    const auto note = [&](Change::Kind kind, const Inode& inode) {
        report.changes.push_back({kind, inode.number, inode.parent, version});
        // An entry's number is the version that created it, so diverged trees use the same numbers.
        report.changes.back().is_displaced =
            kind == Change::Kind::Removed ||
            (kind == Change::Kind::Moved && inode.number.value() > common.value());
    };
    for (const auto& [number, step] : plan.steps) {
        report.diverged = report.diverged || shows_divergence(step, before.head().version);
        if (!step.is_same_kind()) {
            if (step.before) note(Change::Kind::Removed, *step.before);
            if (step.after) note(Change::Kind::Created, *step.after);
        } else {
            const bool moved =
                step.before->parent != step.after->parent || step.before->name != step.after->name;
            if (moved) note(Change::Kind::Moved, *step.after);
            if (!moved || !step.same_content) {
                note(Change::Kind::Modified, *step.after);
                report.changes.back().has_new_content = !step.same_content;
            }
        }
        if (!step.before) continue;
        report.lost_total += 1;
        if (report.lost.size() == kLostListed && report.has_lost_configuration) continue;
        std::string path = CFSGATE_TRY(before.path_of(number));
        if (classify_path(path) != PathClass::Runtime) report.has_lost_configuration = true;
        if (report.lost.size() < kLostListed)
            report.lost.push_back({std::move(path), step.after ? "replaced" : "removed"});
    }
    CFSGATE_TRY(displace_descendants(before, plan, report.changes));
    return report;
}

Status observe_takeover(const ReadView& before, const TakeoverPlan& plan,
                        const RemovalObserver& observer) {
    if (!observer) return {};
    for (const auto& [number, step] : plan.steps) {
        if (!step.before || step.is_same_kind()) continue;
        observer(*step.before, CFSGATE_TRY(before.content(*step.before)), RemovedBy::StateTransfer);
    }
    return {};
}

std::string record_takeover(const TakeoverPlan& plan, TakeoverRecord record) {
    record.head = plan.head;
    std::vector<EntryView> entries;
    for (const auto& [number, step] : plan.steps) {
        if (step.after) {
            entries.push_back({&*step.after, step.content});
        } else {
            record.removed.push_back(number);
        }
    }
    return encode_takeover_record(record, entries);
}

Status replay_takeover(WritableTree& tree, const TakeoverRecord& record) {
    TakeoverPlan plan = CFSGATE_TRY(plan_takeover(tree, record.removed, record.entries, nullptr));
    plan.head = record.head;
    CFSGATE_TRY(apply_takeover(tree, plan));
    if (record.index == kUncheckedIndex) return {};
    const Index index = CFSGATE_TRY(compute_index(tree));
    if (Sha256::of(encode_index(index)) != record.index) {
        return fail(Errno::Corrupt, "the replayed state does not match the recorded state");
    }
    return {};
}

}  // namespace cfsgate::store
