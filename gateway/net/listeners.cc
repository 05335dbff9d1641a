// SPDX-License-Identifier: Apache-2.0
#include "gateway/net/listeners.h"

#include <sys/epoll.h>

#include <algorithm>

#include "gateway/net/listening_socket.h"

namespace cfsgate::gateway {

void Listeners::add(std::string place, Open open, Open stand_in) {
    listeners_.push_back({std::move(place), std::move(open), std::move(stand_in)});
    reopen(listeners_.size() - 1);
}

void Listeners::add(const SocketAddress& address) {
    const auto opener = [](const SocketAddress& at) -> Open {
        return [at]() -> Result<UniqueFd> {
            auto socket = listen_at(at);
            if (socket) return socket;
            return fail(socket.error().code, at.to_string() + ": " + socket.error().detail);
        };
    };
    const SocketAddress loopback{IpAddress::loopback(address.ip.is_v4()), address.port};
    add(address.to_string(), opener(address),
        address.ip.is_wildcard() ? opener(loopback) : nullptr);
}

Status Listeners::check() const {
    const auto is_open = [](const Listener& listener) { return listener.fd.valid(); };
    const bool has_open_one = std::ranges::any_of(listeners_, is_open);
    for (const Listener& listener : listeners_) {
        if (!listener.error) continue;
        if (!has_open_one) return tl::unexpected(*listener.error);
        log_->error("cannot listen on {}; retrying in the background", listener.error->detail);
    }
    return {};
}

void Listeners::pause(std::size_t index) {
    Listener& listener = listeners_[index];
    if (std::exchange(listener.is_watched, false))
        ::epoll_ctl(epoll_.get(), EPOLL_CTL_DEL, listener.fd.get(), nullptr);
}

bool Listeners::needs_retry() const {
    return std::ranges::any_of(listeners_, [](const Listener& listener) {
        return !listener.is_watched || listener.error;
    });
}

void Listeners::retry() {
    for (std::size_t i = 0; i < listeners_.size(); ++i) {
        const Listener& listener = listeners_[i];
        if (listener.error) {
            reopen(i);
            if (!listener.error) log_->info("now listening on {}", listener.place);
        } else if (!listener.is_watched) {
            watch(i);
        }
    }
}

Listening Listeners::listening() const {
    const MutexLock lock(mutex_);
    return listening_;
}

void Listeners::reopen(std::size_t index) {
    Listener& listener = listeners_[index];
    // The stand-in would be in the way. Its connections stay.
    pause(index);
    listener.fd = UniqueFd();
    auto socket = listener.open();
    listener.error = socket ? std::nullopt : std::optional(socket.error());
    if (!socket && listener.stand_in) socket = listener.stand_in();
    if (socket) {
        listener.fd = std::move(*socket);
        watch(index);
    }
    if (!listener.error && observer_) {
        if (const auto address = local_address(listener.fd.get())) observer_(*address);
    }
    Listening current;
    for (const Listener& one : listeners_) {
        if (one.error) current.errors.push_back(one.error->detail);
        if (const auto address = local_address(one.fd.get())) current.addresses.push_back(*address);
    }
    const MutexLock lock(mutex_);
    listening_ = std::move(current);
}

/// If it fails, the next retry() tries again.
void Listeners::watch(std::size_t index) {
    Listener& listener = listeners_[index];
    epoll_event event{};
    event.events = EPOLLIN;
    event.data.u64 = first_id_ + index;
    listener.is_watched = ::epoll_ctl(epoll_.get(), EPOLL_CTL_ADD, listener.fd.get(), &event) == 0;
}

}  // namespace cfsgate::gateway
