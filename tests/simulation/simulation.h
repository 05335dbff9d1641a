// SPDX-License-Identifier: Apache-2.0
// One seeded history: nodes, callers, faults, a scheduler that picks what happens next, and the
// checks. The same options give the same history. docs/internals/testing.md says what is modelled.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "store/base/unique_fd.h"
#include "tests/simulation/process.h"
#include "tests/simulation/story.h"
#include "tests/support/temp_directory.h"

namespace cfsgate::simulation {

struct Options {
    std::uint64_t seed = 1;
    std::optional<std::size_t> nodes;  ///< empty: as the seed has it
    bool mixed = false;                ///< members that behave like the original come and go
    replication::Ack ack = replication::Ack::Auto;
    bool diverges = false;         ///< adds the faults that make replicas diverge
    bool has_old_members = false;  ///< without epochs; they come and go
    bool has_slow_disks = false;
    bool changes_majorities = false;  ///< in place of faults at random moments
    bool plays_story = false;         ///< in place of faults at random moments
    std::optional<Story> story;       ///< empty: as the seed has it
    bool verbose = false;             ///< print the trace as it grows
    Sabotage sabotage = Sabotage::None;
    std::optional<std::size_t> files;  ///< in every store, for measure_traffic()
};

struct Traffic {
    std::uint64_t restart_bytes = 0;  ///< one daemon stops and starts
    std::uint64_t return_bytes = 0;   ///< the same, and it misses 100 changes
};

struct Totals {
    std::uint64_t histories = 0;
    std::uint64_t steps = 0;
    std::uint64_t calls = 0;
    std::uint64_t acknowledged = 0;
    std::uint64_t creations = 0;  ///< acknowledged ones, of names of their own
    std::uint64_t lost_apart = 0;
    std::uint64_t lost_overruled = 0;
    std::uint64_t lost_undone = 0;
    std::uint64_t guaranteed = 0;  ///< creations that a majority has acknowledged
    std::uint64_t kept_for_merge = 0;
    std::uint64_t forks = 0;
    std::uint64_t takeovers = 0;
    std::uint64_t kills = 0;
    std::uint64_t rings = 0;
    std::uint64_t verifications = 0;
    std::uint64_t left_out = 0;  ///< silent members, each as one node saw it
    std::uint64_t repeated = 0;  ///< performed twice by one node (mixed only)
    std::uint64_t unequal = 0;   ///< members that a verification found to differ (mixed only)

    void add(const Totals& other);
};

class Simulation final : private World {
public:
    explicit Simulation(const Options& options);
    ~Simulation() override;

    /// Throws Broken.
    void run();
    /// In place of run(). Requires Options::files. Throws Broken.
    Traffic measure_traffic();

    /// Of the story's last step.
    const std::string& outcome() const { return outcome_; }
    const Totals& totals() const { return totals_; }
    /// The last lines of what happened.
    const std::deque<std::string>& trace_lines() const { return trace_; }

private:
    friend class StoryPlayer;

    struct Node {
        std::unique_ptr<Process> process;
        std::string directory;
        replication::Conduct conduct = replication::Conduct::Ranked;
        bool corosync = false;
        bool is_deaf = false;  ///< it receives nothing, which no node has noticed yet
        std::uint32_t starts = 0;
        std::uint32_t boots = 1;
        std::uint32_t skew = 0;
        std::map<std::uint64_t, const Step*> trees;  ///< by the journal's sequence
        std::uint64_t appended = 0;                  ///< when the process ended
        std::uint64_t durable = 0;
        std::vector<std::uint64_t> stalled;                 ///< until which step, by action
        std::uint64_t uptime_ms = 100'000;                  ///< when the process ended
        std::optional<replication::KeptActivity> activity;  ///< as in its run directory
        UniqueFd kept;                                      ///< tree.mdb, as systemd holds it
        /// A tree that an older member left, and that the lineage from before it still describes.
        const Step* tree_of_older_member = nullptr;
    };
    struct Caller {
        std::size_t node = 0;
        Member process;
        std::string unique_path;  ///< a creation that nobody undoes
        const Step* applied = nullptr;
        int answers = 0;
        bool acknowledged = false;
        bool wants_durable = false;
        bool durable = false;        ///< acknowledged as on stable storage
        bool not_sent = false;       ///< so it was answered
        bool gone = false;           ///< ended with the process
        bool is_guaranteed = false;  ///< by a majority, if it is acknowledged
        bool may_be_on_replaced_disk = false;
    };
    /// What the scheduler can choose.
    struct Choice {
        enum class Kind : std::uint8_t { Process, Order, Receive };
        Kind kind = Kind::Process;
        std::size_t node = 0;
        Process::Action action = Process::Action::Inbox;
        GroupService* group = nullptr;
    };

    // World
    std::uint32_t clock(std::size_t node) const override;
    std::uint32_t next_time(std::size_t node) override;
    void trace(std::size_t node, const std::string& what) override;
    void answered(std::uint64_t call, const Result<replication::Outcome>& result) override;
    void applied(std::uint64_t call, const Step* step) override;
    void repeated(std::size_t node, const Key& change) override;
    void unequal(std::size_t node) override;
    void weakened(std::size_t node) override;
    void took_over(std::size_t node, const Takeover& takeover) override;
    std::vector<replication::LineageRecord> records_in_ring(std::size_t node) const override;

    void say(const std::string& line);
    bool is_sabotaged(std::size_t node) const;
    void set_up(std::optional<std::size_t> nodes);
    /// `cluster` makes the cluster ID.
    void fill(Node& node, char cluster = 'a', std::size_t files = 0);
    void start(std::size_t node);
    QuorumNotice notice_for(std::size_t node) const;
    void end(std::size_t node, bool power);
    void cut_power(std::size_t number);

    bool step();
    std::vector<Choice> choices();
    void perform(const Choice& choice);

    void cause_something();
    void submit_something(std::size_t node);
    void let(std::size_t node, const std::function<void()>& act);
    std::string some_path();
    void regroup_at_random();
    void regroup(const std::vector<std::vector<std::size_t>>& rings);
    void form_rings(const std::vector<std::vector<std::size_t>>& rings);
    void tell_quorum(const std::vector<std::vector<std::size_t>>& rings);
    void stop_corosync(std::size_t node);
    void start_corosync(std::size_t node);
    void repair_something();
    void stall_something();

    void run_random_faults();
    void run_changing_majorities();
    void write_before_meeting();
    /// Ends early if nothing is left to do.
    void run_steps(std::uint64_t most, bool ends_at_acknowledgement);
    std::vector<std::size_t> form_majority();
    void write_until_acknowledged(const std::vector<std::size_t>& ring);
    void break_up();

    void choose_scenario();
    std::vector<std::size_t> choose_favoured(const std::vector<std::vector<std::size_t>>& rings);
    void cause_divergence(std::size_t node);
    void run_in_local_mode(std::size_t node);
    void edit_locally(std::size_t node, std::size_t files);
    void empty_store(std::size_t node);
    void replace_store(std::size_t node);

    void check_position(std::size_t node);
    void check_quiet_rings();
    void check_equal(const std::vector<std::size_t>& nodes, const char* when);
    void end_faults();
    /// All but the one that is away are in sync then.
    void run_until_quiet(std::optional<std::size_t> away = {});
    void live_with_a_ghost();
    void verify_until_equal();
    void check_end();
    void check_node(const Node& node);
    void check_callers();
    void check_values();
    void check_forks();

    const Options options_;
    test::Prng prng_;
    test::TempDirectory directory_;
    std::vector<Node> nodes_;
    std::set<Key> partial_;
    std::unique_ptr<GroupService> configuration_;
    std::unique_ptr<GroupService> values_;
    History history_;
    std::map<Position, std::pair<const Step*, std::size_t>> trees_at_;
    std::map<std::uint64_t, Caller> callers_;
    bool durable_ = false;  ///< all stores
    bool something_cut_ = false;
    std::size_t victim_ = 0;
    std::optional<std::size_t> misunderstood_;  ///< the node to which packed messages were sent
    std::uint32_t now_ = 1700000000;
    std::uint64_t step_ = 0;
    std::uint64_t creations_ = 0;
    std::uint64_t fault_every_ = 0;
    std::uint64_t submit_every_ = 0;
    std::uint64_t others_one_in_ = 0;  ///< processes that start are older members
    std::size_t overtaken_writes_ = 0;
    bool calm_ = false;
    bool has_qdevice_ = false;
    bool forces_quorum_ = false;
    std::optional<std::size_t> replaced_;  ///< the node whose store was replaced
    bool is_replacement_foreign_ = false;
    bool has_minority_run_ = false;          ///< by forced quorum, a QDevice or local mode
    std::set<std::string> overruled_;        ///< files that were displaced after that
    std::optional<VoteQuorum> vote_quorum_;  ///< in a story
    std::function<void(std::size_t, const Takeover&)> on_takeover_;
    std::string outcome_;
    std::deque<std::string> trace_;
    Totals totals_;
};

}  // namespace cfsgate::simulation
