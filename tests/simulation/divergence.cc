// SPDX-License-Identifier: Apache-2.0
// The faults that make replicas diverge.
#include <algorithm>
#include <filesystem>
#include <string>
#include <utility>

#include "store/model/cluster_id.h"
#include "tests/simulation/simulation.h"

namespace cfsgate::simulation {

void Simulation::choose_scenario() {
    has_qdevice_ = nodes_.size() % 2 == 0 && prng_.one_in(2);
    forces_quorum_ = !has_qdevice_ && prng_.one_in(2);
}

/// The partition that is quorate without a majority.
std::vector<std::size_t> Simulation::choose_favoured(
    const std::vector<std::vector<std::size_t>>& rings) {
    if (rings.empty() || (!has_qdevice_ && !forces_quorum_)) return {};
    const std::vector<std::size_t>& ring = prng_.pick(rings);
    if (has_qdevice_ ? 2 * ring.size() != nodes_.size()
                     : 2 * ring.size() > nodes_.size() || prng_.one_in(2)) {
        return {};
    }
    say(has_qdevice_ ? "the QDevice votes for the partition of node " + std::to_string(ring[0] + 1)
                     : "quorum is forced in the partition of node " + std::to_string(ring[0] + 1));
    has_minority_run_ = true;
    return ring;
}

void Simulation::cause_divergence(std::size_t node) {
    switch (prng_.below(3)) {
        case 0: return run_in_local_mode(node);
        case 1: return replace_store(node);
        default: break;
    }
    say("all nodes lose power");
    for (std::size_t one = 0; one < nodes_.size(); ++one) end(one, true);
    for (std::size_t one = 0; one < nodes_.size(); ++one) {
        if (prng_.one_in(3)) continue;
        start_corosync(one);
        start(one);
    }
}

void Simulation::run_in_local_mode(std::size_t node) {
    end(node, false);
    start(node);
    edit_locally(node, 1 + prng_.below(20));
    end(node, false);
    start(node);
}

void Simulation::edit_locally(std::size_t node, std::size_t files) {
    say("node " + std::to_string(node + 1) + ": runs in local mode");
    has_minority_run_ = true;
    std::vector<std::string> paths(files);
    for (std::string& path : paths) {
        path = "f" + std::to_string(++creations_);
        Caller& caller = callers_[callers_.size() + 1];
        caller.unique_path = path;
        caller.answers = 1;
        caller.acknowledged = caller.durable = true;
    }
    nodes_[node].process->create_locally(paths);
}

void Simulation::empty_store(std::size_t node) {
    Node& at = nodes_[node];
    at.kept.reset();
    at.trees.clear();
    at.appended = at.durable = 0;
    std::filesystem::remove_all(at.directory);
    std::filesystem::create_directory(at.directory);
    for (auto& entry : callers_) entry.second.may_be_on_replaced_disk = true;
}

/// By an empty store or one of another cluster. Only once, because a majority survives no more.
void Simulation::replace_store(std::size_t node) {
    if (replaced_) return;
    replaced_ = node;
    end(node, false);
    empty_store(node);
    is_replacement_foreign_ =
        !options_.has_old_members && !options_.changes_majorities && prng_.one_in(2);
    if (is_replacement_foreign_) fill(nodes_[node], 'b', 1 + prng_.below(100));
    say("node " + std::to_string(node + 1) +
        (is_replacement_foreign_ ? ": gets a foreign store" : ": gets an empty store"));
    start(node);
}

std::vector<replication::LineageRecord> Simulation::records_in_ring(std::size_t node) const {
    std::vector<replication::LineageRecord> records;
    for (const std::size_t other : configuration_->members_of(*configuration_->ring_of(node))) {
        const Node& at = nodes_[other];
        if (!at.process) continue;
        if (auto record = replication::load_lineage(at.directory, at.process->store()))
            records.push_back(std::move(*record));
    }
    return records;
}

void Simulation::weakened(std::size_t node) {
    for (auto& entry : callers_) {
        Caller& caller = entry.second;
        if (caller.node == node && caller.answers == 0) caller.is_guaranteed = false;
    }
}

}  // namespace cfsgate::simulation
