// SPDX-License-Identifier: Apache-2.0
// What a simulated process does only with epochs.
#include <algorithm>
#include <string>
#include <utility>

#include "replication/lineage/fork_file.h"
#include "replication/lineage/fork_finder.h"
#include "tests/simulation/process.h"

namespace cfsgate::simulation {
namespace {

void require(const Status& status) {
    if (!status) throw Broken(status.error().detail);
}

}  // namespace

void Process::create_locally(const std::vector<std::string>& paths) {
    if (lineage_) require(lineage_->begin_local_epoch());
    for (const std::string& path : paths) {
        const std::uint32_t time = world_.next_time(setup_.node);
        const auto batch = store_->begin().value();
        const store::Applied applied = batch->apply(CreateFile{path}, Stamp{NodeId(), time});
        const Sequence sequence = batch->commit().value();
        const replication::Outcome outcome{0, applied.inode, applied.version, sequence};
        tree_ = history_.apply(tree_, {setup_.self, time}, outcome, false, {});
        arrived();
    }
    require(store_->sync(Sequence(appended())));
}

void Process::give_up_state() {
    has_given_up_ = true;
    if (lineage_) lineage_->give_up_state();
}

bool Process::acknowledges_weakly() {
    using replication::AckLimit;
    if (!node_.quorate()) return false;
    if (setup_.ack == replication::Ack::Majority) return 2 * ring_size_ <= setup_.nodes;
    return node_.majority().limit() != AckLimit::None;
}

void Process::check_takeover(const Step* winner, const std::string& own_index,
                             const std::string& own_id) {
    if (!lineage_) return;
    const std::string& directory = setup_.store.directory;
    const std::string id = replication::protected_cluster_id(*store_->read().value()).value();
    if (!own_id.empty() && id != own_id && !has_given_up_ && !id.empty()) {
        throw Broken("a state with another cluster ID was overwritten");
    }
    const auto fork = replication::read_fork(directory, replication::fork_id_of(own_index));
    if (!fork) return;
    say("keeps a fork with " + std::to_string(fork->paths.size()) + " paths");
    if (winner->contains(tree_)) {
        throw Broken("a false alarm: node " + std::to_string(setup_.node + 1) +
                     " was only behind, and reports " + fork->paths.begin()->first);
    }
    if (setup_.sabotage == Sabotage::ForgetFork)
        require(replication::remove_fork(directory, fork->id));
}

void Process::sabotage_commit(replication::Commit& commit) const {
    if (setup_.sabotage != Sabotage::NoOrigin) return;
    auto& winner = commit.begin.value().start.inherited;
    if (!winner || winner->epochs.empty() || replication::share_an_epoch(claimed_, *winner)) return;
    winner->epochs.front().start = decode_index(commit.leader_index).value().head.version;
}

void Process::sabotage_answer(replication::Event& event) {
    if (auto* const flushed =
            std::get_if<replication::Flushed>(std::get_if<replication::EpochEvent>(&event))) {
        if (setup_.sabotage == Sabotage::NoSeal) flushed->confirmed = flushed->version;
    }
    auto* const state = std::get_if<replication::StateRead>(&event);
    if (state == nullptr || !state->claim) return;
    replication::Claim& claim = *state->claim;
    claimed_ = claim.lineage;
    auto& epochs = claim.lineage.epochs;
    switch (setup_.sabotage) {
        case Sabotage::NoRank:
            claim.lineage.number = 0;
            for (auto& epoch : epochs) epoch.basis = replication::Basis::Quorum;
            break;
        case Sabotage::NoPromise:
            claim.promised = std::min<std::uint64_t>(claim.promised, 1);
            break;
        case Sabotage::CountEmptyStore:
            claim.promised = std::max<std::uint64_t>(claim.promised, 1);
            break;
        case Sabotage::NoTail:
            for (auto& epoch : epochs) epoch.tail.clear();
            break;
        case Sabotage::NoClusterId: claim.cluster_id.clear(); break;
        case Sabotage::EarlyEpoch:
            if (!epochs.empty()) epochs.back().start = Version(epochs.back().start.value() / 2);
            break;
        default: break;
    }
}

}  // namespace cfsgate::simulation
