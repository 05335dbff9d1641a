// SPDX-License-Identifier: Apache-2.0
#include "replication/node/cluster_node.h"

#include <algorithm>
#include <memory>
#include <type_traits>
#include <utility>

#include "replication/apply/prepare.h"
#include "replication/core/purge_message.h"
#include "store/model/digest.h"
#include "store/model/path_rules.h"

namespace cfsgate::replication {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr seconds kVotesEvery{10};
constexpr const char* kIsForeign = "its state belongs to another cluster";
/// A change that is not sent is given up before its caller is: then it is certain that nothing has
/// happened.
constexpr milliseconds kBeforeDeadline{1000};

/// An operation on a path that nobody can create has done all that it can.
bool has_been_ordered(const Result<Outcome>& outcome) {
    return outcome || outcome.error().code == Errno::NotFound;
}

ElectorateChanged electorate_of(const ClusterConfig& config) {
    Electorate electorate{config.config_version, hash_to_id(config.cluster_name), {}};
    for (const ConfiguredNode& node : config.nodes) electorate.voters[node.id] = node.votes;
    return {std::move(electorate)};
}

bool has_any_of(const std::vector<NodeId>& nodes, const std::set<NodeId>& wanted) {
    return std::ranges::any_of(nodes, [&](NodeId node) { return wanted.contains(node); });
}

std::string name_in(const ClusterConfig& config, NodeId id) {
    const auto node = std::ranges::find(config.nodes, id, &ConfiguredNode::id);
    return node == config.nodes.end() ? "not in the node list" : node->name;
}

/// Why a node that has corosync's quorum does not show it yet.
std::string describe_wait(const std::vector<NodeId>& awaited, const ClusterConfig& config) {
    if (awaited.empty()) return "waiting for the state sync";
    std::string nodes;
    for (const NodeId id : awaited) {
        nodes += std::string(nodes.empty() ? "" : ", ") + "node " + std::to_string(id.value()) +
                 " (" + name_in(config, id) + ")";
    }
    return "waiting up to " + std::to_string(kWaitForDaemons.count()) + " s for the daemon of " +
           nodes;
}

/// Logs each of `nodes` that `others` lacks.
void log_missing(const std::vector<NodeId>& nodes, const std::vector<NodeId>& others,
                 const ClusterConfig& config, const char* event, const Logger& log) {
    for (const NodeId id : nodes) {
        if (std::ranges::count(others, id) > 0) continue;
        log->info("node {} ({}) {}", id.value(), name_in(config, id), event);
    }
}

}  // namespace

ClusterNode::ClusterNode(store::Store& store, ClusterOptions options, NodePorts& ports, Logger log,
                         Conduct conduct)
    : store_(store),
      options_(std::move(options)),
      ports_(ports),
      log_(std::move(log)),
      quorum_(options_.ack),
      configuration_(GroupKind::Configuration, *this, ports, options_.clock, log_, conduct),
      values_(*options_.values, ports, options_.clock, log_, conduct),
      queue_(options_.held_max, options_.in_flight_max, log_),
      rotation_(ports, [this](SyncCompletion back) { catch_up(std::move(back)); }),
      majority_(options_, ports, configuration_, quorum_),
      next_verify_(ports.now() + options_.verify_every),
      shown_(ports, configuration_, quorum_, options_.clock, options_.is_cold_start, log_) {}

// --- Callers ---

void ClusterNode::submit(Submission submission, Completion done) {
    if (!quorate()) return done(fail(Errno::NoAccess, "this node has no quorum"));
    // A lock that only a minority has received could be granted again by the majority. A lost
    // renewal or release does not admit a second holder before the lease ends.
    if (takes_lock(submission.operation) ||
        (options_.ack == Ack::Rotation && submission.need >= Need::Agreed)) {
        done = rotation_.keep_back(std::move(done));
    }
    done = majority_.keep_back(submission, std::move(done));
    if (auto refused = refusal_.get()) return done(tl::unexpected(std::move(*refused)));
    HeldChange change{std::move(submission), {}, std::move(done), ports_.now(), {}, {}, era_};
    if (change.submission.append) {
        const InodeNumber file = *change.submission.entry;
        // Its answer sends the next append of that file.
        change.done = [this, file, answer = std::move(change.done)](Result<Outcome> outcome) {
            answer(std::move(outcome));
            if (auto next = turns_.next(file)) post_change(std::move(*next));
        };
        if (turns_.keep(file, change)) return;
    }
    if (can_send_.load(std::memory_order_acquire)) {
        // Asked for first: this thread may sleep here while the tree becomes another one.
        const std::uint64_t era = era_.load(std::memory_order_acquire);
        const auto view = store_.read();
        const Status ready =
            view ? prepare(**view, change.submission) : tl::unexpected(view.error());
        if (!ready) return change.done(tl::unexpected(ready.error()));
        change.prepared_in = era;
    }
    post_change(std::move(change));
}

void ClusterNode::post_change(HeldChange change) {
    ports_.post([this, change = std::move(change)]() mutable { queue_.hold(std::move(change)); });
}

void ClusterNode::catch_up(SyncCompletion done) {
    if (!quorate()) return done(fail(Errno::NoAccess, "this node has no quorum"));
    send_raw(Operation(Delete{kMarkerPath}),
             [done = std::move(done)](const Result<Outcome>& outcome) {
                 if (has_been_ordered(outcome)) return done({});
                 done(tl::unexpected(outcome.error()));
             });
}

void order_purge(ClusterNode& node, std::string_view path, OrderCompletion done) {
    if (!node.quorate()) return done(fail(Errno::NoAccess, "this node has no quorum"));
    const auto present = std::make_shared<std::vector<NodeId>>();
    node.send_raw(
        purge_message(path),
        [done = std::move(done), present](const Result<Outcome>& outcome) {
            if (has_been_ordered(outcome)) return done(*present);
            done(tl::unexpected(outcome.error()));
        },
        [&node, present] { *present = node.configuration().members(); });
}

void ClusterNode::send_raw(GroupOperation operation, Completion done,
                           std::function<void()> delivered) {
    HeldChange change;
    change.raw = std::move(operation);
    change.submission.need = Need::Applied;
    change.done = std::move(done);
    change.since = ports_.now();
    change.delivered = std::move(delivered);
    post_change(std::move(change));
}

// --- Quorum ---

void ClusterNode::on_quorum(bool quorate, std::vector<NodeId> ring) {
    quorum_.set_ring(quorate, std::move(ring));
    shown_.on_ring();
    configuration_.feed(RingChanged{quorum_.ring()});
    values_.link().feed(RingChanged{quorum_.ring()});
    // Not otherwise: a corosync that is ending takes a second to answer.
    const bool may_be_forced = quorate && quorum_.basis() != Basis::Majority;
    const auto& votes = quorum_.votes();
    const bool are_outdated = quorate && (!votes || votes->total < votes->needed);
    if (options_.ack == Ack::Rotation || may_be_forced || are_outdated)
        quorum_.set_votes(ports_.votes());
    activity_.on_quorum(quorum_.basis(), quorum_.ring(), ports_.now());
    consider_quorum();
}

void ClusterNode::on_corosync_lost() {
    quorum_.lose_corosync();
    shown_.on_corosync_lost();
    activity_.on_quorum(Basis::None, {}, ports_.now());
    configuration_.feed(RingChanged{});
    values_.link().feed(RingChanged{});
    consider_quorum();
}

void ClusterNode::on_config(ClusterConfig config) {
    corosync_config_ = std::move(config);
    quorum_.set_nodes(corosync_config_.nodes);
    configuration_.feed(EpochEvent(electorate_of(corosync_config_)));
    std::vector<Values::NodeName> names;
    for (const auto& node : corosync_config_.nodes) names.push_back({node.id, node.name});
    options_.values->set_nodes(std::move(names));
    // Together with the previous votes, the new node list would look like forced quorum.
    if (auto votes = ports_.votes()) quorum_.set_votes(std::move(votes));
    next_votes_ = {};
    if (options_.ack == Ack::Rotation) consider_quorum();
}

void ClusterNode::consider_quorum() {
    const std::vector<NodeId> present = configuration_.members();
    may_apply_ = quorum_.may_write(present);
    if (!has_any_of(quorum_.ring(), foreign_to_)) foreign_to_.clear();
    const bool quorate = may_apply_ && foreign_to_.empty();
    if (!quorate) shown_.on_quorum_lost();
    if (quorate_.exchange(quorate) != quorate) {
        if (quorate && !refusal_.get()) configuration_.reset_backoff();
        std::string why = quorum_.daemons_are_few(present) ? quorum_.why_not(present) : "";
        if (!foreign_to_.empty()) why = kIsForeign;
        log_->info("this node {}{}{}", quorate ? "has quorum" : "lost quorum",
                   why.empty() ? "" : ": ", why);
    }
    next_votes_ = {};
    configuration_.feed(QuorumChanged{may_apply_});
    if (quorate) return;
    majority_.advance();
    queue_.refuse_held(Errno::NoAccess, "this node has lost quorum");
    // It would be sent when quorum is back, perhaps hours after its caller was answered.
    configuration_.drop_normal("this node has lost quorum", Errno::NoAccess);
}

/// Corosync tells of a ring's quorum before it delivers any message in that ring, by another
/// connection. A message that is taken before the notice would be applied by a minority.
void ClusterNode::before_message() { ports_.take_quorum_notices(); }

void ClusterNode::view_changed() {
    // Not members(), which omits a new node until corosync has also reported the new ring.
    std::vector<NodeId> present;
    for (const Member& member : configuration_.machine()->view().members())
        present.push_back(member.node);
    log_missing(present, logged_members_, corosync_config_, "joined", log_);
    log_missing(logged_members_, present, corosync_config_, "left", log_);
    logged_members_ = present;
    shown_.on_view(present);
    activity_.on_view();
    majority_.gate().suspend();
    if (options_.ack == Ack::Rotation) consider_quorum();
}

void ClusterNode::tick() {
    const SteadyTime now = ports_.now();
    // A reader may have met damage in the tree, and in a quiet cluster nothing else would tell of it. The store
    // is brought back before the node joins again.
    const auto failure = configuration_.joined() ? store_.failure() : std::nullopt;
    if (failure) on_applier_broken({Errno::ReadOnly, *failure});
    configuration_.tick(now, quorum_.ring());
    values_.link().tick(now, quorum_.ring());
    values_.send_metrics();
    absences_.update(corosync_config_.nodes, values_.link().members(), options_.clock());
    majority_.advance();
    activity_.tick(now);
    if (now >= next_verify_) verify();
    if (quorum_.corosync_is_there() && now >= next_votes_) {
        // A question without an answer changes nothing.
        if (auto votes = ports_.votes()) quorum_.set_votes(std::move(votes));
        // corosync sends no notification when a QDevice's vote or the expected votes change.
        const auto& known = quorum_.votes();
        const bool may_change = known && (known->device_flags || known->total != known->expected);
        next_votes_ = may_change ? now : now + kVotesEvery;
        if (quorum_.may_write(configuration_.members()) != may_apply_) consider_quorum();
        activity_.on_quorum(quorum_.basis(), quorum_.ring(), now);
    }
}

void ClusterNode::verify() {
    next_verify_ = ports_.now() + options_.verify_every;
    configuration_.feed(VerifyDue());
}

// --- The applier ---

void ClusterNode::on_applier_answer(Event event) {
    // Nothing is applied between the takeover and this event.
    if (std::holds_alternative<Committed>(event) && std::exchange(takes_over_, false)) {
        era_of_transfer_ = era_.fetch_add(1, std::memory_order_acq_rel) + 1;
        rotation_.gate().overwritten(store_.journal_status().appended);
    }
    const auto* const epoch_event = std::get_if<EpochEvent>(&event);
    if (const auto* const begun = std::get_if<EpochBegun>(epoch_event)) {
        activity_.on_begun(*begun, ports_.now());
        if (!std::exchange(foreign_to_, {}).empty()) consider_quorum();
        majority_.gate().begin(*begun);
        majority_.advance();
    }
    if (const auto* const own = std::get_if<Flushed>(epoch_event))
        majority_.gate().note_report(*own);
    if (const auto* const lock = std::get_if<HaLockWritten>(epoch_event))
        return activity_.on_lock(lock->use, ports_.now());
    if (auto* const state = std::get_if<StateRead>(&event); state != nullptr && state->claim) {
        if (!foreign_to_.empty() && !has_any_of(configuration_.members(), foreign_to_))
            return configuration_.feed(ApplierFailed{"this node waits for the running nodes"});
        state->claim->activity = activity_.claim(state->claim->lineage, ports_.now());
        state->claim->activity.has_served = shown_.was_shown();
        if (state->steps_back) state->claim->activity = {};
    }
    configuration_.feed(event);
}

void ClusterNode::on_applier_ready(const Status& ready) {
    if (!ready) {
        refusal_.set(ready.error());
        // Its replica falls behind, and Proxmox VE would start guests that have moved away.
        shown_.on_quorum_lost();
        queue_.refuse_held(ready.error().code, ready.error().detail);
        log_->error("cannot rejoin the group: {}", ready.error().detail);
        return configuration_.not_ready();
    }
    refusal_.set({});
    configuration_.join();
    configuration_.feed(QuorumChanged{may_apply_});
    configuration_.feed(EpochEvent(electorate_of(corosync_config_)));
}

void ClusterNode::on_applier_broken(const Error& error) {
    // If the disk is not the cause, the next state sync may well succeed.
    const bool disk = error.code == Errno::NoSpace || error.code == Errno::InputOutput ||
                      error.code == Errno::ReadOnly;
    refusal_.set(disk ? error : Error{Errno::Busy, error.detail});
    configuration_.feed(ApplierFailed{"cannot store a replicated change: " + error.detail});
}

void ClusterNode::begin_anew(const std::string& reason) {
    configuration_.feed(ApplierFailed{reason});
    values_.link().feed(ApplierFailed{reason});
}

// --- What the group's machine wants ---

struct ClusterNode::Performer {
    ClusterNode& node;

    void operator()(Apply apply) const {
        node.shown_.on_change_delivered();
        OrderedChange change;
        if (apply.own_count) change.own = node.queue_.take_ordered(*apply.own_count);
        change.what = std::move(apply);
        change.basis = node.quorum_.basis();
        change.use = node.activity_.basis_of_use();
        node.works_.emplace_back(std::move(change));
    }
    void operator()(Commit commit) const {
        node.takes_over_ = commit.own_index != commit.leader_index;
        if (commit.begin) expect(*commit.begin);
        node.works_.emplace_back(std::move(commit));
    }
    void expect(BeginEpoch& begin) const {
        begin.basis = node.quorum_.basis();
        node.has_older_members_ = begin.start.is_mixed;
        node.majority_.expect(begin.start);
        node.activity_.on_concluded(begin.start);
    }
    void operator()(EpochEffect effect) const { std::visit(*this, std::move(effect)); }
    void operator()(BeginEpoch begin) const {
        expect(begin);
        node.works_.emplace_back(std::move(begin));
    }
    void operator()(Seal seal) const {
        node.activity_.on_established();
        node.works_.emplace_back(seal);
    }
    void operator()(const Confirmed& confirmed) const {
        node.majority_.gate().confirm(confirmed);
        node.majority_.advance();
    }
    void operator()(SealEchoed /*echo*/) const {
        node.majority_.gate().note_echo();
        node.majority_.advance();
    }
    void operator()(StaysOut why) const {
        node.foreign_to_ = std::move(why.winners);
        node.cluster_version_ = why.cluster_version;
        node.consider_quorum();
    }
    void operator()(ReadState read) const {
        if (!node.foreign_to_.empty()) read.cluster_version = node.cluster_version_;
        node.works_.emplace_back(std::move(read));
    }
    void operator()(ReadUpdates read) const { node.works_.emplace_back(std::move(read)); }
    void operator()(ReadMoreUpdates read) const { node.works_.emplace_back(read); }
    void operator()(StopReadingUpdates stop) const { node.works_.emplace_back(stop); }
    void operator()(ComputeChecksum compute) const { node.works_.emplace_back(std::move(compute)); }
    void operator()(const Refuse& refuse) const {
        node.queue_.answer_sent(
            refuse.own_count,
            {Errno::TimedOut,
             "this node could not apply the change; other nodes may have applied it"});
    }
    /// Other members may have the changes that were sent, and may apply them.
    void operator()(const Leave& leave) const {
        node.out_since_ = node.ports_.now();
        node.activity_.on_left();
        node.majority_.gate().suspend();
        node.queue_.give_up_sent("this node has left the group: " + leave.reason);
    }
    void operator()(const VerifyFinished& verified) const {
        node.verification_ = Verification{verified.number, verified.equal, node.options_.clock()};
        if (verified.equal) {
            node.log_->info("verification {}: checksums match", verified.number);
        } else {
            node.log_->error("verification {}: checksum mismatch on this node", verified.number);
        }
    }
    /// The link has done the rest.
    template <class Other>
    void operator()(const Other& /*effect*/) const {}
};

void ClusterNode::perform(Effect effect) { std::visit(Performer{*this}, std::move(effect)); }

void ClusterNode::given_up(std::uint64_t own_count, const Error& error) {
    queue_.answer_sent(own_count, error);
}

// --- Sending ---

void ClusterNode::announce_service() {
    if (shown_.must_announce()) send_raw(Operation(Delete{kMarkerPath}));
}

void ClusterNode::flush() {
    majority_.advance();
    announce_service();
    send_held();
    configuration_.flush();
    values_.link().flush();
}

void ClusterNode::send_held() {
    const bool can_send = configuration_.can_send();
    if (can_send_.exchange(can_send, std::memory_order_acq_rel) && !can_send) {
        era_.fetch_add(1, std::memory_order_acq_rel);
    }
    if (queue_.held() == 0 || !may_wait(ports_.now()) || !can_send || shown_.awaits_daemons())
        return;
    while (auto change = queue_.take_next()) {
        if (!change->raw && change->prepared_in != era_.load(std::memory_order_relaxed)) {
            prepare_again(std::move(*change));
            continue;
        }
        if (!change->raw && majority_.refuses(change->submission.operation)) {
            change->done(fail(Errno::NoAccess,
                              "no majority can store the change, as --ack=majority requires; "
                              "see cfsgate status"));
            continue;
        }
        Submission& submission = change->submission;
        if (has_older_members_) submission.shared_note.clear();
        const Event submit{Submit{
            change->raw ? std::move(*change->raw) : GroupOperation(std::move(submission.operation)),
            std::move(submission.shared_note)}};
        configuration_.feed(submit);
        queue_.sent(configuration_.machine()->last_count(), std::move(*change),
                    std::get<Submit>(submit).operation);
    }
}

bool ClusterNode::may_wait(SteadyTime now) {
    if (!quorate()) {
        queue_.refuse_held(Errno::NoAccess, "this node has no quorum");
        return false;
    }
    if (const auto refused = refusal_.get()) {
        queue_.refuse_held(refused->code, refused->detail);
        return false;
    }
    if (configuration_.joined()) {
        const milliseconds within =
            std::max(options_.deadline / 2, options_.deadline - kBeforeDeadline);
        queue_.refuse_held_since(now - within, "the cluster is not ready");
        return true;
    }
    if (!configuration_.returns_before(now + options_.await_return)) {
        queue_.refuse_held(Errno::Busy, configuration_.last_leave());
        return false;
    }
    // A change may have waited in the group before.
    if (now - out_since_ >= options_.await_return) {
        queue_.refuse_held_since(now - options_.await_return, "this node is not in the group");
    }
    return true;
}

void ClusterNode::prepare_again(HeldChange change) {
    PrepareChange work;
    work.submission = std::move(change.submission);
    if (change.submitted_in < era_of_transfer_) work.submission.predates_transfer = true;
    work.prepared = [this, done = std::move(change.done), since = change.since,
                     era = era_.load(std::memory_order_relaxed)](Submission submission,
                                                                 const Status& ready) mutable {
        if (!ready) return done(tl::unexpected(ready.error()));
        post_change({std::move(submission), {}, std::move(done), since, era, {}, era});
    };
    works_.emplace_back(std::move(work));
}

void ClusterNode::stop() {
    values_.link().stop();
    configuration_.stop();
}

bool ClusterNode::release_all(const std::string& reason) {
    if (waiting() == 0) return true;
    queue_.give_up_sent(reason);
    queue_.refuse_held(Errno::Busy, reason);
    rotation_.gate().release(reason);
    majority_.gate().fail_all(reason);
    return false;
}

// --- What others see ---

void ClusterNode::describe_counts(ClusterStatus& status) const {
    status.in_flight = queue_.in_flight();
    status.held = queue_.held();
    status.oldest_waiting = queue_.oldest();
    status.awaiting_rotation = rotation_.gate().size();
    status.rotations = rotation_.gate().markers_back();
}

ClusterStatus ClusterNode::describe() const {
    ClusterStatus status;
    status.name = corosync_config_.cluster_name;
    status.config_version = corosync_config_.config_version;
    status.reload_rejected = corosync_config_.reload_rejected;
    status.expected_votes = corosync_config_.expected_votes;
    status.quorate = shown_.is_shown();
    status.awaits_sync = quorate() && !status.quorate;
    status.quorate_since = shown_.since();
    if (!quorate()) status.why_not_quorate = quorum_.why_not(configuration_.members());
    const auto refusal = refusal_.get();
    status.cannot_sync = status.awaits_sync && refusal;
    if (status.awaits_sync)
        status.why_not_quorate = describe_wait(shown_.awaited_daemons(), corosync_config_);
    if (refusal && status.awaits_sync)
        status.why_not_quorate = "it cannot sync: " + refusal->detail;
    status.is_foreign = !foreign_to_.empty();
    if (status.is_foreign) status.why_not_quorate = kIsForeign;
    status.votes = quorum_.votes();
    status.ack_limit = majority_.limit();
    status.has_new_stores = majority_.has_new_stores();
    status.requires_majority = options_.ack == Ack::Majority;
    status.configuration = configuration_.describe();
    status.values = values_.link().describe();
    status.last_verification = verification_;
    if (const GroupMachine* const machine = configuration_.machine()) {
        status.self = machine->self().node;
        if (const auto leader = machine->last_leader()) status.last_leader = leader->node.value();
    }
    const std::vector<NodeId> last_members = values_.link().last_members();
    for (const auto& node : corosync_config_.nodes) {
        NodeStatus& entry = status.nodes.emplace_back(
            NodeStatus{node.id.value(), node.name, node.votes, node.addresses});
        entry.online = std::ranges::count(status.values.members, entry.id) > 0;
        entry.in_last_view = has_any_of(last_members, {node.id});
        if (std::string ip = options_.values->address_of(node.name); !ip.empty()) entry.ip = ip;
        entry.offline_since = absences_.since(node.id);
        // It has gone since the last tick.
        if (!entry.online && !entry.offline_since) entry.offline_since = options_.clock();
    }
    describe_counts(status);
    return status;
}

}  // namespace cfsgate::replication
