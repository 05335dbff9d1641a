// SPDX-License-Identifier: Apache-2.0
// A connection to one of corosync's closed process groups.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "replication/core/group_connection.h"
#include "store/base/result.h"

namespace cfsgate::replication {

/// A connection by libcpg. Destroying it leaves the group, which the others see at once.
///
/// **Leaving.** Destroy a connection that has joined only after its first view. During a ring's sync,
/// corosync can deliver the leave before a join that it had queued earlier. The process then remains
/// a member without a connection, and each further join() of that process fails with TryAgain.
///
/// **Large messages.** Up to kWholeBytesMax a message is handed over in one piece and a call takes
/// microseconds. Beyond, libcpg cuts it into pieces of that size and joins them at the receivers;
/// any size works, but:
///   - each piece is a request that corosync answers; where it is full, or forms a ring, the
///     library itself sleeps 10 ms and tries again, 100 times for each piece (and says so on
///     stderr: "sleep. counter="). So the call may take a second for each piece: on an idle ring of
///     three 1 MiB took 20 ms, and 5 MiB between 0.5 and 1.4 s;
///   - TryAgain may come when some pieces are out. They are never delivered: receivers drop them at
///     the first piece of the sender's next large message, or when it leaves. So the whole is sent
///     again, as for a small one;
///   - a process that joins between the first piece and the last is in the view and does not get
///     the message, while all others do. corosync refuses (TryAgain) a piece after a view change
///     that it knows of, but not one that it had taken just before. Messages that all members of a
///     view must have should stay below the limit;
///   - pieces are kept per handle of libcpg. Where one handle leaves and joins again, what it had of
///     a large message meets the rest of another one: garbage, or writes past the end. So a
///     connection joins once, and leaves only by being destroyed.
///
/// Errors:  TryAgain: nothing was done, or will be delivered; call again later. InputOutput:
///          corosync is gone; destroy this and connect() anew. Others: the call itself was wrong.
/// Threads: one at a time, but that one may send while another one is in dispatch_one(), which takes over 1 MiB of stack.
/// Waits:   for corosync's answer in connect(), join() and for large messages: as long as
///          it takes where corosync is stopped by a signal. multicast() of a small one never waits.
class CpgGroup final : public GroupConnection {
public:
    /// The largest message that libcpg does not cut: its IPC buffer of 1 MiB less 1 KiB.
    static constexpr std::size_t kWholeBytesMax = (1U << 20) - 1024;

    /// Connects to this node's corosync; does not join yet. The name on the wire is `name` and its
    /// terminating NUL. Errors: TryAgain while corosync starts, InputOutput where there is none,
    /// NoAccess where it refuses this user.
    static Result<std::unique_ptr<CpgGroup>> connect(std::string_view name, GroupEvents events);

    ~CpgGroup() override;

    /// Readable when dispatch_one() has something to do, also when corosync is gone.
    int descriptor() const override { return descriptor_; }
    /// This node and this process, as they were at connect(): a daemon connects after its last fork.
    Member self() const override { return self_; }

    /// The first view arrives by on_view, with `joined`. TryAgain also while corosync has not yet
    /// told the ring of the end of an earlier handle; Exists if joined already.
    Status join() override;
    /// Calls at most one of the events. Errors: TryAgain: there was nothing. InputOutput also after an
    /// exception in an event: what came of it nobody knows, so the member has to begin anew.
    Status dispatch_one() override;

    /// Hands the bytes to corosync; that it has taken them is no promise that they arrive: they do
    /// if this node stays in the ring. Not joined: NotFound for a large message; a small one
    /// vanishes, since corosync gives no answer to it.
    Status multicast(std::string_view bytes) override;

private:
    CpgGroup(std::string_view group, GroupEvents events);
    template <class Event>
    void take(const Event& event) noexcept;

    std::string group_;
    GroupEvents events_;
    std::optional<std::uint64_t> handle_;  ///< libcpg's
    int descriptor_ = -1;
    Member self_;
    bool failed_ = false;  ///< an event has thrown
};

}  // namespace cfsgate::replication
