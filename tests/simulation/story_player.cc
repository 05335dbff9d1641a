// SPDX-License-Identifier: Apache-2.0
#include "tests/simulation/story_player.h"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <numeric>
#include <string_view>
#include <vector>

#include "replication/lineage/lineage_file.h"
#include "store/files/authoritative_marker.h"

namespace cfsgate::simulation {
namespace {

using replication::Basis;

constexpr std::uint64_t kStepsOfStoryStepMax = 100'000;
constexpr int kRetryRoundsMax = 10;
constexpr std::size_t kStoreFaultsMax = 2;
constexpr std::uint64_t kUntilRunningMs = 601'000;
constexpr std::uint64_t kUntilSealMs = 150;
constexpr std::string_view kVotesInfix = "-votes-";
/// Services rewrite it by themselves.
constexpr const char* kRoutineFile = "authkey.pub";

/// A file named f7-votes-113 stands for version 7 of corosync.conf.
VoteConfig config_in(const std::set<std::string>& changes, std::size_t nodes) {
    VoteConfig newest{0, std::vector<std::uint32_t>(nodes, 1)};
    for (const std::string& name : changes) {
        const std::size_t infix = name.find(kVotesInfix);
        if (infix == std::string::npos) continue;
        VoteConfig config{std::stoull(name.substr(1)), {}};
        for (const char digit : name.substr(infix + kVotesInfix.size())) {
            config.votes.push_back(static_cast<std::uint32_t>(digit - '0'));
        }
        if (config.version > newest.version) newest = std::move(config);
    }
    return newest;
}

replication::LineageRecord& current_record(replication::LineageFile& file, Sequence journal) {
    const bool has_taken_over = file.after_takeover && journal >= file.after_takeover->sequence;
    return has_taken_over ? *file.after_takeover : file.record;
}

Rings isolated(Rings rings, std::size_t node) {
    for (Ring& ring : rings) std::erase(ring, node);
    std::erase_if(rings, [](const Ring& ring) { return ring.empty(); });
    rings.push_back({node});
    return rings;
}

/// The store's maintenance thread can rename or delete a file meanwhile.
void copy_live_directory(const std::string& from, const std::string& to) {
    std::error_code error;
    do {
        std::filesystem::remove_all(to);
        std::filesystem::copy(from, to, std::filesystem::copy_options::recursive, error);
    } while (error == std::errc::no_such_file_or_directory && std::filesystem::exists(from));
    if (error) throw std::filesystem::filesystem_error("cannot copy", from, error);
}

}  // namespace

StoryPlayer::StoryPlayer(Simulation& simulation, Story story)
    : simulation_(simulation),
      prng_(simulation.prng_),
      story_(std::move(story)),
      played_{story_.nodes, story_.mode},
      quorum_(simulation.vote_quorum_.emplace(story_.mode, story_.nodes)),
      referee_(story_.nodes),
      views_(story_.nodes) {}

Ring StoryPlayer::all_nodes() const {
    Ring nodes(story_.nodes);
    std::iota(nodes.begin(), nodes.end(), 0U);
    return nodes;
}

std::string StoryPlayer::play() {
    simulation_.on_takeover_ = [this](std::size_t node, const Takeover& takeover) {
        if (!takeover.reported.empty()) forks_.insert(node);
        referee_.check_takeover(node, takeover, !process(node).has("nodes"));
    };
    try {
        if (story_.mode != QuorumMode::Plain) referee_.note_minority();
        quorum_.form({all_nodes()}, {});
        simulation_.set_up(story_.nodes);
        settle();
        for (const StoryStep& step : story_.steps) take(step);
        std::string result = outcome();
        heal();
        simulation_.check_end();
        return result;
    } catch (const Broken& broken) {
        throw Broken(std::string(broken.what()) + ", in the story " + to_string(played_));
    }
}

void StoryPlayer::take(const StoryStep& step) {
    if (!is_possible(step)) return;
    keep_copies();
    played_.steps.push_back(step);
    simulation_.say("--- " + to_string(step) + " ---");
    before_step_ = views_;
    forks_.clear();
    perform(step);
    settle();
}

/// The cluster must be able to write again without any command.
void StoryPlayer::heal() {
    take({.rings = {all_nodes()}});
    for (const std::size_t node : all_nodes()) take({Verb::Start, node});
    take({Verb::Force, 0});  // only if the running nodes expect votes that no node has any more
    if (group_in(all_nodes(), views_) != all_nodes()) throw Broken("a node is still out");
    if (!is_possible({Verb::Save, 0}) && views_[0].config.votes_of(all_nodes()) > 0)
        throw Broken("the cluster cannot write");
    take({Verb::Save, 0});
}

std::string StoryPlayer::outcome() const {
    const auto weight = [this](std::size_t node) {
        return std::tuple(views_[node].is_synced, views_[node].quorum, ring_of(node).size());
    };
    const Step* const served = views_[std::ranges::max(all_nodes(), {}, weight)].tree;
    const auto winner = std::ranges::find(before_step_, served, &NodeView::tree);
    std::string text;
    if (winner != before_step_.end())
        text += ", " + std::to_string(winner - before_step_.begin() + 1) + " wins";
    for (const std::size_t node : forks_) text += ", fork " + std::to_string(node + 1);
    return text.erase(0, 2);
}

// --- Running ---

void StoryPlayer::run(std::uint64_t steps_max) {
    for (std::uint64_t steps = 0; steps < steps_max; ++steps) {
        if (steps == kStepsOfStoryStepMax) throw Broken("the daemons do not become quiet");
        auto choices = simulation_.choices();
        std::erase_if(choices, [](const Simulation::Choice& choice) {
            return choice.group == nullptr && choice.action == Process::Action::Tick;
        });
        if (choices.empty()) return;
        ++simulation_.step_;
        simulation_.perform(prng_.pick(choices));
    }
}

/// A node that has left the group retries, so it ends with a round that changes nothing.
void StoryPlayer::run_until_stable() {
    std::vector<std::pair<bool, const Step*>> previous;
    for (int round = 0; round < kRetryRoundsMax; ++round) {
        for (const std::size_t node : all_nodes()) {
            if (is_up(node)) process(node).retry_joining();
        }
        run();
        std::vector<std::pair<bool, const Step*>> states;
        for (const std::size_t node : all_nodes()) {
            if (is_up(node)) states.emplace_back(process(node).is_synced(), process(node).tree());
        }
        if (std::ranges::all_of(states, &std::pair<bool, const Step*>::first) || states == previous)
            return;
        previous = std::move(states);
    }
    throw Broken("the nodes keep replacing each other's state");
}

/// A daemon may wait only if another is missing in its ring, and no member of its group serves.
void StoryPlayer::end_waits_for_daemons() {
    const auto serves = [this](std::size_t node) {
        return is_up(node) && process(node).is_synced() && process(node).shows_quorum();
    };
    for (const std::size_t node : all_nodes()) {
        if (!is_up(node) || !process(node).awaits_daemons()) continue;
        const Ring ring = ring_of(node);
        if (std::ranges::any_of(ring, serves))
            throw Broken("node " + std::to_string(node + 1) + " waits although a member serves");
        if (std::ranges::all_of(ring, [this](std::size_t member) { return is_up(member); }))
            throw Broken("node " + std::to_string(node + 1) + " waits although all have joined");
        process(node).pass_time(std::chrono::milliseconds(replication::kWaitForDaemons).count());
        run();
    }
}

void StoryPlayer::settle() {
    do {
        NodeViews before = look();
        if (chosen_) before[*std::exchange(chosen_, {})].stored.lineage.authority = UINT64_MAX;
        run_until_stable();
        for (const std::size_t node : all_nodes()) {
            if (is_up(node) && process(node).is_synced()) process(node).pass_time(0);
        }
        run();
        end_waits_for_daemons();
        views_ = look();
        for (const Ring& ring : quorum_.rings()) referee_.check_ring(ring, before, views_);
    } while (reload_corosync());
}

bool StoryPlayer::reload_corosync() {
    bool has_changed = false;
    for (const Ring& ring : quorum_.rings()) {
        const Ring group = group_in(ring, views_);
        if (group.empty()) continue;
        const auto version_on = [this](std::size_t node) { return views_[node].config.version; };
        VoteConfig wanted = config_in(views_[group.front()].changes, story_.nodes);
        if (wanted.version == 0 && !process(group.front()).has("nodes"))  // emptied, so no file
            wanted = views_[std::ranges::max(group, {}, version_on)].config;
        if (std::ranges::count(group, wanted.version, version_on) == std::ssize(group)) continue;
        for (const std::size_t node : group) quorum_.load(node, wanted);
        has_changed = true;
    }
    if (!has_changed) return false;
    simulation_.say("corosync reloads");
    referee_.note_new_voters();
    quorum_.form(quorum_.rings(), quorum_.favoured());
    for (const std::size_t node : all_nodes()) {
        if (is_up(node)) process(node).reload(quorum_.cluster_config(node), quorum_.notice(node));
    }
    return true;
}

NodeViews StoryPlayer::look() const {
    NodeViews views(story_.nodes);
    for (const std::size_t node : all_nodes()) {
        NodeView& view = views[node];
        view.quorum = quorum_.basis(node);
        view.config = quorum_.config(node);
        if (!is_up(node)) {
            view.tree = views_[node].tree;
            continue;
        }
        const Process& daemon = process(node);
        view.is_up = true;
        view.is_synced = daemon.is_synced();
        view.shows_quorum = daemon.shows_quorum();
        view.tree = daemon.tree();
        view.changes = daemon.creations();
        for (const std::string& name : view.changes) {
            view.history.emplace(name, must(must(daemon.store().read())->resolve(name)));
        }
        if (auto file = replication::read_lineage_file(daemon.setup().store.directory))
            view.stored = current_record(*file, daemon.store().journal_status().appended);
        view.began_empty = !daemon.has("nodes");
        view.is_emptied = view.began_empty && !view.stored.rank;
    }
    return views;
}

// --- Steps ---

bool StoryPlayer::is_possible(const StoryStep& step) const {
    if (step.verb == Verb::Net || step.verb == Verb::Torn) return true;
    const std::size_t node = *step.node;
    const NodeView& view = views_[node];
    const bool may_break = store_faults_ < kStoreFaultsMax && view.is_up;
    const Ring group = group_in(ring_of(node), views_);
    switch (step.verb) {
        case Verb::Net:
        case Verb::Torn:
        case Verb::Reboot: return true;
        case Verb::Save:
        case Verb::Idle:
        case Verb::Beat: return view.shows_quorum;
        case Verb::Voters: return view.shows_quorum && story_.mode == QuorumMode::Plain;
        case Verb::Lock: return view.shows_quorum && process(node).has("priv/lock");
        case Verb::Seal:
        case Verb::Tail: return view.shows_quorum && group.size() > 1;
        case Verb::Force:
            return view.quorum == Basis::None && story_.mode != QuorumMode::LastManStanding;
        case Verb::Shutdown: return ring_of(node).size() > 1;
        case Verb::Stop: return view.is_up;
        case Verb::Start: return !view.is_up;
        case Verb::Local: return !view.is_up || ring_of(node).size() == 1;
        case Verb::Empty:
        case Verb::Choose: return may_break;
        // Two states without a lineage can only compare content: epochs.md, "Older members".
        case Verb::Forget:
            return may_break && process(node).has("nodes") &&
                   std::ranges::count(played_.steps, Verb::Forget, &StoryStep::verb) == 0;
        case Verb::Restore:
            return may_break && (copies_.contains({node, step.count()}) ||
                                 (view.changes.size() + 1 == step.count() && view.stored.rank &&
                                  process(node).has("nodes")));
    }
    return false;
}

void StoryPlayer::perform(const StoryStep& step) {
    const std::size_t node = step.node.value_or(0);
    switch (step.verb) {
        case Verb::Net: return connect(step.rings, step.node);
        case Verb::Torn:
            connect(step.rings, step.node);
            run(prng_.below(50 * story_.nodes));
            return cut_all_power();
        case Verb::Save: return save(node, "");
        case Verb::Voters: return save(node, std::string(kVotesInfix) + step.digits);
        case Verb::Lock:
            send(node, MakeDirectory{"priv/lock/ha_" + std::to_string(played_.steps.size())});
            return referee_.note_lock(ring_of(node), views_);
        case Verb::Idle: return idle(node);
        case Verb::Beat:
            for (std::size_t count = 0; count < step.count(); ++count) {
                send(node, process(node).has(kRoutineFile)
                               ? Operation(WriteFile{kRoutineFile, std::to_string(count), 0, true})
                               : CreateFile{kRoutineFile});
            }
            return;
        case Verb::Seal: return save_before_outage(node, false);
        case Verb::Tail: return save_before_outage(node, true);
        case Verb::Force:
            referee_.note_minority();
            quorum_.expect_only_ring_of(node);
            return simulation_.tell_quorum({ring_of(node)});
        case Verb::Reboot: return reboot(node);
        case Verb::Shutdown: return shut_down(node);
        case Verb::Stop: return stop(node, true);
        case Verb::Start: return simulation_.start(node);
        case Verb::Local: return edit_locally(node);
        case Verb::Empty:
        case Verb::Forget:
        case Verb::Restore:
        case Verb::Choose: return break_store(step);
    }
}

void StoryPlayer::connect(Rings rings, std::optional<std::size_t> favoured) {
    quorum_.form(std::move(rings), favoured);
    simulation_.regroup(quorum_.rings());
}

/// Returns the number of the call.
std::uint64_t StoryPlayer::create(std::size_t node, const std::string& suffix) {
    Call call;
    call.number = simulation_.callers_.size() + 1;
    Simulation::Caller& caller = simulation_.callers_[call.number];
    caller.node = node;
    caller.process = process(node).setup().self;
    caller.wants_durable = true;
    caller.unique_path = "f" + std::to_string(++simulation_.creations_) + suffix;
    call.submission.operation = CreateFile{caller.unique_path};
    call.submission.parent = InodeNumber();
    referee_.note_change(group_in(ring_of(node), views_), views_, caller.unique_path);
    ++simulation_.totals_.calls;
    process(node).submit(std::move(call));
    return simulation_.callers_.size();
}

void StoryPlayer::save(std::size_t node, const std::string& suffix) {
    const Simulation::Caller& caller = simulation_.callers_.at(create(node, suffix));
    run();
    if (!caller.acknowledged) throw Broken("a group with quorum cannot save");
    referee_.note_acknowledgement(caller.unique_path, group_in(ring_of(node), views_),
                                  views_[node]);
}

void StoryPlayer::send(std::size_t node, Operation operation) {
    Call call;
    call.raw = std::move(operation);
    process(node).submit(std::move(call));
    run();
}

void StoryPlayer::idle(std::size_t node) {
    for (const std::size_t member : ring_of(node)) {
        if (!is_up(member)) continue;
        process(member).pass_time(kUntilRunningMs);
        referee_.note_idle_time(member);
    }
    if (story_.mode != QuorumMode::LastManStanding) return;
    quorum_.expect_only_ring_of(node);
    simulation_.tell_quorum({ring_of(node)});
}

/// The node is the only one to receive its own change, or the only one to miss another node's.
void StoryPlayer::save_before_outage(std::size_t node, bool is_only_receiver) {
    const Ring group = group_in(ring_of(node), views_);
    for (const std::size_t member : group) {
        simulation_.nodes_[member].is_deaf = (member == node) != is_only_receiver;
    }
    const std::size_t writer = is_only_receiver ? node : group[group.front() == node ? 1 : 0];
    const Simulation::Caller& caller = simulation_.callers_.at(create(writer, ""));
    run();
    process(writer).pass_time(kUntilSealMs);
    run();
    // A deaf node can still get the change with the next ring, but has no part in its majority.
    Ring receivers = group;
    std::erase_if(receivers,
                  [&](std::size_t member) { return simulation_.nodes_[member].is_deaf; });
    if (caller.acknowledged)
        referee_.note_acknowledgement(caller.unique_path, receivers, views_[writer]);
    // Its own change takes the place of the one that it has missed.
    if (!is_only_receiver && prng_.one_in(2)) create(node, "");
    run();
    cut_all_power();
}

void StoryPlayer::cut_all_power() {
    Rings alone;
    for (const std::size_t node : all_nodes()) alone.push_back({node});
    quorum_.form(alone, {});
    simulation_.form_rings(alone);
    for (Simulation::Node& node : simulation_.nodes_) node.is_deaf = false;
    // Each node may apply its own last messages before it learns that quorum is lost.
    run(prng_.below(20 * story_.nodes));
    for (const std::size_t node : all_nodes()) {
        simulation_.end(node, true);
        referee_.note_stop(node, false);
        quorum_.load(node, quorum_.config(node));
    }
    connect(alone, {});
    for (const std::size_t node : all_nodes()) simulation_.start(node);
}

void StoryPlayer::reboot(std::size_t node) {
    const Rings rings = quorum_.rings();
    const bool was_up = is_up(node);
    const Rings without = isolated(rings, node);
    quorum_.load(node, quorum_.config(node));
    quorum_.form(without, quorum_.favoured());
    simulation_.end(node, true);
    referee_.note_stop(node, false);
    connect(without, quorum_.favoured());
    settle();
    connect(rings, quorum_.favoured());
    if (was_up) simulation_.start(node);
}

/// The daemon leaves first, so the others begin their epoch while corosync still counts this node.
void StoryPlayer::shut_down(std::size_t node) {
    stop(node, false);
    simulation_.nodes_[node].activity.reset();
    settle();
    quorum_.load(node, quorum_.config(node));
    connect(isolated(quorum_.rings(), node), quorum_.favoured());
    simulation_.start(node);
}

void StoryPlayer::stop(std::size_t node, bool keeps_activity) {
    if (is_up(node) && prng_.one_in(2)) process(node).close_lineage();
    simulation_.end(node, false);
    referee_.note_stop(node, keeps_activity);
}

void StoryPlayer::edit_locally(std::size_t node) {
    const bool was_up = is_up(node);
    referee_.note_minority();
    stop(node, false);
    simulation_.start(node);
    simulation_.edit_locally(node, 1);
    simulation_.end(node, false);
    if (was_up) simulation_.start(node);
}

void StoryPlayer::break_store(const StoryStep& step) {
    const std::size_t node = *step.node;
    Simulation::Node& at = simulation_.nodes_[node];
    ++store_faults_;
    stop(node, false);
    at.activity.reset();
    if (step.verb == Verb::Choose) {
        std::ofstream(at.directory + "/" + store::kAuthoritativeMarker).flush();
        chosen_ = node;
    } else if (step.verb == Verb::Forget) {
        std::filesystem::remove(at.directory + "/" + replication::kLineageFileName);
    } else {
        simulation_.empty_store(node);
        if (step.verb == Verb::Restore) restore(step);
    }
    referee_.note_store_fault(node, step.verb == Verb::Forget);
    simulation_.start(node);
}

/// Only those that the story will restore.
void StoryPlayer::keep_copies() {
    for (const StoryStep& step : story_.steps) {
        if (step.verb != Verb::Restore) continue;
        const NodeView& view = views_[*step.node];
        const std::pair key(*step.node, step.count());
        if (copies_.contains(key) || view.changes.size() + 1 != step.count() || !view.stored.rank ||
            !process(*step.node).has("nodes")) {
            continue;
        }
        const Simulation::Node& at = simulation_.nodes_[*step.node];
        const Copy& copy =
            copies_[key] = {at.directory + "-copy" + step.digits, at.trees, view.config};
        copy_live_directory(at.directory, copy.directory);
    }
}

/// A copy carries the lineage, but no rank and no promise.
void StoryPlayer::restore(const StoryStep& step) {
    Simulation::Node& at = simulation_.nodes_[*step.node];
    const Copy& copy = copies_.at({*step.node, step.count()});
    std::filesystem::copy(copy.directory, at.directory, std::filesystem::copy_options::recursive);
    at.trees = copy.trees;
    quorum_.load(*step.node, copy.config);
    connect(quorum_.rings(), quorum_.favoured());
    simulation_.cut_power(*step.node);
    if (simulation_.options_.sabotage == Sabotage::CopyKeepsRank) return;
    auto file = must(replication::read_lineage_file(at.directory));
    replication::LineageRecord& record = current_record(file, Sequence(UINT64_MAX));
    record.rank.reset();
    record.promise = {};
    record.lineage.authority = 0;
    must(replication::write_lineage_file(at.directory, file));
}

}  // namespace cfsgate::simulation
