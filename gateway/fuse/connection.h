// SPDX-License-Identifier: Apache-2.0
// The mount's connection to the kernel: /dev/fuse, and what is known of each request until it is answered.
//
// A connection outlives the process that serves it, as long as somebody holds its descriptor open. What the next process
// needs besides is in MountMemory. The kernel gives it the requests again that were not answered (Linux 6.9 and later;
// older kernels cannot, and then these end with EIO).
//
// Such a request may have made its change already. So each change notes in its transaction, before that is committed,
// which version it gives the tree. If the tree has that version when the next process begins, the change was made, and
// its request is only answered. In a cluster, a state transfer can discard the change before then. That is noted before
// the transfer is committed, so the note survives another crash.
#pragma once

#include <sys/types.h>
#include <sys/uio.h>

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "gateway/fuse/mount.h"
#include "gateway/fuse/mount_memory.h"
#include "gateway/fuse/reply.h"

namespace cfsgate::gateway::fuse {

/// A request, in a way that outlives the process.
struct RequestName {
    std::uint64_t number = 0;    ///< the same when the kernel sends it again
    bool is_sent_again = false;  ///< since the daemon was replaced before it answered
    Version since;               ///< of the tree, when the first process that had it ended
};

/// Threads: any.
class Connection {
public:
    /// The most data in one write request; receive() sizes its buffer for it.
    static constexpr unsigned kWriteBytesMax = limits::kFileBytesMax;

    struct Change : UncommittedChange {
        bool is_discarded = false;
    };

    /// Mounts on a directory. Errors: what the system says.
    static Result<std::unique_ptr<Connection>> mount(const std::string& mount_point);
    /// Goes on with the mount of a process that has ended. `head`: the version that the tree had when this process
    /// began. Errors: those of MountMemory::open().
    static Result<std::unique_ptr<Connection>> take_over(MountDescriptors from_before,
                                                         Version head);
    /// `device` is answered as the kernel is. `memory`: as create() makes it.
    Connection(UniqueFd device, std::unique_ptr<MountMemory> memory)
        : device_(std::move(device)), memory_(std::move(memory)) {}

    const MountMemory& memory() const { return *memory_; }
    /// Whether another process has served it before.
    bool is_taken_over() const { return is_taken_over_; }
    /// Copies for the next process. Errors: what the system says.
    Result<MountDescriptors> descriptors() const;

    /// Has libfuse answer by this connection: `by` gets the session's user data, and calls answer(). A session on a
    /// connection that was taken over is greeted with what the kernel said then. Errors: NotImplemented if it
    /// agrees on something else; the release before can go on with it.
    using Answer = ssize_t (*)(int device, iovec* parts, int count, void* user_data);
    Status attach(fuse_session* session, Answer by);
    /// libfuse's way back (fuse_custom_io).
    ssize_t answer(iovec* parts, int count);

    /// Waits for a request. Returns its bytes; 0: the mount is gone; a negative errno, -EINTR after a signal. `buffer` is
    /// the calling thread's own, empty at first; its memory is malloc()'s.
    int receive(fuse_buf& buffer);
    /// The request that the calling thread took last is not its concern any more.
    static void done_with_request();

    /// Has the kernel send again what the process before has left. Before the first receive().
    void ask_again(const Logger& log);
    /// Whether the kernel has requests that nobody has taken yet.
    bool has_more() const;
    /// Requests that this process has and has not answered, but for those that wait for a lock.
    std::size_t under_way() const;
    /// From now on nothing is answered: the next process does it.
    void fall_silent();

    /// A state transfer is about to discard the changes after this version.
    void note_discard(Version kept) const;

    /// For a change of the request that the calling thread took last.
    static BeforeCommit note_of_change();
    /// The change of that request, if it was made before the daemon was replaced.
    static std::optional<Change> change_from_before();
    static RequestName request_name();

private:
    struct Request;
    static Request& own_request();

    void take_left_requests(Version head);
    /// False: it has ended too many processes, and is refused.
    bool begin(const fuse_in_header& header);
    RequestSlot* take_slot(std::uint64_t number) const;
    /// Returns whether the kernel still waited for an answer.
    bool refuse(std::uint64_t number) const;
    RequestSlot* find(std::uint64_t number) const;
    ssize_t answer_greeting(iovec* parts, int count);

    UniqueFd device_;
    std::unique_ptr<MountMemory> memory_;
    bool is_taken_over_ = false;
    std::atomic<bool> greets_again_{false};
    std::atomic<bool> silent_{false};
    Version ended_at_;  ///< of the tree, when the process before ended
};

}  // namespace cfsgate::gateway::fuse
