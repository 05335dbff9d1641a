// SPDX-License-Identifier: Apache-2.0
// What must hold during and after a history.
#include <algorithm>
#include <numeric>
#include <string>
#include <vector>

#include "replication/lineage/fork_file.h"
#include "store/rescue/checker.h"
#include "store/tree/guests.h"
#include "store/tree/scan.h"
#include "tests/simulation/simulation.h"

namespace cfsgate::simulation {

/// Members in sync that have applied the same beginning of one ring's order have the same tree.
void Simulation::check_position(std::size_t node) {
    const Process& process = *nodes_[node].process;
    if (!process.is_synced() || !process.nothing_to_apply() || process.at().second == 0) return;
    const auto [known, first] = trees_at_.try_emplace(process.at(), process.tree(), node);
    if (known->second.first == process.tree()) return;
    throw Broken("nodes " + std::to_string(known->second.second + 1) + " and " +
                 std::to_string(node + 1) + " differ at place " +
                 std::to_string(process.at().second) + " of ring " +
                 std::to_string(process.at().first) + ": versions " +
                 std::to_string(known->second.first->version) + " and " +
                 std::to_string(process.tree()->version));
}

void Simulation::check_quiet_rings() {
    if (options_.mixed) return;
    std::map<std::size_t, std::vector<std::size_t>> by_ring;
    std::set<std::size_t> busy;
    for (std::size_t i = 0; i < nodes_.size(); ++i) {
        const auto ring = configuration_->ring_of(i);
        if (!ring) continue;
        const Process* const process = nodes_[i].process.get();
        const bool quiet = !configuration_->can_order(i) && !configuration_->can_receive(i) &&
                           (process == nullptr || process->is_quiet());
        if (!quiet) busy.insert(*ring);
        if (process != nullptr && process->is_synced()) by_ring[*ring].push_back(i);
    }
    for (const auto& [ring, members] : by_ring) {
        if (!busy.contains(ring)) check_equal(members, "in a quiet ring");
    }
}

void Simulation::check_equal(const std::vector<std::size_t>& nodes, const char* when) {
    for (const std::size_t node : nodes) {
        const store::Store& one = nodes_[nodes.front()].process->store();
        const store::Store& other = nodes_[node].process->store();
        if (must(one.encoded_index()) == must(other.encoded_index()) &&
            must(one.tree_checksum()) == must(other.tree_checksum())) {
            continue;
        }
        throw Broken("the trees of nodes " + std::to_string(nodes.front() + 1) + " and " +
                     std::to_string(node + 1) + " differ " + when);
    }
}

void Simulation::check_end() {
    std::vector<std::size_t> all(nodes_.size());
    std::iota(all.begin(), all.end(), 0U);
    check_equal(all, "at the end");
    for (const Node& node : nodes_) check_node(node);
    if (values_) check_values();
    check_callers();
    check_forks();
}

/// Each value of a node is the same on all others. A restarted node has forgotten its own.
void Simulation::check_values() {
    for (const Node& owner : nodes_) {
        const auto own = owner.process->values().tables().front();
        for (const Node& node : nodes_) {
            for (const auto& [key, value] : own.second) {
                const auto found = node.process->values().get(own.first, key);
                if (found && *found == value.bytes) continue;
                throw Broken("node " + std::to_string(node.process->setup().node + 1) +
                             " has another value of " + own.first + " for " + key);
            }
        }
    }
}

void Simulation::check_node(const Node& node) {
    const store::Store& store = node.process->store();
    const auto view = must(store.read());
    const auto report = must(store::check_tree(*view));
    if (!report.findings.empty()) {
        throw Broken("the checker finds: " + report.findings.front().where + ": " +
                     report.findings.front().what);
    }
    store::GuestRegistry rebuilt;
    rebuilt.rebuild(must(store::find_guests(*view)));
    const auto expected = rebuilt.list().guests;
    const auto guests = store.guests().list().guests;
    const bool same = std::equal(guests.begin(), guests.end(), expected.begin(), expected.end(),
                                 [](const auto& a, const auto& b) {
                                     return a.first == b.first && a.second.node == b.second.node &&
                                            a.second.type == b.second.type;
                                 });
    if (!same) {
        throw Broken("node " + std::to_string(node.process->setup().node + 1) +
                     " has another guest list than its tree says");
    }
}

void Simulation::check_callers() {
    const auto view = must(nodes_.front().process->store().read());
    const Step* const final = nodes_.front().process->tree();
    for (const auto& [number, caller] : callers_) {
        const std::string name = "call " + std::to_string(number);
        if (caller.answers == 0 && !caller.gone) throw Broken(name + " was never answered");
        if (caller.not_sent && !caller.unique_path.empty() && view->resolve(caller.unique_path)) {
            throw Broken(name + " was told that nothing was sent, and " + caller.unique_path +
                         " is there");
        }
        if (!caller.acknowledged || caller.unique_path.empty()) continue;
        ++totals_.creations;
        if (options_.diverges || view->resolve(caller.unique_path)) continue;
        switch (history_.judge(caller.applied, final, partial_)) {
            case History::Loss::Apart:
                ++totals_.lost_apart;
                say(name + " is lost: those who went on had never got it");
                break;
            case History::Loss::Overruled:
                ++totals_.lost_overruled;
                say(name + " is lost: a tree that was written apart has won");
                break;
            case History::Loss::Undone:
                if (something_cut_ && !caller.durable) {
                    ++totals_.lost_undone;
                    break;
                }
                [[fallthrough]];
            case History::Loss::None:
            case History::Loss::Wrong:
                if (options_.mixed) {
                    ++totals_.lost_apart;
                    break;
                }
                throw Broken(name + ", acknowledged, is not in the tree: " + caller.unique_path);
        }
    }
}

void Simulation::check_forks() {
    std::set<std::string> reported;
    for (const Node& node : nodes_) {
        const auto forks = replication::list_forks(node.directory).value();
        for (const replication::Fork& fork : forks) {
            ++totals_.forks;
            for (const auto& change : fork.paths) reported.insert(change.first);
        }
    }
    const auto view = nodes_.front().process->store().read().value();
    for (const auto& [number, caller] : callers_) {
        if (!caller.durable || caller.unique_path.empty()) continue;
        totals_.guaranteed += caller.is_guaranteed ? 1 : 0;
        if (view->resolve(caller.unique_path)) continue;
        const std::string name = "call " + std::to_string(number) + " for " + caller.unique_path;
        if (caller.is_guaranteed && !overruled_.contains(caller.unique_path))
            throw Broken(name + " was acknowledged by a majority, and is lost");
        if (reported.contains(caller.unique_path)) {
            ++totals_.kept_for_merge;
        } else if (options_.has_old_members || caller.may_be_on_replaced_disk) {
            totals_.lost_apart += options_.diverges ? 1 : 0;  // otherwise check_callers() has
        } else {
            throw Broken(name + " was acknowledged, and is lost silently");
        }
    }
}

/// Older members lose changes silently. A story's referee judges which confirmed saves may lose.
void Simulation::took_over(std::size_t node, const Takeover& takeover) {
    const Node& at = nodes_[node];
    const bool lacks_evidence =
        takeover.may_lack_epoch ||
        (takeover.has_no_ancestor && at.process->tree() == at.tree_of_older_member);
    if (on_takeover_) {
        on_takeover_(node, takeover);  // it knows which lineages were lost
    } else if (takeover.was_only_behind && !lacks_evidence && !takeover.reported.empty()) {
        throw Broken("a false alarm: node " + std::to_string(node + 1) +
                     " was only behind, and reports " + *takeover.reported.begin());
    }
    for (const std::string& path : takeover.lost) {
        if (has_minority_run_ || replaced_ || on_takeover_) overruled_.insert(path);
        if (options_.has_old_members || takeover.reported.contains(path)) continue;
        throw Broken("node " + std::to_string(node + 1) + " loses " + path + " silently");
    }
}

}  // namespace cfsgate::simulation
