// SPDX-License-Identifier: Apache-2.0
// Histories in which one majority follows another, and each ends just after an acknowledgement.
// Faults at random moments rarely hit that window.
#include <algorithm>
#include <cstdint>
#include <numeric>
#include <string>
#include <utility>
#include <vector>

#include "tests/simulation/simulation.h"

namespace cfsgate::simulation {
namespace {

constexpr std::uint64_t kStepsToSync = 2000;

}  // namespace

void Simulation::run_changing_majorities() {
    if (!prng_.one_in(6)) {
        run_until_quiet();
    } else if (prng_.one_in(3)) {
        write_before_meeting();
    }
    for (std::size_t turns = 3 + prng_.below(4); turns > 0; --turns) {
        const std::vector<std::size_t> ring = form_majority();
        run_steps(prng_.one_in(6) ? prng_.below(200) : kStepsToSync, false);
        write_until_acknowledged(ring);
        break_up();
    }
}

/// Two states without a common epoch. The second overwrites its changes, so its entries hide the fork.
void Simulation::write_before_meeting() {
    const std::size_t first = prng_.below(nodes_.size());
    for (std::size_t node = 0; node < nodes_.size(); ++node) {
        if (node != first) end(node, false);
    }
    run_steps(kStepsToSync, false);
    for (std::size_t calls = 1 + prng_.below(3); calls > 0; --calls) submit_something(first);
    run_steps(kStepsToSync, false);
    end(first, false);
    for (std::size_t node = 0; node < nodes_.size(); ++node) {
        if (node != first) start(node);
    }
    run_steps(kStepsToSync, false);
    const auto change = [&](Operation operation) {
        Call call;
        call.raw = std::move(operation);
        nodes_[(first + 1) % nodes_.size()].process->submit(std::move(call));
    };
    change(CreateFile{"rewritten"});
    for (std::size_t writes = prng_.below(8); writes > 0; --writes) {
        change(WriteFile{"rewritten", std::to_string(writes), 0, true});
    }
    run_steps(kStepsToSync, false);
}

void Simulation::run_steps(std::uint64_t most, bool ends_at_acknowledgement) {
    const std::uint64_t acknowledged = totals_.acknowledged;
    const auto is_busy = [this](const Choice& choice) {
        return choice.group != nullptr || choice.action != Process::Action::Tick ||
               configuration_->has_quorum(choice.node);
    };
    for (; most > 0 && std::ranges::any_of(choices(), is_busy); --most) {
        step();
        if (ends_at_acknowledgement && totals_.acknowledged > acknowledged) return;
    }
}

/// The other nodes stay alone, or down.
std::vector<std::size_t> Simulation::form_majority() {
    std::vector<std::size_t> ring(nodes_.size());
    std::iota(ring.begin(), ring.end(), 0U);
    std::vector<std::vector<std::size_t>> rings;
    while (2 * (ring.size() - 1) > nodes_.size() && !prng_.one_in(4)) {
        const auto absent = ring.begin() + static_cast<std::ptrdiff_t>(prng_.below(ring.size()));
        if (nodes_[*absent].corosync) rings.push_back({*absent});
        ring.erase(absent);
    }
    rings.push_back(ring);
    regroup(rings);
    for (const std::size_t node : ring) {
        if (!nodes_[node].process) start(node);
    }
    return ring;
}

void Simulation::write_until_acknowledged(const std::vector<std::size_t>& ring) {
    for (const std::size_t node : ring) {
        nodes_[node].is_deaf = prng_.one_in(4);
        if (nodes_[node].is_deaf) say("node " + std::to_string(node + 1) + ": receives nothing");
        // Without ticks a writer asks for no seal, which would flush every member.
        for (const auto action : {Process::Action::Flush, Process::Action::Tick}) {
            if (prng_.one_in(2)) continue;
            nodes_[node].stalled[static_cast<std::size_t>(action)] = step_ + prng_.below(1000);
        }
    }
    for (std::size_t writers = 1 + prng_.below(3); writers > 0; --writers) {
        const std::size_t node = prng_.pick(ring);
        for (std::size_t calls = 1 + prng_.below(4); calls > 0; --calls) submit_something(node);
    }
    for (std::size_t answers = 1 + prng_.below(4); answers > 0; --answers) run_steps(400, true);
}

void Simulation::break_up() {
    std::vector<std::vector<std::size_t>> rings;
    for (std::size_t node = 0; node < nodes_.size(); ++node) {
        // These changes take a place in the order, but may reach only their sender.
        if (std::exchange(nodes_[node].is_deaf, true)) {
            for (std::size_t calls = prng_.below(8); calls > 0; --calls) submit_something(node);
        }
        if (nodes_[node].corosync) rings.push_back({node});
    }
    run_steps(prng_.below(60), false);
    form_rings(rings);
    // Each node may apply its own last messages before it learns that quorum is lost.
    if (prng_.one_in(2)) run_steps(prng_.below(200), false);
    tell_quorum(rings);
    for (Node& node : nodes_) node.is_deaf = false;
    if (!prng_.one_in(3)) {
        run_steps(prng_.below(300), false);
    } else {
        for (std::size_t node = 0; node < nodes_.size(); ++node) {
            if (!prng_.one_in(4)) end(node, true);
        }
    }
    if (prng_.one_in(6)) replace_store(prng_.below(nodes_.size()));
}

}  // namespace cfsgate::simulation
