// SPDX-License-Identifier: Apache-2.0
// One group on the wire: its machine, the connection to corosync, what waits to be sent, and the
// way back after leaving.
#pragma once

#include <chrono>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "replication/node/ports.h"
#include "store/base/clock.h"
#include "store/base/log.h"

namespace cfsgate::replication {

/// When a node that is out of its group joins again: at once. Where that does not last, each time
/// later, so that a node which cannot stay does not keep the others busy with its coming and going.
class ReturnDelay {
public:
    void joined(SteadyTime now) { joined_ = now; }
    /// The moment from which on it may join again.
    SteadyTime left(SteadyTime now);
    void reset() { next_ = {}; }

private:
    std::optional<SteadyTime> joined_;
    std::chrono::seconds next_{0};
};

/// The owner of a link. Called on the link's thread, from within its methods.
class LinkOwner {
public:
    virtual ~LinkOwner() = default;
    /// Any effect but Multicast.
    virtual void perform(Effect effect) = 0;
    /// The group was left, and may be joined again: get ready, then call GroupLink::join().
    virtual void prepare_to_join() = 0;
    /// This message of the node will not be sent, or not again. Errors: TimedOut: others may have it; Busy,
    /// or what drop_normal() was given: nobody has it.
    virtual void given_up(std::uint64_t /*own_count*/, const Error& /*error*/) {}
    /// A message is about to be taken: what this node's quorum is by now must be told before.
    virtual void before_message() {}
    /// The machine has got a new view.
    virtual void view_changed() {}
};

/// Threads: one.
class GroupLink {
public:
    /// Borrows the owner and the ports.
    GroupLink(GroupKind kind, LinkOwner& owner, NodePorts& ports, WallClock clock, Logger log,
              Conduct conduct);

    /// To poll for reading; -1 while there is no connection.
    int descriptor() const { return group_ ? group_->descriptor() : -1; }
    /// Nothing before corosync was first seen.
    const GroupMachine* machine() const { return machine_ ? &*machine_ : nullptr; }

    /// Takes what has arrived, at most `most` callbacks, so that others have their turn. Returns
    /// whether there may be more.
    bool dispatch(int most);
    void feed(const Event& event);
    /// Sends what can be sent now.
    void flush();
    /// Gives up the normal messages that wait to be sent, or sent again. `unsent`: the error for those that
    /// nobody has.
    void drop_normal(const std::string& why, Errno unsent);
    /// To be called every second: connects, joins and gives up where time says so. `ring`: the nodes
    /// of corosync's ring; empty: unknown.
    void tick(SteadyTime now, const std::vector<NodeId>& ring);
    /// The owner is ready, or is not: it is asked again later.
    void join();
    void not_ready();
    /// The cause of its leaving may be gone, so it rejoins at the next tick.
    void reset_backoff();
    /// For the end: leaves and disconnects.
    void stop();

    /// Out of the group until the daemon is updated and started anew.
    bool is_out_for_good() const;
    bool connected() const { return group_ != nullptr; }
    bool joined() const { return joined_; }
    /// A message can be sent now.
    bool can_send() const { return machine_ && machine_->can_send(); }
    /// Not joined, and it will try to join before that moment.
    bool returns_before(SteadyTime moment) const;
    /// The members that a state sync has been waiting for, and for how long, in words; empty: none, or not long.
    std::string waits_for() const;
    /// Whether something waits because corosync could not take it; try flush() again soon.
    bool blocked() const { return blocked_since_.has_value(); }
    std::size_t unsent() const { return sync_out_.size() + normal_out_.size(); }
    /// Whether flush() has something to hand to corosync.
    bool has_to_send() const {
        return joined_ && (!sync_out_.empty() || (machine_->can_send() && !normal_out_.empty()));
    }
    /// Why the group was last left; empty: it never was.
    const std::string& last_leave() const { return last_leave_; }
    std::uint64_t leaves() const { return leaves_; }
    /// The nodes of the members, ghosts left out. Empty without a connection.
    std::vector<NodeId> members() const;
    /// The same, but without a connection those of before it was lost.
    std::vector<NodeId> last_members() const;
    GroupStatus describe() const;

private:
    void carry_out(Effects effects);
    void put_normal(Multicast message);
    void give_up(std::uint64_t own_count, const std::string& why, Errno unsent = Errno::Busy);
    void leave(const std::string& reason);
    void leave_handle();
    void lose_connection(const std::string& reason);
    void connect();
    /// False: corosync does not take it now.
    bool send_one(const std::string& bytes, Status& sent);
    bool flush_sync();
    void flush_normal();
    void say_who_is_missing();

    const GroupKind kind_;
    LinkOwner& owner_;
    NodePorts& ports_;
    const WallClock clock_;
    const Conduct conduct_;
    Logger log_;

    std::unique_ptr<GroupConnection> group_;
    std::optional<GroupMachine> machine_;
    bool joined_ = false;
    bool preparing_ = false;          // the owner was asked
    bool leaving_ = false;            // the handle is to be given up, outside its callbacks
    bool may_haunt_ = false;          // the others may take this process for a member still
    bool awaits_first_view_ = false;  // corosync has accepted the join, but not delivered it
    SteadyTime next_attempt_{};
    ReturnDelay return_delay_;
    std::vector<Member> said_missing_;

    std::deque<Multicast> sync_out_;
    std::deque<Multicast> normal_out_;  // ascending by own count
    std::uint64_t highest_sent_ = 0;    // own count
    std::optional<SteadyTime> blocked_since_;
    std::string last_leave_;
    std::uint64_t leaves_ = 0;
};

}  // namespace cfsgate::replication
