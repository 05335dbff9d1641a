// SPDX-License-Identifier: Apache-2.0
// What a simulated process does only with epochs.
#include <algorithm>
#include <string>
#include <utility>

#include "replication/lineage/fork_file.h"
#include "replication/lineage/fork_finder.h"
#include "tests/simulation/process.h"

namespace cfsgate::simulation {

void Process::create_locally(const std::vector<std::string>& paths) {
    if (lineage_) must(lineage_->begin_local_epoch());
    for (const std::string& path : paths) {
        const std::uint32_t time = world_.next_time(setup_.node);
        const auto batch = store_->begin().value();
        const store::Applied applied = batch->apply(CreateFile{path}, Stamp{NodeId(), time});
        const Sequence sequence = batch->commit().value();
        const replication::Outcome outcome{0, applied.inode, applied.version, sequence};
        tree_ = history_.apply(tree_, {setup_.self, time}, outcome, false, {});
        arrived();
    }
    must(store_->sync(Sequence(appended())));
}

void Process::close_lineage() {
    if (lineage_) must(lineage_->close());
}

void Process::give_up_state() {
    has_given_up_ = true;
    if (lineage_) lineage_->give_up_state();
    node_.configuration().reset_backoff();
}

bool Process::acknowledges_weakly() {
    using replication::AckLimit;
    if (!node_.quorate()) return false;
    if (setup_.ack == replication::Ack::Majority) return 2 * ring_.size() <= setup_.nodes;
    return node_.majority().limit() != AckLimit::None;
}

std::set<std::string> Process::creations() const {
    std::set<std::string> names;
    must(must(store_->read())->headers(kRootInode, InodeNumber(), [&](const Inode& child) {
        if (child.name.starts_with('f')) names.insert(child.name);
        return true;
    }));
    return names;
}

void Process::check_takeover(const Step* winner, const Replaced& replaced) {
    if (!lineage_) return;
    const std::string& directory = setup_.store.directory;
    const std::string id = must(replication::protected_cluster_id(*must(store_->read())));
    Takeover takeover{
        .lost = replaced.creations,
        .reported = {},
        .was_only_behind = winner->contains(tree_),
        .may_lack_epoch = setup_.overtaken_writes != nullptr && *setup_.overtaken_writes > 0,
        .has_given_up = std::exchange(has_given_up_, false)};
    const std::string fork_id = replication::fork_id_of(replaced.index);
    if (!replaced.cluster_id.empty() && !id.empty() && id != replaced.cluster_id &&
        !takeover.has_given_up) {
        const bool was_new =
            !replaced.has_guests && !claimed_.rank && tree_->version < winner->version;
        if (!was_new || !store_->past().delete_snapshot("before-join-" + fork_id))
            throw Broken("a state with another cluster ID was overwritten");
        takeover.reported = takeover.lost;  // the snapshot had them
    }
    if (setup_.sabotage == Sabotage::ForgetFork ||
        (setup_.sabotage == Sabotage::NoEvidenceNoFork && !replaced.shares_an_epoch)) {
        must(replication::remove_fork(directory, fork_id));
    }
    if (const auto fork = replication::read_fork(directory, fork_id)) {
        say("keeps a fork with " + std::to_string(fork->paths.size()) + " paths");
        for (const auto& change : fork->paths) takeover.reported.insert(change.first);
        takeover.fork = fork_id + " " + std::to_string(fork->time);
        takeover.has_no_ancestor = std::ranges::all_of(fork->paths, [](const auto& change) {
            return change.second == store::kUnknownAncestor;
        });
    }
    for (const std::string& name : creations()) takeover.lost.erase(name);
    world_.took_over(setup_.node, takeover);
}

}  // namespace cfsgate::simulation
