// SPDX-License-Identifier: Apache-2.0
// A connection to a group of processes that get all messages in one order.
#pragma once

#include <functional>
#include <string_view>
#include <vector>

#include "replication/core/view.h"
#include "store/base/result.h"

namespace cfsgate::replication {

/// Handlers of arriving events, whose order is the same for all members of a ring. Called by dispatch_one()
/// alone; they may multicast and join, but must not destroy the connection.
struct GroupEvents {
    /// The members from here on. `joined`: some of them are new, which may be this process, or all
    /// of another partition. `left`: who was there and is not any more.
    std::function<void(std::vector<Member> members, bool joined, std::vector<Member> left)> on_view;
    /// The bytes live until the call returns. Own messages arrive too, at their place.
    std::function<void(Member from, std::string_view bytes)> on_message;
};

/// Destroying it leaves the group. Errors: TryAgain: nothing was done, call again later. InputOutput: the
/// connection is lost; destroy it and make another one. Threads: one at a time.
class GroupConnection {
public:
    GroupConnection() = default;
    virtual ~GroupConnection() = default;
    GroupConnection(const GroupConnection&) = delete;
    GroupConnection& operator=(const GroupConnection&) = delete;

    /// Readable when dispatch_one() has something to do, also when the connection is lost.
    virtual int descriptor() const = 0;
    /// This process, as the group knows it.
    virtual Member self() const = 0;
    /// The first view arrives by on_view, with `joined`.
    virtual Status join() = 0;
    /// Calls at most one of the events. Errors: TryAgain: there was nothing.
    virtual Status dispatch_one() = 0;
    virtual Status multicast(std::string_view bytes) = 0;
};

}  // namespace cfsgate::replication
