// SPDX-License-Identifier: Apache-2.0
#include "tests/simulation/simulation.h"

#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <numeric>
#include <utility>

#include "store/files/segment.h"
#include "store/files/state_file.h"
#include "store/model/digest.h"
#include "tests/simulation/story_player.h"

namespace cfsgate::simulation {
namespace {

using replication::Conduct;
using replication::Outcome;
using replication::Votes;

constexpr std::size_t kTraceLines = 400;
/// The end of the line by which a member leaves for such a message.
constexpr const char* kPackedUnknown = "a message of unknown type 8";
constexpr std::uint64_t kStepsToQuiet = 200'000;
/// For more nodes than kNodesMostly: where all join one after the other there is a view for each, in which everybody
/// sends his state to everybody.
constexpr std::uint64_t kStepsForEachState = 8;
constexpr int kVerificationsMax = 6;
constexpr std::uint64_t kRecordHeaderBytes = 20;
/// Each store allocates a share of its map in advance, which would take a third of a history's time.
constexpr std::uint64_t kMapBytes = 4ULL << 20;

/// Where directories are made; renaming then brings them anywhere.
bool may_be_directory(const std::string& path) {
    return path[0] == 'a' || path[0] == 'd' || path[0] == 'e' || path[0] == 'p';
}

/// Takes away what follows the record `keep`.
void cut_journal(const std::string& directory, std::uint64_t keep) {
    const std::uint64_t id = must(store::read_state_file(directory)).ids.store;
    for (const std::uint64_t number : must(store::segment_numbers(directory))) {
        const std::string path = store::segment_path(directory, number);
        const auto all = must(store::scan_segment(directory, number, id, nullptr));
        if (all.first.value() + all.records <= keep + 1) continue;
        std::uint64_t bytes = 0;
        must(store::scan_segment(directory, number, id,
                                 [&](Sequence sequence, std::string_view payload) -> Status {
                                     if (sequence.value() > keep) {
                                         bytes += kRecordHeaderBytes + payload.size();
                                     }
                                     return {};
                                 }));
        std::fstream file(path, std::ios::binary | std::ios::in | std::ios::out);
        file.seekp(static_cast<std::streamoff>(all.end - bytes));
        file << std::string(bytes, '\0');
    }
}

}  // namespace

void Totals::add(const Totals& other) {
    histories += other.histories;
    steps += other.steps;
    calls += other.calls;
    acknowledged += other.acknowledged;
    creations += other.creations;
    lost_apart += other.lost_apart;
    lost_overruled += other.lost_overruled;
    lost_undone += other.lost_undone;
    guaranteed += other.guaranteed;
    kept_for_merge += other.kept_for_merge;
    forks += other.forks;
    takeovers += other.takeovers;
    kills += other.kills;
    rings += other.rings;
    verifications += other.verifications;
    unequal += other.unequal;
    repeated += other.repeated;
    left_out += other.left_out;
}

Simulation::Simulation(const Options& options)
    : options_(options), prng_(options.seed), history_(options.mixed) {}
/// The processes use all the rest.
Simulation::~Simulation() { nodes_.clear(); }

// --- World ---

std::uint32_t Simulation::clock(std::size_t node) const { return now_ + nodes_[node].skew; }

std::uint32_t Simulation::next_time(std::size_t node) {
    ++now_;
    return clock(node);
}

/// Where a member sends while it awaits updates, those in sync perform its change at once. It has
/// it in its queue still, and sends it again when somebody joins.
void Simulation::repeated(std::size_t node, const Key& change) {
    ++totals_.repeated;
    if (options_.mixed) return;
    throw Broken("node " + std::to_string(node + 1) + " performs a change of node " +
                 std::to_string(change.first.node.value()) + " at " +
                 std::to_string(change.second) + " twice");
}

void Simulation::unequal(std::size_t node) {
    ++totals_.unequal;
    if (!options_.mixed) throw Broken("a verification fails on node " + std::to_string(node + 1));
}

void Simulation::say(const std::string& line) {
    trace_.push_back(std::to_string(step_) + " " + line);
    if (options_.verbose) std::printf("%s\n", trace_.back().c_str());
    if (trace_.size() > kTraceLines) trace_.pop_front();
}

void Simulation::trace(std::size_t node, const std::string& what) {
    say("node " + std::to_string(node + 1) + ": " + what);
    if (what.starts_with("took over")) ++totals_.takeovers;
    if (what.find(kPackedUnknown) != std::string::npos) misunderstood_ = node;
    if (what.find(": continuing the state sync without node") != std::string::npos)
        ++totals_.left_out;
}

void Simulation::answered(std::uint64_t call, const Result<Outcome>& result) {
    Caller& caller = callers_.at(call);
    say("call " + std::to_string(call) + ": " +
        (result ? "done" : std::string(to_string(result.error().code))));
    if (++caller.answers > 1) throw Broken("call " + std::to_string(call) + " answered twice");
    caller.not_sent =
        !result && (result.error().code == Errno::NoAccess || result.error().code == Errno::Busy);
    if (!result) return;
    caller.acknowledged = true;
    caller.durable = caller.wants_durable && durable_;
    ++totals_.acknowledged;
    if (!caller.unique_path.empty() && caller.applied == nullptr) {
        throw Broken("call " + std::to_string(call) + " answered before its change was applied");
    }
}

void Simulation::applied(std::uint64_t call, const Step* step) { callers_.at(call).applied = step; }

// --- Nodes ---

bool Simulation::is_sabotaged(std::size_t node) const {
    switch (options_.sabotage) {
        case Sabotage::NoResend:
        case Sabotage::DropOneResent:
        case Sabotage::AnswerBeforeApply:
        case Sabotage::AnswerTwice:
        case Sabotage::NeverAnswer:
        case Sabotage::FalseAbility: return true;
        default: return options_.diverges || node == victim_;
    }
}

void Simulation::set_up(std::optional<std::size_t> nodes) {
    const std::size_t chosen = 2 + prng_.below(6);
    const std::size_t odd = chosen == 5 ? 5 : 3;
    const std::size_t count = nodes.value_or(options_.changes_majorities ? odd : chosen);
    nodes_.resize(count);
    victim_ = prng_.below(count);
    configuration_ =
        std::make_unique<GroupService>(GroupKind::Configuration, count, prng_, partial_);
    configuration_->sabotage(options_.sabotage, victim_);
    if (!options_.plays_story && (prng_.one_in(4) || options_.files)) {
        values_ = std::make_unique<GroupService>(GroupKind::Values, count, prng_, partial_);
    }
    if (options_.mixed || options_.plays_story) {
        configuration_->allow_no_ghosts();
        if (values_) values_->allow_no_ghosts();
    }
    std::vector<std::size_t> all;
    for (std::size_t i = 0; i < count; ++i) {
        Node& node = nodes_[i];
        node.directory = directory_.file("node" + std::to_string(i + 1));
        std::filesystem::create_directory(node.directory);
        node.skew = static_cast<std::uint32_t>(prng_.below(10));
        node.stalled.resize(Process::kActions);
        all.push_back(i);
    }
    others_one_in_ = prng_.one_in(2) ? 2 : 8;
    fault_every_ = 30 + prng_.below(200);
    submit_every_ = 4 + prng_.below(30);
    // What a rotation promises is worth nothing on stores that a power cut empties.
    durable_ = options_.diverges || options_.ack == replication::Ack::Rotation || prng_.one_in(2);
    if (options_.diverges && !options_.changes_majorities && !options_.plays_story)
        choose_scenario();
    regroup({all});
    for (const std::size_t node : all) start(node);
    say(std::to_string(count) + " nodes" + (values_ ? ", both groups" : ""));
}

/// What all trees have before the history begins.
void Simulation::fill(Node& node, char cluster, std::size_t files) {
    store::StoreOptions options;
    options.directory = node.directory;
    options.durability = store::Durability::Relaxed;
    options.map_bytes = kMapBytes;
    options.segment_bytes = 64ULL << 10;
    options.boot_id = [] { return std::string("before"); };
    const auto store = must(store::Store::open(options, null_logger()));
    const auto batch = must(store->begin());
    for (const char* path : {"priv", "priv/lock", "nodes", "nodes/n1", "nodes/n1/qemu-server",
                             "nodes/n1/lxc", "nodes/n2", "nodes/n2/qemu-server"}) {
        batch->apply(MakeDirectory{path}, Stamp{NodeId(), 1690000000});
    }
    batch->apply(CreateFile{"cluster-id"}, Stamp{NodeId(), 1690000000});
    batch->apply(WriteFile{"cluster-id", std::string(20, cluster), 0, true},
                 Stamp{NodeId(), 1690000000});
    for (std::size_t i = 0; i < files; ++i) {
        batch->apply(CreateFile{"other" + std::to_string(i)}, Stamp{NodeId(), 1690000000});
    }
    must(batch->commit());
    must(store->close());
}

void Simulation::start(std::size_t node) {
    Node& at = nodes_[node];
    if (at.starts == 0 && (options_.diverges || options_.files || !prng_.one_in(6))) {
        fill(at, 'a', options_.files.value_or(0));
    }
    ++at.starts;
    const Conduct old = options_.mixed ? Conduct::AsTheOriginal : Conduct::Careful;
    const bool is_old =
        options_.has_old_members && (options_.files ? node % 2 == 1 : prng_.one_in(others_one_in_));
    const bool is_upgraded = !is_old && at.conduct != Conduct::Ranked;
    at.conduct = is_old ? old : Conduct::Ranked;
    Process::Setup setup;
    setup.node = node;
    setup.self = Member{id_of(node), 100 + at.starts};
    setup.conduct = at.conduct;
    const bool lacks_epochs = is_old && options_.ack != replication::Ack::Rotation;
    setup.ack = lacks_epochs ? replication::Ack::Delivery : options_.ack;
    setup.has_pauses = !options_.files && !options_.plays_story;
    setup.nodes = nodes_.size();
    setup.config = vote_quorum_ ? vote_quorum_->cluster_config(node)
                                : VoteQuorum(QuorumMode::Plain, nodes_.size()).cluster_config(node);
    setup.uptime_ms = at.uptime_ms;
    if (options_.sabotage != Sabotage::RestartEndsActivity) setup.activity = at.activity;
    setup.store.directory = at.directory;
    setup.store.durability = durable_ ? store::Durability::Durable : store::Durability::Relaxed;
    setup.trees = &at.trees;
    setup.durable = at.durable;
    if (options_.has_slow_disks) setup.overtaken_writes = &overtaken_writes_;
    setup.store.map_bytes = kMapBytes;
    setup.store.segment_bytes = 64ULL << 10;
    setup.store.boot_id = [boot = std::to_string(at.boots)] { return "boot " + boot; };
    setup.store.clock = [this, node] { return clock(node); };
    setup.store.keeper.take = [&at] { return std::move(at.kept); };
    setup.store.keeper.keep = [&at](int fd) { at.kept.reset(fd < 0 ? -1 : ::dup(fd)); };
    setup.store.boot_clock = [this, node] { return std::uint64_t{clock(node)}; };
    if (is_sabotaged(node)) setup.sabotage = options_.sabotage;
    World& world = *this;
    at.process = std::make_unique<Process>(std::move(setup), world, prng_, history_,
                                           *configuration_, values_.get());
    at.durable = at.process->store().journal_status().appended.value();
    if (is_upgraded && replication::load_lineage(at.directory, at.process->store()))
        at.tree_of_older_member = at.process->tree();
    if (at.corosync) at.process->put_quorum(notice_for(node));
    if (calm_) at.process->end_faults();
}

QuorumNotice Simulation::notice_for(std::size_t node) const {
    if (vote_quorum_) return vote_quorum_->notice(node);
    QuorumNotice notice{configuration_->has_quorum(node), {}};
    for (const std::size_t other : configuration_->members_of(*configuration_->ring_of(node))) {
        notice.ring.push_back(id_of(other));
    }
    const auto nodes = static_cast<std::uint32_t>(nodes_.size());
    Votes& votes = notice.votes;
    votes.total = static_cast<std::uint32_t>(notice.ring.size());
    votes.expected = nodes;
    if (has_qdevice_) {
        votes.device_flags = replication::QDeviceFlags{true, notice.quorate};
        votes.device_votes = 1;
        votes.total += notice.quorate ? 1 : 0;
        ++votes.expected;
    } else if (notice.quorate && 2 * votes.total <= nodes) {
        votes.expected = votes.total;
    }
    votes.needed = votes.expected / 2 + 1;
    return notice;
}

/// Without a word to the store.
void Simulation::end(std::size_t node, bool power) {
    Node& at = nodes_[node];
    if (at.process) {
        const Member self = at.process->setup().self;
        say("node " + std::to_string(node + 1) + (power ? ": power off" : ": killed"));
        const store::JournalStatus journal = at.process->store().journal_status();
        at.appended = journal.appended.value();
        at.durable = std::max(at.durable, journal.synced.value());
        at.uptime_ms = at.process->uptime_ms();
        at.activity = at.process->activity_to_keep();
        configuration_->disconnect(node);
        if (values_) values_->disconnect(node);
        at.process.reset();
        for (auto& [number, caller] : callers_) {
            if (caller.process == self && caller.answers == 0) caller.gone = true;
        }
        ++totals_.kills;
    }
    if (power && at.corosync) stop_corosync(node);
    if (power) return cut_power(node);
    at.durable = at.appended;  // a kill leaves all that was written
}

/// Some of the records that were not flushed are gone, and the tree file is of no use.
void Simulation::cut_power(std::size_t number) {
    Node& node = nodes_[number];
    ++node.boots;
    node.activity.reset();
    std::ofstream(node.directory + "/tree.mdb", std::ios::binary | std::ios::trunc)
        << std::string(8192, '\xa5');
    std::uint64_t unsure = node.appended - std::min(node.appended, node.durable);
    if (options_.sabotage == Sabotage::ForgetDurable && number == victim_) {
        unsure = std::min<std::uint64_t>(node.appended, 10);
    }
    const std::uint64_t keep = node.appended - prng_.below(unsure + 1);
    if (keep < node.appended) {
        say("  its journal ends with " + std::to_string(keep) + ", not " +
            std::to_string(node.appended));
        something_cut_ = true;
        cut_journal(node.directory, keep);
    }
    node.appended = keep;
    node.durable = std::max(node.durable, keep);
}

// --- Scheduling ---

void Simulation::run_random_faults() {
    // Most histories begin with a cluster that has a rank.
    if (options_.diverges && !prng_.one_in(8)) run_until_quiet();
    std::uint64_t steps = 300 + prng_.below(700);
    if (options_.diverges) steps = step_ + 2 * steps;
    if (nodes_.size() > kNodesMostly) {
        // Otherwise it would be over before they have found each other.
        run_until_quiet();
        steps = step_ + steps * nodes_.size();
        fault_every_ *= nodes_.size();
    }
    while (step_ < steps) {
        if (prng_.one_in(submit_every_)) {
            const std::size_t node = prng_.below(nodes_.size());
            for (std::size_t burst = prng_.below(4) + 1; burst > 0; --burst) submit_something(node);
        }
        if (prng_.one_in(fault_every_)) cause_something();
        if (prng_.one_in(80)) repair_something();
        step();
        if (step_ % 16 == 0) check_quiet_rings();
    }
}

void Simulation::run() {
    totals_.histories = 1;
    if (options_.plays_story) {
        calm_ = true;
        outcome_ = StoryPlayer(*this, options_.story ? *options_.story
                                                     : random_story(prng_, options_.seed % 2 == 1))
                       .play();
        totals_.steps = step_;
        return;
    }
    set_up(options_.nodes);
    if (options_.changes_majorities) {
        run_changing_majorities();
    } else {
        run_random_faults();
    }
    end_faults();
    run_until_quiet();
    if (options_.mixed) verify_until_equal();
    if (!options_.mixed && prng_.one_in(4)) live_with_a_ghost();
    check_end();
    totals_.steps = step_;
}

std::vector<Simulation::Choice> Simulation::choices() {
    std::vector<Choice> result;
    result.reserve(64);
    for (std::size_t node = 0; node < nodes_.size(); ++node) {
        for (GroupService* group : {configuration_.get(), values_.get()}) {
            if (group == nullptr) continue;
            if (group->can_order(node)) {
                result.push_back({Choice::Kind::Order, node, {}, group});
            }
            if (group->can_receive(node) && !nodes_[node].is_deaf) {
                result.push_back({Choice::Kind::Receive, node, {}, group});
            }
        }
        const Node& at = nodes_[node];
        if (!at.process) continue;
        for (std::size_t i = 0; i < Process::kActions; ++i) {
            if (at.stalled[i] > step_) continue;
            const auto action = static_cast<Process::Action>(i);
            if (at.process->can(action)) {
                result.push_back({Choice::Kind::Process, node, action, nullptr});
            }
        }
    }
    return result;
}

/// False: nothing can be done.
bool Simulation::step() {
    ++step_;
    const std::vector<Choice> possible = choices();
    if (possible.empty()) return false;
    perform(prng_.pick(possible));
    return true;
}

void Simulation::perform(const Choice& choice) {
    switch (choice.kind) {
        case Choice::Kind::Order: return choice.group->order(choice.node);
        case Choice::Kind::Receive: return choice.group->receive(choice.node);
        case Choice::Kind::Process: break;
    }
    try {
        nodes_[choice.node].process->perform(choice.action);
    } catch (const Killed&) {
        return end(choice.node, prng_.one_in(4));
    }
    if (misunderstood_) {
        throw Broken("node " + std::to_string(*misunderstood_ + 1) +
                     " leaves, since it is sent packed messages and does not understand them");
    }
    if (!options_.mixed) check_position(choice.node);
}

// --- Callers ---

std::string Simulation::some_path() {
    static const std::vector<std::string> paths{"a",
                                                "a",
                                                "b",
                                                "b",
                                                "c",
                                                "d",
                                                "d/x",
                                                "d/y",
                                                "e",
                                                "e/x",
                                                "priv/lock/l1",
                                                "priv/lock/l2",
                                                "nodes/n1/qemu-server/100.conf",
                                                "nodes/n2/qemu-server/100.conf",
                                                "nodes/n1/lxc/100.conf",
                                                "nodes/n1/qemu-server/101.conf",
                                                "nodes/n2/qemu-server/101.conf"};
    return prng_.pick(paths);
}

void Simulation::submit_something(std::size_t node) {
    Process* const process = nodes_[node].process.get();
    if (process == nullptr) return;
    // Reconciliation must keep the order of values that are on their way.
    if (values_) {
        must(process->values().set("busy", std::to_string(prng_.below(3))));
    }
    const std::uint64_t number = callers_.size() + 1;
    Caller caller;
    caller.node = node;
    caller.process = process->setup().self;
    Call call;
    call.number = number;
    // Only those who ask for that wait for a majority, or for a rotation of the ring.
    caller.wants_durable = options_.ack == replication::Ack::Rotation ||
                           (options_.diverges && options_.ack != replication::Ack::Delivery) ||
                           prng_.one_in(2);
    caller.is_guaranteed = !options_.has_old_members && !process->acknowledges_weakly();
    if (!caller.wants_durable) {
        call.submission.need =
            number % 2 == 0 ? replication::Need::Applied : replication::Need::Flushing;
    }
    const auto view = must(process->store().read());
    const auto found = [&](const std::string& path) -> std::optional<Inode> {
        const auto inode = view->resolve(path);
        if (!inode) return {};
        return must(view->inode(*inode));
    };
    std::string path = some_path();
    const std::string data = std::to_string(number) + std::string(prng_.below(60), 'x');
    switch (prng_.below(16)) {
        default:
            path = "f" + std::to_string(++creations_);
            caller.unique_path = path;
            call.submission.operation = CreateFile{path};
            call.submission.parent = InodeNumber();
            break;
        case 0: call.submission.operation = CreateFile{path}; break;
        case 1: call.submission.operation = WriteFile{path, data, 0, true}; break;
        case 2: {
            const auto inode = found(path);
            if (!inode || inode->is_directory()) return;
            call.submission.operation = WriteFile{path, data, 0, false};
            call.submission.entry = inode->number;
            call.submission.append = true;
            break;
        }
        case 3: {
            const auto inode = found(path);
            if (!inode) return;
            call.submission.operation =
                SetMtime{path, now_ - 5 + static_cast<std::uint32_t>(prng_.below(10))};
            call.submission.entry = inode->number;
            break;
        }
        case 4:
            if (!may_be_directory(path)) return;
            call.submission.operation = MakeDirectory{path};
            break;
        case 5: call.submission.operation = Delete{path}; break;
        case 6: {
            const std::string target = some_path();
            call.submission.operation = Rename{path, target};
            break;
        }
        case 7:
            call.submission.operation =
                MakeDirectory{prng_.one_in(2) ? "priv/lock/l1" : "priv/lock/l2"};
            break;
        case 8: {
            path = prng_.one_in(2) ? "priv/lock/l1" : "priv/lock/l2";
            const auto lock = found(path);
            if (!lock) return;
            now_ += prng_.one_in(2) ? 130U : 0U;
            call.number = 0;
            call.raw = replication::UnlockRequest{path, entry_checksum(*lock, {})};
            break;
        }
        case 9: call.raw = Operation(Delete{replication::kMarkerPath}); break;
        case 10: must(process->values().set("key" + std::to_string(prng_.below(3)), data)); return;
    }
    if (call.number != 0) {
        callers_.emplace(number, std::move(caller));
        ++totals_.calls;
        say("node " + std::to_string(node + 1) + ": call " + std::to_string(number) + " for " +
            path);
    }
    let(node, [&] { process->submit(std::move(call)); });
}

/// The process may be killed by what it does.
void Simulation::let(std::size_t node, const std::function<void()>& act) {
    try {
        act();
    } catch (const Killed&) {
        end(node, false);
    }
}

// --- Faults ---

void Simulation::cause_something() {
    const std::size_t node = prng_.below(nodes_.size());
    Node& at = nodes_[node];
    if (options_.diverges && prng_.one_in(5)) return cause_divergence(node);
    switch (prng_.below(13)) {
        case 0:
        case 1:
        case 2: return regroup_at_random();
        case 3:
        case 4:
            if (at.process) at.process->kill_after(1 + prng_.below(12));
            return;
        case 5: return end(node, true);
        case 6:
            if (at.process && at.corosync) stop_corosync(node);
            return;
        case 7:
            if (at.process) {
                say("node " + std::to_string(node + 1) + ": the disk is full");
                at.process->fail_next_apply(static_cast<int>(prng_.below(3)));
            }
            return;
        case 8:
            if (at.process) {
                ++totals_.verifications;
                let(node, [&] { at.process->verify(); });
            }
            return;
        case 9:
            if (at.process) let(node, [&] { at.process->pass_deadline(); });
            return;
        case 10:
            say("node " + std::to_string(node + 1) + ": hangs");
            std::fill(at.stalled.begin(), at.stalled.end(), step_ + 100 + prng_.below(3000));
            return;
        default: return stall_something();
    }
}

void Simulation::repair_something() {
    const std::size_t node = prng_.below(nodes_.size());
    if (!nodes_[node].corosync) return start_corosync(node);
    if (!nodes_[node].process) start(node);
}

void Simulation::stall_something() {
    Node& at = nodes_[prng_.below(nodes_.size())];
    at.stalled[prng_.below(at.stalled.size())] = step_ + 20 + prng_.below(300);
}

void Simulation::regroup_at_random() {
    std::vector<std::vector<std::size_t>> rings(prng_.one_in(2) ? 1 : 2 + prng_.below(2));
    for (std::size_t node = 0; node < nodes_.size(); ++node) {
        if (nodes_[node].corosync) rings[prng_.below(rings.size())].push_back(node);
    }
    std::erase_if(rings, [](const auto& ring) { return ring.empty(); });
    regroup(rings);
}

void Simulation::regroup(const std::vector<std::vector<std::size_t>>& rings) {
    form_rings(rings);
    tell_quorum(rings);
}

void Simulation::form_rings(const std::vector<std::vector<std::size_t>>& rings) {
    ++totals_.rings;
    std::string line = "rings:";
    for (auto& node : nodes_) node.corosync = false;
    for (const auto& ring : rings) {
        for (const std::size_t node : ring) {
            line += " " + std::to_string(node + 1);
            nodes_[node].corosync = true;
        }
        line += " |";
    }
    say(line);
    configuration_->favour(choose_favoured(rings));
    configuration_->regroup(rings);
    if (values_) values_->regroup(rings);
}

void Simulation::tell_quorum(const std::vector<std::vector<std::size_t>>& rings) {
    for (const auto& ring : rings) {
        for (const std::size_t node : ring) {
            if (nodes_[node].process) {
                nodes_[node].process->put_quorum(notice_for(node));
            }
        }
    }
}

void Simulation::stop_corosync(std::size_t node) {
    std::map<std::size_t, std::vector<std::size_t>> by_ring;
    for (std::size_t i = 0; i < nodes_.size(); ++i) {
        if (i != node && nodes_[i].corosync) by_ring[*configuration_->ring_of(i)].push_back(i);
    }
    std::vector<std::vector<std::size_t>> rings;
    for (auto& [ring, members] : by_ring) rings.push_back(std::move(members));
    say("node " + std::to_string(node + 1) + ": corosync ends");
    regroup(rings);
    if (!nodes_[node].process) return;
    let(node, [&] { nodes_[node].process->corosync_gone(); });
}

void Simulation::start_corosync(std::size_t node) {
    nodes_[node].corosync = true;
    regroup_at_random();
}

// --- The end ---

void Simulation::end_faults() {
    say("--- faults end ---");
    calm_ = true;
    std::vector<std::size_t> all;
    for (std::size_t node = 0; node < nodes_.size(); ++node) {
        std::fill(nodes_[node].stalled.begin(), nodes_[node].stalled.end(), 0);
        if (nodes_[node].process) nodes_[node].process->end_faults();
        all.push_back(node);
    }
    regroup({all});
    for (const std::size_t node : all) {
        if (!nodes_[node].process) start(node);
    }
    // Without guests, it may have joined by itself.
    if (is_replacement_foreign_ && nodes_[*replaced_].process->has("other0"))
        nodes_[*replaced_].process->give_up_state();
}

void Simulation::run_until_quiet(std::optional<std::size_t> away) {
    std::uint64_t last = step_ + kStepsToQuiet;
    if (nodes_.size() > kNodesMostly) {
        last += kStepsForEachState * nodes_.size() * nodes_.size() * nodes_.size();
    }
    while (step()) {
        if (step_ < last) continue;
        std::string text = "no peace:";
        for (const Node& node : nodes_) text += "\n  " + node.process->describe();
        throw Broken(text);
    }
    for (std::size_t node = 0; node < nodes_.size(); ++node) {
        if (node == away) continue;
        const Process& process = *nodes_[node].process;
        if (!process.is_synced() || !process.has_synced_values() || !process.is_quiet()) {
            throw Broken("node " + std::to_string(node + 1) +
                         " is not in sync at the end: " + process.describe());
        }
    }
}

/// Nobody waits for ever for a member that never speaks.
void Simulation::live_with_a_ghost() {
    const std::size_t node = prng_.below(nodes_.size());
    say("--- node " + std::to_string(node + 1) + " leaves a ghost ---");
    configuration_->haunt(node);
    if (values_) values_->haunt(node);
    stop_corosync(node);
    run_until_quiet(node);
    std::vector<std::size_t> all(nodes_.size());
    std::iota(all.begin(), all.end(), 0U);
    regroup({all});
    run_until_quiet();
}

/// Where members follow the original, trees may differ until the next verification finds it.
void Simulation::verify_until_equal() {
    for (int i = 0; i < kVerificationsMax; ++i) {
        bool equal = true;
        const Digest checksum = must(nodes_.front().process->store().tree_checksum());
        for (const Node& node : nodes_) {
            equal = equal && must(node.process->store().tree_checksum()) == checksum;
        }
        if (equal) return;
        say("trees differ; the first node verifies");
        nodes_.front().process->verify();
        run_until_quiet();
    }
}

}  // namespace cfsgate::simulation
