// SPDX-License-Identifier: Apache-2.0
// The event loop of a door that serves many connections, such as NFS.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <thread>
#include <unordered_map>
#include <vector>

#include "gateway/api/responses_frontends.h"
#include "gateway/net/byte_queue.h"
#include "gateway/net/change_workers.h"
#include "gateway/net/listeners.h"
#include "store/base/log.h"
#include "store/base/mailbox.h"
#include "store/base/result.h"
#include "store/base/unique_fd.h"

namespace cfsgate::gateway {

using SteadyTime = std::chrono::steady_clock::time_point;

/// Limits for clients. Times are rounded up to whole seconds.
struct StreamLimits {
    std::size_t connections = 4096;
    std::size_t connections_kept_for_root = 64;
    std::size_t connections_of_one = 2048;    ///< of a user other than root, or of a remote address
    std::size_t calls_in_work = 128;          ///< changes, of one connection
    std::size_t work_bytes = 8UL << 20;       ///< arguments of those
    std::size_t reply_bytes = 4UL << 20;      ///< not yet sent to one connection
    std::size_t all_bytes = 256UL << 20;      ///< all of the above, of all connections
    std::chrono::seconds record_time{30};     ///< from a record's first byte to its last
    std::chrono::seconds reply_time{60};      ///< without a byte that the client takes
    std::chrono::seconds idle_time{20 * 60};  ///< without a request
};

/// Lets a message through every ten seconds.
class LogLimit {
public:
    bool allows(SteadyTime now) {
        if (now < next_) return false;
        next_ = now + std::chrono::seconds(10);
        return true;
    }

private:
    SteadyTime next_{};
};

/// The loop's state of one connection; a door adds its own. On the loop's thread only.
struct Stream {
    Stream(std::uint64_t number, UniqueFd socket, SteadyTime now)
        : id(number),
          fd(std::move(socket)),
          since(now),
          last_request(now),
          record_since(now),
          progress(now) {}
    virtual ~Stream() = default;
    Stream(const Stream&) = delete;
    Stream& operator=(const Stream&) = delete;

    /// "uid 1000 at 127.0.0.1:700", for logs.
    virtual std::string describe() const = 0;
    /// Whether a record has begun and is not whole.
    virtual bool in_record() const = 0;
    virtual std::size_t memory() const { return unread.capacity() + out.bytes() + work_bytes; }

    const std::uint64_t id;
    UniqueFd fd;
    std::string unread;         ///< received, and put off
    bool has_its_turn = false;  ///< it is in the loop's list of those with something unread
    ByteQueue out;
    std::size_t calls_in_work = 0;
    std::size_t work_bytes = 0;
    std::size_t charged = 0;    ///< of the server's memory
    std::uint32_t events = 0;   ///< what epoll watches
    bool peer_is_done = false;  ///< it sends nothing more
    bool of_root = false;       ///< may have one of the connections that are kept for root
    std::string account;        ///< the user ID of a local client, or the address of a remote one
    bool may_idle = false;      ///< without a limit

    const SteadyTime since;
    SteadyTime last_request;
    SteadyTime record_since;  ///< while it is in a record
    SteadyTime progress;      ///< of sending
    std::uint64_t bytes_in = 0;
    std::uint64_t bytes_out = 0;
};

/// Accepts, receives and sends, shares time and memory among the connections, and closes those that break a
/// limit. What the bytes mean is up to the door, which derives from it. Everything but the public functions
/// runs on the loop's thread, which is one of two (loop_seat.h).
class StreamLoop {
public:
    /// `thread_name`: at most 15 characters.
    StreamLoop(const char* thread_name, const StreamLimits& limits, Logger log);
    virtual ~StreamLoop() = default;
    StreamLoop(const StreamLoop&) = delete;
    StreamLoop& operator=(const StreamLoop&) = delete;

    Listening listening() const { return listeners_.listening(); }

protected:
    // --- Start and end, by the door, on its owner's thread ---
    /// Borrows the counters.
    Status open(responses::NetworkServer& counters);
    /// Another descriptor; `on_input` runs when it is readable.
    Status watch_also(int descriptor, std::function<void()> on_input);
    void start_threads(std::unique_ptr<ChangeWorkers> workers);
    /// Closes every connection, and ends the changes in work. False: there was no thread.
    bool end_threads();

    // --- The door's part ---
    /// Takes a socket in, or refuses it. Errors: NoAccess, with a sentence for the log.
    virtual Result<std::unique_ptr<Stream>> admit(std::uint64_t id, UniqueFd socket) = 0;
    virtual void on_admitted(Stream&) {}
    /// Takes bytes from the front of `input` until a record is whole, and serves that one. False: `input` is
    /// used up. Errors: BadMessage for what is no record; the connection is closed.
    virtual Result<bool> serve_next(Stream& stream, std::string_view& input) = 0;
    /// Whether the connection may send more now.
    virtual bool may_go_on(const Stream& stream) const;
    virtual void on_close(Stream&) {}
    /// Every second while there are connections.
    virtual void on_tick() {}
    /// Whether on_tick() is needed even without connections.
    virtual bool needs_ticks() const { return false; }

    // --- For the door ---
    /// Runs it at the end of this turn, where it may wait for a disk.
    void run_change(std::function<void()> change) { changes_.push_back(std::move(change)); }
    Stream* find(std::uint64_t id);
    void drop(Stream& stream, const std::string& why);
    void close(Stream& stream);
    /// After anything has happened to a connection: sends, and decides what to wait for.
    void settle(Stream& stream);
    /// The same at the end of this turn.
    void settle_later(const Stream& stream) { answered_.push_back(stream.id); }
    template <class Visit>
    void for_each(const Visit& visit) {
        for (const auto& [id, stream] : streams_) {
            if (stream->fd.valid()) visit(*stream);
        }
    }

    const Logger log_;
    std::shared_ptr<Mailbox> mailbox_;
    SteadyTime now_{};
    LogLimit refused_log_;

private:
    UniqueFd epoll_;

protected:
    Listeners listeners_;  ///< added after open(); the loop retries them every second

private:
    Status watch(int descriptor, std::uint64_t id, std::uint32_t events);
    void run();
    void turn();
    template <class Work>
    void attend(std::uint64_t id, const Work& work);
    void go_on(std::uint64_t id);
    int wait_milliseconds(SteadyTime now) const;
    void on_event(std::uint64_t id, std::uint32_t events);
    void accept_from(std::size_t listener);
    void take_in(UniqueFd socket);
    bool has_room_for(const Stream& stream) const;
    void receive(Stream& stream);
    void process(Stream& stream, std::string_view input);
    void flush(Stream& stream);
    void charge(Stream& stream);
    void make_room();
    void tick();
    void close_stalled();

    const char* const thread_name_;
    const StreamLimits limits_;
    responses::NetworkServer* counters_ = nullptr;
    std::vector<std::function<void()>> others_;  ///< of watch_also()
    std::unordered_map<std::uint64_t, std::unique_ptr<Stream>> streams_;
    std::vector<std::uint64_t> closed_;  ///< to be erased at the end of the round
    std::vector<std::uint64_t> ready_;   ///< have something to process that epoll does not know of
    std::vector<std::uint64_t> answered_;  ///< to be settled at the end of the round
    std::uint64_t next_id_;
    std::size_t all_bytes_ = 0;
    std::vector<char> scratch_;
    SteadyTime next_tick_{};
    LogLimit dropped_log_;
    LogLimit accept_log_;
    bool stopping_ = false;
    std::vector<std::function<void()>> changes_;
    std::unique_ptr<ChangeWorkers> workers_;
    LoopSeat seat_;
    std::vector<std::thread> threads_;
};

}  // namespace cfsgate::gateway
