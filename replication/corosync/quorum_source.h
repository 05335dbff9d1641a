// SPDX-License-Identifier: Apache-2.0
// Whether this node's partition may write, and the votes behind that.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "replication/cluster_states.h"
#include "store/base/ids.h"
#include "store/base/result.h"

namespace cfsgate::replication {

/// Follows corosync's quorum by libquorum, and asks libvotequorum for the votes.
///
/// Errors:  TryAgain: ask later. InputOutput: corosync is gone; destroy this and connect() anew.
/// Threads: one at a time. dispatch() takes over 1 MiB of stack.
/// Waits:   for corosync's answer in connect() and votes(), which is as long as it takes where
///          corosync is stopped by a signal; dispatch() never waits.
class QuorumSource {
public:
    /// `members`: the nodes of this ring. Must not destroy the source.
    using OnQuorum = std::function<void(bool quorate, std::vector<NodeId> members)>;

    /// The state of now arrives with the first dispatch(). NotSupported if corosync.conf has no
    /// quorum provider; else as every call.
    static Result<std::unique_ptr<QuorumSource>> connect(OnQuorum on_quorum);

    ~QuorumSource();
    QuorumSource(const QuorumSource&) = delete;
    QuorumSource& operator=(const QuorumSource&) = delete;

    /// Readable when dispatch() has something to do, also when corosync is gone.
    int descriptor() const { return descriptor_; }
    /// Calls on_quorum for everything that has arrived; success if that was nothing.
    Status dispatch();
    Result<Votes> votes() const;
    /// How many votes all nodes of the ring are to expect, until others come or corosync reads its configuration.
    /// Errors: also Invalid, where that would cost the quorum.
    Status expect(std::uint32_t votes) const;
    /// How many votes this node has, until corosync reads its configuration.
    Status weigh(std::uint32_t votes) const;

private:
    struct Notice {
        bool quorate = false;
        std::vector<NodeId> members;
    };

    explicit QuorumSource(OnQuorum on_quorum) : on_quorum_(std::move(on_quorum)) {}

    std::optional<std::uint64_t> quorum_;      ///< libquorum's handle
    std::optional<std::uint64_t> votequorum_;  ///< libvotequorum's handle
    OnQuorum on_quorum_;
    int descriptor_ = -1;
    std::vector<Notice> notices_;  ///< arrived during a dispatch()
    bool failed_ = false;          ///< one of them was lost
};

}  // namespace cfsgate::replication
