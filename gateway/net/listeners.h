// SPDX-License-Identifier: Apache-2.0
// The listening sockets of one server. A place that cannot be bound does not affect the others, and is
// retried until it can.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "gateway/net/socket_address.h"
#include "store/base/log.h"
#include "store/base/mutex.h"
#include "store/base/result.h"
#include "store/base/unique_fd.h"

namespace cfsgate::gateway {

struct Listening {
    std::vector<SocketAddress> addresses;  ///< port 0 is replaced by the real one
    std::vector<std::string> errors;  ///< "PLACE: REASON" for each place that is not served yet
};

/// Threads: the event loop's, or its owner's before it runs; listening() on any.
class Listeners {
public:
    using Open = std::function<Result<UniqueFd>()>;
    using OnListening = std::function<void(const SocketAddress&)>;

    /// Borrows `epoll`, in which the listeners get consecutive IDs from `first_id`.
    Listeners(const UniqueFd& epoll, std::uint64_t first_id, Logger log)
        : epoll_(epoll), first_id_(first_id), log_(std::move(log)) {}

    /// Called whenever a TCP listener has opened, during add() or retry().
    void observe(OnListening observer) { observer_ = std::move(observer); }
    /// While `open` fails, `stand_in` is used. Its errors name the place.
    void add(std::string place, Open open, Open stand_in = {});
    /// The loopback address stands in for a wildcard, so that this host's mounts do not wait.
    void add(const SocketAddress& address);
    /// Fails unless at least one listener is open.
    Status check() const;

    int descriptor(std::size_t index) const { return listeners_[index].fd.get(); }
    const std::string& place(std::size_t index) const { return listeners_[index].place; }
    /// Accepts no connections there until the next retry().
    void pause(std::size_t index);
    bool needs_retry() const;
    void retry();

    Listening listening() const CFSGATE_EXCLUDES(mutex_);

private:
    struct Listener {
        std::string place;
        Open open;
        Open stand_in;
        UniqueFd fd{};
        std::optional<Error> error{};  ///< of the last `open`
        bool is_watched = false;
    };

    void reopen(std::size_t index) CFSGATE_EXCLUDES(mutex_);
    void watch(std::size_t index);

    const UniqueFd& epoll_;
    const std::uint64_t first_id_;
    const Logger log_;
    OnListening observer_;
    std::vector<Listener> listeners_;
    mutable Mutex mutex_;
    Listening listening_ CFSGATE_GUARDED_BY(mutex_);
};

}  // namespace cfsgate::gateway
