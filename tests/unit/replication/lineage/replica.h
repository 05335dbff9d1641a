// SPDX-License-Identifier: Apache-2.0
// Real stores with their appliers and lineage keepers, and a state sync among them without messages.
#pragma once

#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "replication/apply/applier.h"
#include "replication/lineage/lineage_keeper.h"
#include "tests/support/store_directory.h"

namespace cfsgate::replication {

class Replica {
public:
    explicit Replica(std::uint32_t node) : self{NodeId(node), 1} { start(); }

    /// Without keeper->close() before, this is a crash of the daemon.
    void start() {
        ++directory.now;
        const LineageOptions options{.directory = directory.path(),
                                     .clock = [this] { return directory.now.load(); }};
        keeper.emplace(*store, options, null_logger());
    }
    /// As pmxcfs or an older cfsgate, it sends no claim and records nothing.
    void downgrade() { keeper.reset(); }
    void lose_lineage() {
        std::filesystem::remove(directory.file(kLineageFileName));
        start();
    }

    /// Returns the applier's answers.
    std::vector<Event> perform(Work work) {
        std::vector<Event> answers;
        TreeApplier tree(*store, {}, null_logger());
        Applier applier(tree,
                        {[&](Event event) { answers.push_back(std::move(event)); },
                         [](const Error& error) { ADD_FAILURE() << error.detail; },
                         {},
                         [](const FlushWaiter& waiter) { waiter.done({}); }},
                        null_logger(), keeper ? &*keeper : nullptr);
        std::deque<Work> works;
        works.push_back(std::move(work));
        for (const OrderedChange& change : applier.perform_next(works)) test::take(change.result);
        return answers;
    }
    StateRead state() { return std::get<StateRead>(perform(ReadState()).at(0)); }
    Claim claim() { return state().claim.value(); }
    Version version() const { return test::take(store->read())->head().version; }
    bool has_file(const char* name) const { return std::filesystem::exists(directory.file(name)); }
    /// Of its only fork; empty if it has none.
    ChangedPaths forked_paths() const {
        const std::vector<Fork> forks = test::take(list_forks(directory.path()));
        EXPECT_LE(forks.size(), 1U);
        return forks.empty() ? ChangedPaths() : forks.front().paths;
    }

    Member self;
    test::StoreDirectory directory;
    std::unique_ptr<store::Store> store = directory.open();
    std::optional<LineageKeeper> keeper;
    Activity activity;
    bool fails_takeovers = false;  ///< after it has kept its fork
};

/// Three voters in an established epoch, with the files `a` and `b`.
class ReplicaTest : public testing::Test {
protected:
    ReplicaTest() {
        sync({&n1, &n2, &n3});
        save("a", "old");
        save("b", "old");
    }

    /// Later changes go to these replicas. Returns the winner.
    Replica* sync(const std::vector<Replica*>& replicas, Basis basis = Basis::Majority) {
        std::map<Member, std::string> states;
        Claims claims;
        for (Replica* const one : replicas) {
            StateRead state = one->state();
            states[one->self] = state.state;
            if (!state.claim) continue;
            Claim& claim = claims[one->self] = *state.claim;
            claim.electorate.voters = {{NodeId(1), 1}, {NodeId(2), 1}, {NodeId(3), 1}};
            claim.activity = one->activity;
        }
        const SyncDecision decision = test::take(decide_sync(states, claims));
        const BeginEpoch begin{plan_epoch({++rounds_, 0, {}}, states, claims, {}, decision), basis};
        Replica* const winner = *std::ranges::find(replicas, decision.leader, &Replica::self);
        group_ = replicas;
        for (Replica* const one : group_) {
            if (!decision.synced.contains(one->self)) {
                Commit commit{{},
                              winner->self,
                              states[one->self],
                              states[winner->self],
                              entries_to_send(*winner, decision),
                              one->keeper ? std::optional(begin) : std::nullopt};
                if (one->fails_takeovers) {
                    test::take(one->keeper.value().before_takeover(commit));
                    continue;
                }
                one->perform(std::move(commit));
            } else if (one->keeper) {
                one->perform(begin);
            }
            if (begin.start.is_majority()) one->perform(Seal{begin.start.id, {}});
        }
        return winner;
    }
    void apply(const Operation& operation) {
        for (Replica* const one : group_) {
            OrderedChange change;
            change.what = {operation, group_.front()->self, 1700000000, {}, false};
            one->perform(std::move(change));
        }
    }
    /// As Proxmox VE saves.
    void save(const std::string& path, const std::string& content) {
        const std::string temporary = path + ".tmp.123";
        apply(CreateFile{temporary});
        apply(WriteFile{temporary, content, 0, true});
        apply(Rename{temporary, path});
    }

    Replica n1{1};
    Replica n2{2};
    Replica n3{3};

private:
    static std::vector<Entry> entries_to_send(Replica& winner, const SyncDecision& decision) {
        const Event read = winner.perform(ReadUpdates{{}, decision.send}).at(0);
        std::vector<Entry> entries;
        for (const std::string& body : std::get<UpdatesRead>(read).updates)
            entries.push_back(test::take(decode_update(body)));
        return entries;
    }

    std::vector<Replica*> group_;
    std::uint32_t rounds_ = 0;
};

}  // namespace cfsgate::replication
