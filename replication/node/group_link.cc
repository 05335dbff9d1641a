// SPDX-License-Identifier: Apache-2.0
#include "replication/node/group_link.h"

#include <algorithm>
#include <utility>

namespace cfsgate::replication {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr seconds kUntilReady{5};      // between two questions to an owner that is not ready
constexpr seconds kLastingMember{30};  // whoever stayed so long comes back at once
constexpr seconds kLongestDelay{32};
constexpr seconds kBlockedMax{10};
constexpr std::uint64_t kWorthSayingMs = 2000;

/// For people.
std::string names_of(const GroupMachine& machine, const std::vector<Member>& members) {
    std::string text;
    for (const Member& member : members) {
        text += (text.empty() ? "node " : ", node ") + std::to_string(member.node.value());
        if (machine.is_absent(member)) text += " (not in the corosync membership)";
    }
    return text;
}

GroupState state_of(const GroupMachine& machine) {
    struct State {
        GroupState operator()(const Joining&) const { return GroupState::Joining; }
        GroupState operator()(const CollectingIndexes&) const {
            return GroupState::CollectingIndexes;
        }
        GroupState operator()(const AwaitingUpdates&) const { return GroupState::AwaitingUpdates; }
        GroupState operator()(const Synced&) const { return GroupState::InSync; }
        GroupState operator()(const Left&) const { return GroupState::Left; }
    };
    return machine.takes_over() ? GroupState::ApplyingUpdates : std::visit(State(), machine.mode());
}

}  // namespace

SteadyTime ReturnDelay::left(SteadyTime now) {
    const bool lasted = joined_ && now - *joined_ >= kLastingMember;
    const seconds delay = lasted ? seconds(0) : next_;
    next_ = std::clamp(2 * delay, seconds(1), kLongestDelay);
    joined_.reset();
    return now + delay;
}

GroupLink::GroupLink(GroupKind kind, LinkOwner& owner, NodePorts& ports, WallClock clock,
                     Logger log, Conduct conduct)
    : kind_(kind),
      owner_(owner),
      ports_(ports),
      clock_(std::move(clock)),
      conduct_(conduct),
      log_(std::move(log)) {}

// --- Events and effects ---

void GroupLink::feed(const Event& event) {
    if (!machine_) return;
    const std::string_view before = to_string(machine_->mode());
    Effects effects = machine_->step(event, clock_());
    const std::string_view after = to_string(machine_->mode());
    if (before != after) {
        log_->info(
            "{}: {}, was {}{}", group_name(kind_), after, before,
            std::holds_alternative<Synced>(machine_->mode()) ? "; all data is up to date" : "");
    }
    carry_out(std::move(effects));
    // Another member has a newer tree, and this node takes it over. A change that was to be sent again may be in
    // that tree, and would be performed twice; one that was never sent was made for the old tree.
    const bool careful = conduct_ != Conduct::AsTheOriginal;
    if (careful && std::holds_alternative<AwaitingUpdates>(machine_->mode())) {
        drop_normal("this node resynced from another member", Errno::Busy);
    }
}

void GroupLink::carry_out(Effects effects) {
    for (Effect& effect : effects) {
        if (auto* multicast = std::get_if<Multicast>(&effect)) {
            if (multicast->own_count) {
                put_normal(std::move(*multicast));
            } else {
                sync_out_.push_back(std::move(*multicast));
            }
            continue;
        }
        if (const auto* left = std::get_if<Leave>(&effect)) leave(left->reason);
        if (const auto* missing = std::get_if<LeftOut>(&effect)) {
            log_->warn("{}: continuing the state sync without node {}: {}", group_name(kind_),
                       missing->member.node.value(), missing->why);
        }
        if (const auto* abandoned = std::get_if<ReconciliationAbandoned>(&effect)) {
            log_->info("{}: exchanging full states: {}", group_name(kind_), abandoned->why);
        }
        owner_.perform(std::move(effect));
    }
}

/// Messages that are sent again have smaller counts than new ones.
void GroupLink::put_normal(Multicast message) {
    const auto place = std::upper_bound(
        normal_out_.begin(), normal_out_.end(), *message.own_count,
        [](std::uint64_t count, const Multicast& other) { return count < *other.own_count; });
    normal_out_.insert(place, std::move(message));
}

void GroupLink::drop_normal(const std::string& why, Errno unsent) {
    for (const Multicast& message : std::exchange(normal_out_, {})) {
        give_up(*message.own_count, why, unsent);
    }
    // Corosync may have been too busy for one of them.
    blocked_since_.reset();
}

/// `why` it is not sent again.
void GroupLink::give_up(std::uint64_t own_count, const std::string& why, Errno unsent) {
    if (own_count > highest_sent_) {
        owner_.given_up(own_count, {unsent, "cannot send the change; it was not applied"});
    } else {
        owner_.given_up(own_count, {Errno::TimedOut, why + "; it may have been applied"});
    }
}

// --- Sending ---

bool GroupLink::send_one(const std::string& bytes, Status& sent) {
    sent = group_->multicast(bytes);
    if (sent || sent.error().code != Errno::TryAgain) {
        blocked_since_.reset();
        return true;
    }
    if (!blocked_since_) blocked_since_ = ports_.now();
    if (ports_.now() - *blocked_since_ < kBlockedMax) return false;
    blocked_since_.reset();
    sent = fail(Errno::Busy, "corosync has not accepted a message for 10 s");
    return true;
}

bool GroupLink::flush_sync() {
    while (group_ && !sync_out_.empty()) {
        Status sent;
        if (!send_one(sync_out_.front().bytes, sent)) return false;
        sync_out_.pop_front();
        if (!sent) {
            feed(SendFailed{sent.error().detail});
            return false;
        }
    }
    return group_ != nullptr;
}

/// Only while nothing is being synchronised: what a node sends that waits for updates, members
/// would apply in different orders (WIRE.md, "Queue order").
void GroupLink::flush_normal() {
    while (group_ && machine_ && machine_->can_send() && !normal_out_.empty()) {
        Status sent;
        if (!send_one(normal_out_.front().bytes, sent)) return;
        const std::uint64_t count = *normal_out_.front().own_count;
        normal_out_.pop_front();
        if (sent) {
            highest_sent_ = std::max(highest_sent_, count);
            continue;
        }
        if (kind_ == GroupKind::Values) {
            // Nobody waits for a value, so nobody would repeat it. All of them travel when this node joins.
            return feed(SendFailed{sent.error().detail});
        }
        log_->warn("{}: cannot send a change: {}", group_name(kind_), sent.error().detail);
        give_up(count, "cannot resend the change");
    }
}

void GroupLink::flush() {
    if (joined_ && flush_sync()) flush_normal();
    leave_handle();
}

// --- Leaving and coming back ---

bool GroupLink::is_out_for_good() const {
    const auto* const left = machine_ ? std::get_if<Left>(&machine_->mode()) : nullptr;
    return left != nullptr && left->why == Left::Why::NewerProtocol;
}

void GroupLink::leave(const std::string& reason) {
    log_->warn("{}: leaving: {}", group_name(kind_), reason);
    last_leave_ = reason;
    ++leaves_;
    sync_out_.clear();
    // The owner gives up the messages that were sent before when it hears of the end.
    for (const Multicast& message : std::exchange(normal_out_, {})) {
        if (*message.own_count > highest_sent_) give_up(*message.own_count, reason);
    }
    blocked_since_.reset();
    if (joined_) next_attempt_ = return_delay_.left(ports_.now());
    leaving_ = leaving_ || joined_;  // done later: this may run within a callback of the handle
    joined_ = false;
}

/// A handle that was left must not join again, nor close before its join is delivered (cpg_group.h).
void GroupLink::leave_handle() {
    if (!leaving_ || awaits_first_view_) return;
    leaving_ = false;
    group_.reset();
}

void GroupLink::lose_connection(const std::string& reason) {
    may_haunt_ = may_haunt_ || joined_ || leaving_;
    group_.reset();
    feed(ApplierFailed{reason});
    awaits_first_view_ = false;
    leaving_ = false;
    joined_ = false;
    next_attempt_ = {};  // it was not this node's doing
}

bool GroupLink::dispatch(int most) {
    for (int i = 0; i < most; ++i) {
        if (!group_) return false;
        const Status dispatched = group_->dispatch_one();
        if (!dispatched && dispatched.error().code == Errno::TryAgain) return false;  // no more
        if (!dispatched) {
            lose_connection("lost the connection to corosync: " + dispatched.error().detail);
            return false;
        }
        leave_handle();
    }
    return true;
}

void GroupLink::connect() {
    GroupEvents events;
    events.on_view = [this](std::vector<Member> members, bool joined, const std::vector<Member>&) {
        awaits_first_view_ = false;
        if (leaving_) return;
        // Runbooks search for pmxcfs's "members: NODEID/PID".
        std::string list;
        for (const Member& member : members) {
            list += (list.empty() ? "" : ", ") + std::to_string(member.node.value()) + "/" +
                    std::to_string(member.pid);
        }
        log_->info("{}: members: {}", group_name(kind_), list);
        feed(ViewChanged{std::move(members), joined});
        owner_.view_changed();
    };
    events.on_message = [this](Member from, std::string_view bytes) {
        owner_.before_message();
        feed(Delivered{from, bytes});
    };
    auto group = ports_.connect(kind_, std::move(events));
    if (!group) {
        log_->debug("{}: {}", group_name(kind_), group.error().detail);
        return;
    }
    group_ = std::move(*group);
    if (!machine_) machine_.emplace(kind_, group_->self(), conduct_);
    if (machine_->self() != group_->self()) {
        log_->error("{}: corosync node ID changed to {} from {}; restart the daemon",
                    group_name(kind_), group_->self().node.value(), machine_->self().node.value());
        group_.reset();
    }
}

void GroupLink::tick(SteadyTime now, const std::vector<NodeId>& ring) {
    // An exception may have come between the machine's leaving and this link's. Without this the node would stay out.
    const bool has_left = machine_ && std::holds_alternative<Left>(machine_->mode());
    if (joined_ && has_left) leave("an internal error");
    leave_handle();
    if (joined_) {
        feed(RingChanged{ring});
        const auto since_start = std::chrono::duration_cast<milliseconds>(now.time_since_epoch());
        feed(TimePassed{static_cast<std::uint64_t>(since_start.count())});
        say_who_is_missing();
    }
    flush();
    if (joined_ || leaving_ || preparing_ || is_out_for_good() || now < next_attempt_) return;
    if (!group_) connect();
    if (!group_) return;
    preparing_ = true;
    owner_.prepare_to_join();
}

void GroupLink::not_ready() {
    preparing_ = false;
    next_attempt_ = ports_.now() + kUntilReady;
}

void GroupLink::reset_backoff() {
    return_delay_.reset();
    next_attempt_ = {};
}

void GroupLink::join() {
    preparing_ = false;
    if (!group_) return;
    feed(Restarted());
    const Status joined = group_->join();
    awaits_first_view_ = joined.has_value();
    if (joined && std::exchange(may_haunt_, false)) {
        // Corosync has ended while this process was in the group, and the others may not have been told
        // (WIRE.md, "Unresponsive members"). Then nobody but this process hears that it joins. If it leaves once
        // more, they do.
        leaving_ = true;
    } else if (joined) {
        joined_ = true;
        return_delay_.joined(ports_.now());
        log_->info("{}: joining", group_name(kind_));
    } else if (joined.error().code != Errno::TryAgain) {
        // Else the ring is forming, or has not noticed yet that we had left.
        lose_connection("joining failed: " + joined.error().detail);
    }
}

bool GroupLink::returns_before(SteadyTime moment) const {
    return !joined_ && !is_out_for_good() && next_attempt_ < moment;
}

std::string GroupLink::waits_for() const {
    if (!joined_ || machine_->waited_ms() < kWorthSayingMs) return {};
    const std::vector<Member> missing = machine_->awaited();
    if (missing.empty()) return {};
    return names_of(*machine_, missing) + ", for " + std::to_string(machine_->waited_ms() / 1000) +
           " s";
}

/// Once for each of them in a state sync.
void GroupLink::say_who_is_missing() {
    std::vector<Member> missing = machine_->awaited();
    if (missing.empty()) said_missing_.clear();
    const std::string waits = waits_for();
    if (waits.empty() || missing == said_missing_) return;
    said_missing_ = std::move(missing);
    log_->warn(
        "{}: state sync is waiting for {} and writes are blocked; check that the daemon on that "
        "node is responding",
        group_name(kind_), waits);
}

std::vector<NodeId> GroupLink::members() const {
    return connected() ? last_members() : std::vector<NodeId>();
}

std::vector<NodeId> GroupLink::last_members() const {
    std::vector<NodeId> nodes;
    if (!machine_) return nodes;
    for (const Member& member : machine_->view().members()) {
        if (!machine_->is_absent(member)) nodes.push_back(member.node);
    }
    return nodes;
}

GroupStatus GroupLink::describe() const {
    GroupStatus status;
    status.state = GroupState::Disconnected;
    if (machine_ && connected()) {
        status.state = state_of(*machine_);
        status.queued = machine_->queued();
        for (const Member& member : machine_->plain_members()) {
            status.plain_members.push_back(member.node.value());
        }
    }
    for (const NodeId member : members()) status.members.push_back(member.value());
    status.leaves = leaves_;
    if (!last_leave_.empty()) status.last_leave = last_leave_;
    status.newer_protocol = is_out_for_good();
    status.unsent = unsent();
    if (std::string awaited = waits_for(); !awaited.empty()) status.waits_for = std::move(awaited);
    return status;
}

void GroupLink::stop() {
    group_.reset();  // the others see it at once
    joined_ = false;
}

}  // namespace cfsgate::replication
