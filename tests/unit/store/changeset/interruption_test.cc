// SPDX-License-Identifier: Apache-2.0
// Seeded trees, and a kill after each step of a plan.
#include <algorithm>
#include <map>

#include "store/changeset/diff.h"
#include "store/changeset/merge.h"
#include "tests/support/prng.h"
#include "tests/unit/store/changeset/plan_fixture.h"

namespace cfsgate::store {
namespace {

class InterruptionTest : public PlanTest, public testing::WithParamInterface<std::uint64_t> {
protected:
    InterruptionTest() {
        make_nodes();
        for (int i = 0; i < 900; ++i) {
            change_at_random();
            if (prng.one_in(16)) states.push_back(last());
            if (prng.one_in(40)) purged.insert(InodeNumber(prng.below(last().value()) + 1));
        }
    }

    std::string some_path() {
        static const Lines names{"nodes", "n1", "qemu-server", "lxc", "priv", "lock", "x"};
        static const Lines files{"user.cfg", "firewall",  "firewall/100.fw",      "pve-root-ca.pem",
                                 "priv",     "priv/lock", "priv/pve-root-ca.key", "priv/tfa.cfg"};
        std::string node = prng.one_in(2) ? "nodes/n1" : "nodes/n2";
        switch (prng.below(6)) {
            case 0: return prng.pick(files);
            case 1: return node + (prng.one_in(2) ? "/pve-ssl.key" : "/pve-ssl.pem");
            case 2: return prng.one_in(2) ? node : node + "/" + prng.pick(names);
            case 3: return prng.pick(names) + (prng.one_in(2) ? "" : "/" + prng.pick(names));
            default:
                return node + (prng.one_in(3) ? "/lxc/10" : "/qemu-server/10") +
                       std::to_string(prng.below(3)) + ".conf";
        }
    }

    void change_at_random() {
        const Stamp stamp{NodeId(1), ++time};
        const std::string path = some_path();
        static const Lines contents{"", "a: 1\n", "a: 2\n", "a: 1\nlock: backup\n",
                                    "lock: create\n"};
        switch (prng.below(7)) {
            case 0:
            case 1:
                if (path.find('.') == std::string::npos || prng.one_in(8))
                    test::apply_alone(*store, MakeDirectory{path}, stamp);
                break;
            case 2:
            case 3:
                if (path.find('.') == std::string::npos && !prng.one_in(4)) break;
                test::apply_alone(*store, CreateFile{path}, stamp);
                test::apply_alone(*store, WriteFile{path, prng.pick(contents), 0, true}, stamp);
                break;
            case 4:
            case 5: test::apply_alone(*store, Rename{path, some_path()}, stamp); break;
            default: test::apply_alone(*store, Delete{path}, stamp); break;
        }
    }

    /// The steps that change content, as a set.
    static std::multiset<std::string> work_of(const Plan& planned, std::size_t first = 0) {
        std::multiset<std::string> work;
        for (std::size_t i = first; i < planned.steps.size(); ++i) {
            const OperationText text = describe(planned.steps[i].operation);
            if (text.what != "mtime") work.insert(text.what + " " + text.path + " " + text.detail);
        }
        return work;
    }

    std::set<std::uint32_t> guests() const {
        const auto view = test::take(store->read());
        std::set<std::uint32_t> vmids;
        for (const auto& guest : guest_paths_in(test::take(list_tree(*view))))
            vmids.insert(guest.first);
        return vmids;
    }

    test::Prng prng{GetParam()};
    std::uint32_t time = 1000;
    std::vector<Sequence> states;
};

TEST_P(InterruptionTest, PlanningAgainAfterAnyStepYieldsTheRest) {
    std::size_t steps = 0;
    for (int round = 0; round < 25 && !HasFailure(); ++round) {
        const Sequence then = prng.pick(states);
        const Proposal options{.credentials = prng.one_in(2), .move_guests = prng.one_in(2)};
        const std::string part = prng.one_in(2) ? "" : some_path();
        SCOPED_TRACE("round " + std::to_string(round) + ", '" + part + "'");
        const Plan whole = plan(part, then, options);
        std::set<std::uint32_t> staying = guests();
        for (const GuestChange& guest : whole.guests) {
            if (guest.kind == GuestChange::Kind::Deleted) staying.erase(guest.vmid);
        }
        for (std::size_t i = 0; i < whole.steps.size() && !work_of(whole, i).empty();
             ++i, ++steps) {
            perform(whole.steps[i]);
            EXPECT_TRUE(std::ranges::includes(guests(), staying))
                << "a VMID is free after step " << i;
            ASSERT_EQ(work_of(plan(part, then, options)), work_of(whole, i + 1))
                << "after step " << i;
        }
        for (int i = 0; i < 30; ++i) change_at_random();
    }
    EXPECT_GT(steps, 25U);
}

TEST_P(InterruptionTest, AMergeNeverFreesAVmidAndLeavesOnlyItsConflicts) {
    for (int round = 0; round < 15 && !HasFailure(); ++round) {
        SCOPED_TRACE(round);
        const std::size_t index = prng.below(states.size() - 1);
        const auto base = test::take(history().tree_at(states[index]));
        const auto side = test::take(history().tree_at(states[index + 1]));
        const PathListing fork = test::take(list_tree(side));
        ChangedPaths changes;
        MergeChoices choices{.take = {}, .keep = {}, .credentials = prng.one_in(2)};
        const auto merged = [&] {
            const auto view = test::take(store->read());
            const PathListing cluster = test::take(list_tree(*view));
            if (changes.empty()) {
                changes = changes_missing_from(cluster, fork,
                                               fingerprints_of(test::take(list_tree(base))));
                for (const auto& change : changes) {
                    if (prng.one_in(2)) choices.take.push_back(change.first);
                }
            }
            return merge_fork(cluster, fork, changes, choices, facts).plan;
        };
        const Plan whole = merged();
        std::set<std::uint32_t> staying = guests();
        for (const GuestChange& guest : whole.guests) {
            if (guest.kind == GuestChange::Kind::Deleted) staying.erase(guest.vmid);
        }
        for (const Step& step : whole.steps) {
            perform(step);
            EXPECT_TRUE(std::ranges::includes(guests(), staying));
        }
        EXPECT_EQ(work_of(merged()), std::multiset<std::string>());
    }
}

INSTANTIATE_TEST_SUITE_P(Seeds, InterruptionTest, testing::Values(1, 2, 3, 4, 9, 23));

}  // namespace
}  // namespace cfsgate::store
