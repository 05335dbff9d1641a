// SPDX-License-Identifier: Apache-2.0
#include "replication/core/group_machine.h"

#include <algorithm>
#include <iterator>
#include <type_traits>
#include <utility>

#include "replication/core/epoch_steps.h"
#include "replication/core/packing.h"
#include "replication/core/state_steps.h"
#include "replication/core/verify_steps.h"
#include "store/base/bytes.h"
#include "store/base/check.h"

namespace cfsgate::replication {
namespace {

std::string name_of(const Member& member) { return "node " + std::to_string(member.node.value()); }

bool is_any_left(const std::set<Member>& members, const View& next) {
    return std::any_of(members.begin(), members.end(),
                       [&](const Member& one) { return next.contains(one); });
}

MessageType last_known_type(Conduct conduct) {
    return conduct == Conduct::AsTheOriginal ? MessageType::Verify : MessageType::PackedUpdates;
}

/// One index lists at most this many entries.
std::size_t entries_of(const std::string& index) { return index.size() / kIndexEntryBytes; }

Status keep_update(AwaitingUpdates& awaiting, std::string_view body) {
    auto update = CFSGATE_TRY(decode_update(body));
    if (awaiting.updates.size() >= entries_of(awaiting.leader_index)) {
        return fail(Errno::BadMessage, "received more updates than the leader has entries");
    }
    awaiting.updates.push_back(std::move(update));
    return {};
}

}  // namespace

std::string_view to_string(const Mode& mode) {
    struct Name {
        std::string_view operator()(const Joining&) const { return "joining"; }
        std::string_view operator()(const CollectingIndexes&) const { return "collecting indexes"; }
        std::string_view operator()(const AwaitingUpdates&) const { return "awaiting updates"; }
        std::string_view operator()(const Synced&) const { return "synced"; }
        std::string_view operator()(const Left&) const { return "left"; }
    };
    return std::visit(Name(), mode);
}

GroupMachine::GroupMachine(GroupKind kind, Member self, Conduct conduct)
    : kind_(kind), self_(self), conduct_(conduct), epochs_(self) {}

Effects GroupMachine::step(const Event& event, std::uint32_t now) {
    effects_.clear();
    const auto handle = [this, now]<class One>(const One& one) {
        if constexpr (std::is_same_v<One, EpochEvent>) {
            EpochSteps{*this, now}.carry_out(epochs_.on_event(one));
        } else if constexpr (std::is_same_v<One, VerifyDue>) {
            VerifySteps{*this, now}.request();
        } else {
            on(one, now);
        }
    };
    std::visit(handle, event);
    return std::exchange(effects_, {});
}

bool GroupMachine::can_send() const {
    const bool may = kind_ == GroupKind::Values || quorate_;
    if (conduct_ == Conduct::AsTheOriginal) return may && member_ && !is_left();
    return may && is_synced() && !commit_;
}

void GroupMachine::leave(std::string reason, Left::Why why) {
    const auto* const left = std::get_if<Left>(&mode_);
    if (left != nullptr && (left->why == why || left->why == Left::Why::NewerProtocol)) return;
    mode_ = Left{why, reason};
    epochs_.end();
    patience_.unsettle();
    if (updates_.end()) effects_.push_back(StopReadingUpdates());
    effects_.push_back(Leave{std::move(reason)});
}

void GroupMachine::become_synced() {
    if (is_synced()) return;
    mode_ = Synced();
    effects_.push_back(BecameSynced());
}

void GroupMachine::send(MessageType type, std::string body, std::uint32_t now) {
    const SyncMessage message{static_cast<std::uint16_t>(type), now, round_, std::move(body)};
    effects_.push_back(Multicast{encode_message(message, protocol()), {}});
}

void GroupMachine::multicast_normal(std::uint16_t subtype, std::string body, std::uint32_t now) {
    const NormalMessage message{subtype, now, ++sent_, std::move(body)};
    effects_.push_back(Multicast{encode_message(message, protocol()), message.count});
}

// --- Views ---

void GroupMachine::on(const ViewChanged& event, std::uint32_t now) {
    member_ = false;
    // Only a candidate: everybody takes the one that the lowest node sends.
    round_ = SyncRound{++rounds_made_, now, self_};
    verification_.reset();
    verification_id_ = verifications_;
    // Every synced member has applied what came while updates were awaited. If none of these is left, nobody has.
    // Originals keep what they have sent themselves then, and so must we.
    const bool somebody_has_it = is_any_left(synced_, View(event.members));
    for (Queued& queued : std::exchange(by_arrival_, {})) {
        if (!somebody_has_it && !synced_.contains(queued.from)) queue_by_count(std::move(queued));
    }
    if (updates_.end()) effects_.push_back(StopReadingUpdates());
    epochs_.end();
    if (is_left()) return;
    had_view_ = true;
    view_ = View(event.members);
    patience_.keep_only(view_);
    patience_.moved();
    member_ = view_.contains(self_);
    synced_.clear();
    plain_.clear();
    packs_values_ = false;
    if (!member_) {
        if (!std::holds_alternative<Joining>(mode_))
            leave("this node is no longer in the CPG membership");
        return;
    }
    // Corosync may tell of a new ring's quorum after the view, but always before any message in that ring. So a
    // node that is alone ends a round with itself before it applies what waits; values need no quorum.
    const bool changes_wait = kind_ == GroupKind::Configuration && !by_count_.empty() &&
                              conduct_ != Conduct::AsTheOriginal;
    const bool has_epochs = kind_ == GroupKind::Configuration && conduct_ == Conduct::Ranked;
    if (view_.size() > 1 || changes_wait || has_epochs) {
        if (event.joined) send_again_what_is_ours();
        mode_ = CollectingIndexes();
        if (is_first()) send(MessageType::SyncStart, {}, now);
        return;
    }
    synced_ = {self_};
    become_synced();
    deliver_by_count();
}

bool GroupMachine::is_first() const {
    for (const Member& member : view_.members()) {
        if (!patience_.has_given_up(member)) return member.node == self_.node;
    }
    return false;
}

/// Those who have joined have not seen what waits here. Every sender repeats its own.
void GroupMachine::send_again_what_is_ours() {
    // This node's state has its values and log entries. A repeated value could overwrite a newer one.
    if (kind_ == GroupKind::Values && conduct_ == Conduct::Ranked) return by_count_.clear();
    for (const Queued& queued : std::exchange(by_count_, {})) {
        if (queued.from != self_) continue;
        effects_.push_back(
            Multicast{encode_message(queued.message, protocol()), queued.message.count});
    }
}

void GroupMachine::on(const QuorumChanged& event, std::uint32_t now) {
    quorate_ = event.quorate;
    EpochSteps{*this, now}.carry_out(epochs_.note_quorum(quorate_));
    // The others may go on in another ring.
    if (!quorate_) patience_.unsettle();
}

void GroupMachine::on(const RingChanged& event, std::uint32_t) { patience_.set_ring(event.nodes); }

void GroupMachine::on(const Restarted&, std::uint32_t) {
    const auto* const left = std::get_if<Left>(&mode_);
    if (left != nullptr && left->why == Left::Why::NewerProtocol) return;
    mode_ = Joining();
    epochs_.end();
    member_ = false;
    by_count_.clear();
    by_arrival_.clear();
    synced_.clear();
    plain_.clear();
    commit_.reset();
    verification_.reset();
}

void GroupMachine::on(const ApplierFailed& event, std::uint32_t) { leave(event.reason); }

void GroupMachine::on(const SendFailed& event, std::uint32_t) {
    leave("cannot send a message: " + event.reason);
}

// --- Messages ---

void GroupMachine::on(const Delivered& event, std::uint32_t now) {
    take_in(event, now);
    patience_.heard(event.from);
}

void GroupMachine::take_in(const Delivered& event, std::uint32_t now) {
    if (is_left()) return;
    if (!had_view_) return leave("received a message before the first membership event");
    auto decoded = decode_message(event.bytes, protocol());
    if (!decoded) return leave(decoded.error().detail);
    if (std::holds_alternative<OlderProtocol>(*decoded)) return;
    if (std::holds_alternative<NewerProtocol>(*decoded)) {
        return leave("a member speaks a newer protocol", Left::Why::NewerProtocol);
    }
    if (auto* normal = std::get_if<NormalMessage>(&*decoded)) {
        return on_normal(event.from, std::move(*normal));
    }
    on_sync(event.from, std::get<SyncMessage>(std::move(*decoded)), now);
}

void GroupMachine::on_normal(Member from, NormalMessage message) {
    if (is_synced()) return apply(from, std::move(message));
    if (!view_.contains(from)) return leave("received a message from a non-member");
    // While we wait for updates, the synced members apply what arrives at once, whoever sent it;
    // so it has its place in the order of arrival here too.
    const bool like_the_synced = conduct_ != Conduct::AsTheOriginal || synced_.contains(from);
    if (std::holds_alternative<AwaitingUpdates>(mode_) && like_the_synced) {
        by_arrival_.push_back({from, std::move(message)});
    } else {
        queue_by_count({from, std::move(message)});
    }
}

void GroupMachine::queue_by_count(Queued queued) {
    // Behind the last one that does not come after it.
    auto place = by_count_.end();
    while (place != by_count_.begin() && queued.message.count < std::prev(place)->message.count) {
        --place;
    }
    by_count_.insert(place, std::move(queued));
}

void GroupMachine::apply(const Member& from, NormalMessage message) {
    const bool own = from == self_;
    if (kind_ == GroupKind::Values) {
        effects_.push_back(
            ApplyValue{message.subtype, std::move(message.body), from, message.time, own});
        return;
    }
    auto operation = decode_operation(message.subtype, message.body);
    if (!operation || !quorate_) {
        if (own) effects_.push_back(Refuse{message.count});
        return leave(operation ? "received a change without quorum" : operation.error().detail);
    }
    Apply effect{std::move(*operation), from, message.time, {}, is_first()};
    if (own) effect.own_count = message.count;
    effect.note = note_of_operation(message.subtype, message.body);
    effects_.push_back(std::move(effect));
}

void GroupMachine::deliver_by_count() {
    std::deque<Queued> waiting = std::exchange(by_count_, {});
    for (Queued& queued : waiting) {
        if (is_left()) return;
        if (!view_.contains(queued.from)) continue;
        const bool from_synced = synced_.contains(queued.from);
        if (!from_synced) {
            by_count_.push_back(std::move(queued));
        } else if (is_synced()) {
            apply(queued.from, std::move(queued.message));
        } else {
            by_arrival_.push_back(std::move(queued));
        }
    }
}

void GroupMachine::deliver_by_arrival() {
    std::deque<Queued> waiting = std::exchange(by_arrival_, {});
    for (Queued& queued : waiting) {
        if (is_left()) return;
        apply(queued.from, std::move(queued.message));
    }
}

// --- Submissions ---

void GroupMachine::on(const Submit& event, std::uint32_t now) {
    CFSGATE_CHECK(kind_ == GroupKind::Configuration && can_send());
    EncodedOperation encoded = encode_operation(event.operation, event.note);
    multicast_normal(encoded.subtype, std::move(encoded.body), now);
}

void GroupMachine::on(const SubmitValue& event, std::uint32_t now) {
    CFSGATE_CHECK(kind_ == GroupKind::Values && can_send());
    multicast_normal(event.subtype, event.body, now);
}

void GroupMachine::on(const SubmitValues& event, std::uint32_t now) {
    CFSGATE_CHECK(kind_ == GroupKind::Values && can_send());
    if (packs_values_) return send(MessageType::PackedUpdates, pack(event.bodies), now);
    for (const std::string& body : event.bodies) multicast_normal(kSetValueSubtype, body, now);
}

// --- State sync ---

void GroupMachine::on_sync(Member from, SyncMessage message, std::uint32_t now) {
    if (conduct_ == Conduct::Ranked &&
        message.type == static_cast<std::uint16_t>(MessageType::Aside)) {
        return EpochSteps{*this, now}.on_aside(from, message);
    }
    const bool start = message.type == static_cast<std::uint16_t>(MessageType::SyncStart);
    if (!start && message.round != round_) return;  // of another round
    if (std::holds_alternative<Joining>(mode_))
        return leave("received a sync message while joining");
    if (message.type > static_cast<std::uint16_t>(last_known_type(conduct_))) {
        if (!is_synced())
            leave("received a message of unknown type " + std::to_string(message.type));
        return;
    }
    switch (static_cast<MessageType>(message.type)) {
        case MessageType::Aside:
        case MessageType::Normal: return;  // has another frame
        case MessageType::SyncStart: return on_sync_start(from, message, now);
        case MessageType::State: return on_state(from, std::move(message), now);
        case MessageType::Update:
        case MessageType::PackedUpdates: return on_updates(from, message);
        case MessageType::UpdateComplete: return on_update_complete(now);
        case MessageType::VerifyRequest: return VerifySteps{*this, now}.on_request(from, message);
        case MessageType::Verify: return VerifySteps{*this, now}.on_requesters_checksum(message);
        case MessageType::GoOn: return on_go_on(from, now);
    }
}

/// Also from another node than the lowest: peers obey that, so must we.
void GroupMachine::on_sync_start(const Member& from, const SyncMessage& message,
                                 std::uint32_t now) {
    if (is_synced()) return tell_to_join_again(from, message.round, now);
    auto* const collecting = std::get_if<CollectingIndexes>(&mode_);
    if (collecting == nullptr) return leave("a new state sync started while waiting for updates");
    round_ = message.round;
    const bool was_started = collecting->started;
    *collecting = CollectingIndexes();
    // The members below the sender have let it wait, and are not awaited for as long again.
    for (const Member& member : view_.members()) {
        if (member < from && !was_started) collecting->silent_ms[member] = patience_.waited();
    }
    patience_.moved();
    collecting->started = true;
    if (conduct_ == Conduct::Ranked) collecting->reconciliation.emplace(self_, view_);
    effects_.push_back(ReadState{round_});
}

/// The sender of a round has seen a view that this member has not: a member sends its state after its
/// sync start, so no round that it belongs to can have ended before that arrives. Corosync does so where
/// a process that it had taken for a member comes to life: it tells nobody but that process. That one would
/// wait for our states for ever. If it leaves and joins again there is a view for all.
void GroupMachine::tell_to_join_again(const Member& from, const SyncRound& round,
                                      std::uint32_t now) {
    const bool stranger = from != self_ && view_.contains(from);
    if (conduct_ == Conduct::AsTheOriginal || !stranger) return;
    const SyncMessage go_on{static_cast<std::uint16_t>(MessageType::GoOn), now, round, {}};
    effects_.push_back(Multicast{encode_message(go_on, protocol()), {}});
}

void GroupMachine::on(const StateRead& event, std::uint32_t now) {
    auto* const collecting = std::get_if<CollectingIndexes>(&mode_);
    if (event.round != round_ || collecting == nullptr) return;
    if (event.state.empty()) return leave("cannot read this node's state");
    if (conduct_ == Conduct::Ranked) return StateSteps{*this, *collecting, now}.announce(event);
    SyncMessage state{static_cast<std::uint16_t>(MessageType::State), now, round_, event.state};
    if (kind_ == GroupKind::Configuration && conduct_ == Conduct::Careful) {
        state.abilities = kUnpacks;
    }
    effects_.push_back(Multicast{encode_message(state, protocol()), {}});
}

void GroupMachine::on_state(Member from, SyncMessage message, std::uint32_t now) {
    const auto* const awaiting = std::get_if<AwaitingUpdates>(&mode_);
    if (is_synced() || (awaiting != nullptr && awaiting->is_reconciled)) return;
    auto* const collecting = std::get_if<CollectingIndexes>(&mode_);
    if (collecting == nullptr) return leave("received a state message while waiting for updates");
    if (!view_.contains(from)) return leave("received a state message from a non-member");
    if (!collecting->received.emplace(from, std::move(message.body)).second) {
        return leave("received a duplicate state message from a member");
    }
    const bool plain = kind_ == GroupKind::Configuration && (message.abilities & kUnpacks) == 0;
    if (plain) collecting->plain.insert(from);
    const StateSteps steps{*this, *collecting, now};
    steps.abandon_reconciliation(name_of(from) + " sent its full state");
    patience_.moved();
    if (collecting->received.size() < view_.size()) return steps.send_state_if_due();
    plain_ = std::move(collecting->plain);
    conclude(std::move(*collecting), now);
}

void GroupMachine::conclude(CollectingIndexes round, std::uint32_t now) {
    if (kind_ == GroupKind::Values) return merge({std::move(round.received)});
    auto decision = decide_sync(round.received, round.claims, round.legacy_claims);
    if (!decision) return leave(decision.error().detail);
    conclude(std::move(round), std::move(*decision), now);
}

void GroupMachine::merge(MergeStates states) {
    synced_.insert(view_.members().begin(), view_.members().end());
    packs_values_ = !states.reconciled.empty();
    effects_.push_back(std::move(states));
    become_synced();
    deliver_by_count();
}

void GroupMachine::conclude(CollectingIndexes round, SyncDecision decision, std::uint32_t now) {
    auto& states = round.received;
    const EpochSteps steps{*this, now};
    if (steps.stays_out(round, decision)) return;
    const auto own = decision.left_out.find(self_);
    if (own != decision.left_out.end()) {
        return leave("this node's state index is invalid: " + own->second);
    }
    for (auto& [member, why] : decision.left_out) {
        effects_.push_back(LeftOut{member, "its state index is invalid: " + why});
    }
    for (const Member& member : decision.foreign) {
        effects_.push_back(LeftOut{member, "its state has another cluster ID"});
    }
    std::optional<BeginEpoch> begin;
    if (conduct_ == Conduct::Ranked) {
        begin = BeginEpoch{plan_epoch(round_, states, round.claims, round.legacy_claims, decision)};
        epochs_.conclude(begin->start);
    }
    synced_ = std::move(decision.synced);
    last_leader_ = decision.leader;
    if (decision.leader == self_) {
        if (decision.send.empty()) {
            send(MessageType::UpdateComplete, {}, now);
        } else {
            updates_.begin();
            effects_.push_back(ReadUpdates{round_, std::move(decision.send), plain_.empty()});
        }
    }
    if (synced_.contains(self_)) {
        if (begin) effects_.push_back(EpochEffect(std::move(*begin)));
        become_synced();
        steps.carry_out(epochs_.activate());
    } else {
        patience_.unsettle();
        mode_ = AwaitingUpdates{decision.leader,
                                std::move(states.at(self_)),
                                std::move(states.at(decision.leader)),
                                {},
                                std::move(begin),
                                round.reconciliation.has_value()};
    }
    deliver_by_count();
}

void GroupMachine::on(const UpdatesRead& event, std::uint32_t now) {
    if (event.round != round_ || !is_synced() || !updates_.is_running()) return;
    const auto type = plain_.empty() ? MessageType::PackedUpdates : MessageType::Update;
    for (const std::string& update : event.updates) {
        updates_.sent(update.size());
        send(type, update, now);
    }
    updates_.piece_sent();
    if (event.last) {
        updates_.end();
        return send(MessageType::UpdateComplete, {}, now);
    }
    if (updates_.takes_more()) effects_.push_back(ReadMoreUpdates{round_});
}

/// The sender does not matter: peers do not compare it with the leader.
void GroupMachine::on_updates(const Member& from, const SyncMessage& message) {
    if (is_synced() && packs_values_) {
        const Status unpacked = unpack(message.body, [&](std::string_view body) -> Status {
            apply(from, {kSetValueSubtype, message.time, 0, std::string(body)});
            return {};
        });
        // An empty body is counted as malformed.
        if (!unpacked) apply(from, {kSetValueSubtype, message.time, 0, {}});
        return;
    }
    if (is_synced()) {
        if (from != self_) return;
        updates_.came_back(message.body.size());
        if (updates_.takes_more()) effects_.push_back(ReadMoreUpdates{round_});
        return;
    }
    auto* const awaiting = std::get_if<AwaitingUpdates>(&mode_);
    if (awaiting == nullptr) return leave("received an unexpected update");
    patience_.moved();
    const auto keep = [&](std::string_view body) { return keep_update(*awaiting, body); };
    const bool packed = message.type == static_cast<std::uint16_t>(MessageType::PackedUpdates);
    const Status kept = packed ? unpack(message.body, keep) : keep(message.body);
    if (!kept) leave(kept.error().detail);
}

void GroupMachine::on_update_complete(std::uint32_t now) {
    if (std::holds_alternative<CollectingIndexes>(mode_)) {
        return leave("received an unexpected end-of-updates message");
    }
    synced_.insert(view_.members().begin(), view_.members().end());
    if (auto* awaiting = std::get_if<AwaitingUpdates>(&mode_)) {
        commit_ = round_;
        effects_.push_back(Commit{round_, awaiting->leader, std::move(awaiting->own_index),
                                  std::move(awaiting->leader_index), std::move(awaiting->updates),
                                  std::move(awaiting->begin)});
        become_synced();
        deliver_by_arrival();
        EpochSteps{*this, now}.carry_out(epochs_.activate());
    }
    deliver_by_count();
}

void GroupMachine::on(const Committed& event, std::uint32_t) {
    if (commit_ == event.round) commit_.reset();
}

// --- Members that say nothing ---

std::vector<Member> GroupMachine::awaited() const {
    if (const auto* awaiting = std::get_if<AwaitingUpdates>(&mode_)) return {awaiting->leader};
    const auto* const collecting = std::get_if<CollectingIndexes>(&mode_);
    if (collecting == nullptr) return {};
    if (const auto& reconciliation = collecting->reconciliation) {
        return {reconciliation->awaited().begin(), reconciliation->awaited().end()};
    }
    std::vector<Member> missing;
    for (const Member& member : view_.members()) {
        if (!collecting->started && !patience_.has_given_up(member)) return {member};
        if (!collecting->received.contains(member)) missing.push_back(member);
    }
    return missing;
}

void GroupMachine::on(const TimePassed& event, std::uint32_t now) {
    const bool in_service = is_synced() && !commit_ && (kind_ == GroupKind::Values || quorate_);
    patience_.pass(event.now_ms, in_service);
    if (conduct_ == Conduct::AsTheOriginal) return;
    EpochSteps{*this, now}.renew_if_outdated();
    if (auto* collecting = std::get_if<CollectingIndexes>(&mode_)) {
        StateSteps{*this, *collecting, now}.send_state_if_due();
        if (collecting->reconciliation) return;
        return collecting->started ? ask_to_go_on(*collecting, now) : start_for_others(now);
    }
    const auto* const awaiting = std::get_if<AwaitingUpdates>(&mode_);
    if (awaiting != nullptr && patience_.waited() >= Patience::kForUpdates) {
        leave(name_of(awaiting->leader) + " has the newest state but is not sending updates");
    }
}

/// The lowest member starts a round. If it stays silent, the next one does: peers accept either.
void GroupMachine::start_for_others(std::uint32_t now) {
    Patience::Milliseconds wait = 0;
    Patience::Milliseconds turn = 0;
    for (const Member& member : view_.members()) {
        if (member == self_) break;
        wait = std::max(wait, patience_.with(member));
        turn += Patience::kBetweenAskers;
    }
    if (turn == 0 || patience_.waited() < wait + turn) return;
    patience_.moved();
    send(MessageType::SyncStart, {}, now);
}

void GroupMachine::ask_to_go_on(CollectingIndexes& collecting, std::uint32_t now) {
    const StateSteps steps{*this, collecting, now};
    Patience::Milliseconds wait = 0;
    bool all_absent = true;
    for (const Member& member : awaited()) {
        if (member == self_) return;
        wait = std::max(wait, steps.patience_with(member));
        all_absent = all_absent && steps.is_ghost(member);
    }
    if (patience_.waited() < wait) return;
    std::set<Member> may_ask;
    if (kind_ == GroupKind::Configuration) {
        auto decision =
            decide_sync(collecting.received, collecting.claims, collecting.legacy_claims);
        if (!decision) return;
        const bool is_safe = all_absent || patience_.settled() ||
                             EpochSteps{*this, now}.has_majority(collecting, *decision);
        if (is_safe) may_ask = std::move(decision->synced);
    } else {
        for (const auto& [member, state] : collecting.received) may_ask.insert(member);
    }
    const auto own = may_ask.find(self_);
    if (own == may_ask.end()) return;
    const auto rank = static_cast<std::uint64_t>(std::distance(may_ask.begin(), own));
    wait += rank * Patience::kBetweenAskers;
    if (patience_.waited() < wait) return;
    patience_.moved();
    send(MessageType::GoOn, {}, now);
}

/// At this place of the order all members have received the same states. Where one of them is newer
/// than the sender's, it came after the message was sent, and the message counts for nobody.
void GroupMachine::on_go_on(const Member& from, std::uint32_t now) {
    auto* const collecting = std::get_if<CollectingIndexes>(&mode_);
    if (collecting == nullptr) return;
    if (!collecting->received.contains(from))
        return leave("the group excluded this node from the state sync");
    SyncDecision decision;
    if (kind_ == GroupKind::Configuration) {
        auto found =
            decide_sync(collecting->received, collecting->claims, collecting->legacy_claims);
        if (!found || !found->synced.contains(from)) return;
        decision = std::move(*found);
        decision.leader = from;
    }
    if (!collecting->received.contains(self_)) {
        return leave(
            "the group excluded this node from the state sync: its state arrived too late");
    }
    for (const Member& member : awaited()) {
        patience_.give_up(member);
        effects_.push_back(LeftOut{member, patience_.is_absent(member)
                                               ? "it sent no state and its node is offline"
                                               : "it sent no state"});
    }
    plain_ = std::move(collecting->plain);
    if (kind_ == GroupKind::Values) return merge({std::move(collecting->received)});
    conclude(std::move(*collecting), std::move(decision), now);
}

void GroupMachine::on(const ChecksumComputed& event, std::uint32_t now) {
    VerifySteps{*this, now}.on_own_checksum(event);
}

}  // namespace cfsgate::replication
