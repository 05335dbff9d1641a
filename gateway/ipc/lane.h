// SPDX-License-Identifier: Apache-2.0
// The rings through which a client and the daemon exchange messages, as the libqb client library
// expects them, made once and used by one connection after the other: to make them costs fifty times
// what a request does.
//
// The client can write everything in them at any time. So positions and sizes are the daemon's own and
// are only told to the client, a length is read once and checked, and a message is copied before
// anybody looks at it.
#pragma once

#include <cstdint>
#include <list>
#include <memory>
#include <string>
#include <string_view>

#include "gateway/ipc/shared_file.h"
#include "store/base/mutex.h"

namespace cfsgate::gateway::ipc {

/// Into a message of fixed size; a longer path is cut.
template <std::size_t Size>
void copy_path(const std::string& path, char (&field)[Size]) {
    field[path.copy(field, Size - 1)] = '\0';
}

/// One direction of a connection. Threads: one at a time.
class Ring {
public:
    enum class Kind { Request, Response };

    /// The client finds the ring by its base path.
    static Result<std::unique_ptr<Ring>> make(const std::string& base, Kind kind, Owner owner);

    /// Takes the oldest message out; false if there is none, or none that is valid.
    bool take(std::string& message);
    /// False if there is no room, because the client does not read.
    bool put(std::string_view header, std::string_view payload);

    /// Whether the last client has let go of it.
    bool is_free() const { return header_->is_free() && data_->is_free(); }
    /// Makes a free ring as new; false if the last client has left more in it than is known.
    bool recycle();

private:
    struct Header;
    Ring(std::unique_ptr<SharedFile> header, std::unique_ptr<SharedFile> data)
        : header_(std::move(header)), data_(std::move(data)) {}
    Header& header() const;
    std::uint32_t* words() const;
    void advance(std::size_t message_bytes);

    std::unique_ptr<SharedFile> header_;
    std::unique_ptr<SharedFile> data_;
    std::uint32_t position_ = 0;  ///< of the next message, in words
    std::uint32_t used_ = 0;      ///< words that hold something of this connection
};

/// The memory of one connection. The event ring, which nobody uses, is the response ring once more.
struct Lane {
    std::string request_base;
    std::string response_base;
    Owner owner;
    std::unique_ptr<Ring> request;
    std::unique_ptr<Ring> response;

    bool is_free() const { return request->is_free() && response->is_free(); }
    bool recycle() { return request->recycle() && response->recycle(); }
};

/// Hands out lanes. One that was used goes only to clients with the same user and group, and only
/// after the kernel says that its last client has let go of it. Threads: any.
class LanePool {
public:
    /// Works in a new directory below `parent`, which has to be on tmpfs, and removes what a killed
    /// daemon with the same service has left there. Errors: what the system says.
    static Result<std::unique_ptr<LanePool>> make(const std::string& parent,
                                                  const std::string& service);
    ~LanePool();
    LanePool(const LanePool&) = delete;
    LanePool& operator=(const LanePool&) = delete;

    /// Errors: NoSpace and what the system says, if a new one is needed and cannot be made.
    Result<std::unique_ptr<Lane>> take(Owner owner) CFSGATE_EXCLUDES(mutex_);
    void give_back(std::unique_ptr<Lane> lane) CFSGATE_EXCLUDES(mutex_);

private:
    explicit LanePool(std::string prefix) : prefix_(std::move(prefix)) {}
    Result<std::string> ensure_directory() CFSGATE_EXCLUDES(mutex_);
    Result<std::unique_ptr<Lane>> make_lane(Owner owner, std::uint64_t number);

    const std::string prefix_;
    Mutex mutex_;
    std::string directory_ CFSGATE_GUARDED_BY(mutex_);
    /// Longest idle first.
    std::list<std::unique_ptr<Lane>> idle_ CFSGATE_GUARDED_BY(mutex_);
    std::uint64_t made_ CFSGATE_GUARDED_BY(mutex_) = 0;
};

}  // namespace cfsgate::gateway::ipc
