// SPDX-License-Identifier: Apache-2.0
// Plans a restore of an earlier state, and performs its steps on the store.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "store/changeset/plan.h"
#include "store/model/operation_text.h"
#include "tests/unit/store/history/history_fixture.h"

namespace cfsgate::store {

using Lines = std::vector<std::string>;

class PlanTest : public HistoryTest {
protected:
    /// As `cfsgate restore` proposes it.
    Plan plan(const std::string& path, Sequence then, Proposal proposal = {}) const {
        const auto past = test::take(history().tree_at(then));
        const auto present = test::take(store->read());
        const PathListing current = test::take(list_tree(*present));
        PathListing source = test::take(list_tree(past));
        for (auto& [name, entry] : source)
            entry.is_purged = !entry.is_directory() && purged.contains(entry.inode.number);
        proposal.paths = paths_within(current, source, path);
        proposal.named = {path};
        proposal.may_extend = proposal.restores_times = true;
        return make_plan(current, source, proposal, facts);
    }

    /// Each step must find what it expects, and must succeed.
    std::string perform(const Step& step) {
        const OperationText text = describe(step.operation);
        if (!std::holds_alternative<SetMtime>(step.operation)) {
            const auto view = test::take(store->read());
            EXPECT_EQ(fingerprint_of(entry_at(test::take(list_tree(*view)), text.path)),
                      step.expected)
                << text.what << " " << text.path;
        }
        if (std::holds_alternative<WriteFile>(step.operation) && !step.expected)
            apply(CreateFile{text.path});
        const Applied applied = test::apply_alone(*store, step.operation);
        EXPECT_TRUE(applied.ok) << text.what << " " << text.path << ": "
                                << to_string(applied.error);
        return text.what + " " + text.path + (text.detail.empty() ? "" : " " + text.detail);
    }
    Lines perform(const Plan& planned) {
        Lines done;
        done.reserve(planned.steps.size());
        for (const Step& step : planned.steps) done.push_back(perform(step));
        return done;
    }
    Lines restore(const std::string& path, Sequence then) { return perform(plan(path, then)); }

    static Lines left_by(const Plan& planned) {
        Lines paths;
        paths.reserve(planned.left.size());
        for (const LeftPath& left : planned.left) paths.push_back(left.path);
        return paths;
    }
    /// Two nodes with a directory for virtual machines each.
    void make_nodes() {
        for (const char* path :
             {"nodes", "nodes/n1", "nodes/n1/qemu-server", "nodes/n2", "nodes/n2/qemu-server"}) {
            apply(MakeDirectory{path}, 1);
        }
    }

    std::set<InodeNumber> purged;
    ClusterFacts facts;
};

}  // namespace cfsgate::store
