// SPDX-License-Identifier: Apache-2.0
// Plays a story on the simulated daemons. After each step they run until they are quiet, and the
// referee checks the result. Time passes only if a step says so.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "tests/simulation/referee.h"
#include "tests/simulation/simulation.h"
#include "tests/simulation/story.h"

namespace cfsgate::simulation {

class StoryPlayer {
public:
    /// Borrows the simulation, which has not been set up.
    StoryPlayer(Simulation& simulation, Story story);

    /// Skips impossible steps. Returns the outcome of the last step, as tests/model/stories.py
    /// words it. At the end all nodes are in sync again. Throws Broken.
    std::string play();

private:
    struct Copy {
        std::string directory;
        std::map<std::uint64_t, const Step*> trees;
        VoteConfig config;
    };

    Process& process(std::size_t node) const { return *simulation_.nodes_[node].process; }
    bool is_up(std::size_t node) const { return simulation_.nodes_[node].process != nullptr; }
    const Ring& ring_of(std::size_t node) const { return quorum_.ring_of(node); }
    Ring all_nodes() const;

    void take(const StoryStep& step);
    bool is_possible(const StoryStep& step) const;
    void perform(const StoryStep& step);
    void heal();
    std::string outcome() const;

    void run(std::uint64_t steps_max = UINT64_MAX);
    void end_waits_for_daemons();
    void settle();
    void run_until_stable();
    bool reload_corosync();
    NodeViews look() const;

    void connect(Rings rings, std::optional<std::size_t> favoured);
    std::uint64_t create(std::size_t node, const std::string& suffix);
    void save(std::size_t node, const std::string& suffix);
    void send(std::size_t node, Operation operation);
    void idle(std::size_t node);
    void save_before_outage(std::size_t node, bool is_only_receiver);
    void cut_all_power();
    void reboot(std::size_t node);
    void shut_down(std::size_t node);
    void stop(std::size_t node, bool keeps_activity);
    void edit_locally(std::size_t node);
    void break_store(const StoryStep& step);
    void keep_copies();
    void restore(const StoryStep& step);

    Simulation& simulation_;
    test::Prng& prng_;
    const Story story_;
    Story played_;
    VoteQuorum& quorum_;
    Referee referee_;
    NodeViews views_;                    ///< after the last step
    NodeViews before_step_;              ///< before it
    std::set<std::size_t> forks_;        ///< that it has caused
    std::optional<std::size_t> chosen_;  ///< by `recover --authoritative`, until its next sync
    std::size_t store_faults_ = 0;
    std::map<std::pair<std::size_t, std::size_t>, Copy> copies_;  ///< by node and count of changes
};

}  // namespace cfsgate::simulation
