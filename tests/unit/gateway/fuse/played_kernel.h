// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <linux/fuse.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#include <array>
#include <cstdint>
#include <cstring>
#include <optional>
#include <string>

#include <gtest/gtest.h>

namespace cfsgate::gateway::fuse {

/// The kernel's side of a mount.
class PlayedKernel {
public:
    PlayedKernel() {
        EXPECT_EQ(::socketpair(AF_UNIX, SOCK_SEQPACKET, 0, ends_.data()), 0);
        // Nobody waits for ever for an answer that does not come.
        const timeval limit{.tv_sec = 60, .tv_usec = 0};
        ::setsockopt(ends_[0], SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit);
    }
    ~PlayedKernel() { ::close(ends_[0]); }
    PlayedKernel(const PlayedKernel&) = delete;
    PlayedKernel& operator=(const PlayedKernel&) = delete;

    int device() const { return ends_[1]; }
    void set_caller(pid_t thread) { caller_ = static_cast<std::uint32_t>(thread); }

    /// `rest`: what follows the structure, as a name with its 0 or data.
    /// Returns its number.
    template <class Body>
    std::uint64_t ask(std::uint32_t operation, std::uint64_t node, const Body& body,
                      const std::string& rest = {}) {
        fuse_in_header header{};
        header.len = static_cast<std::uint32_t>(sizeof header + sizeof body + rest.size());
        header.opcode = operation;
        header.unique = ++last_;
        header.nodeid = node;
        // By default, two each of the same caller.
        header.pid = caller_.value_or(static_cast<std::uint32_t>(last_ / 2 + 1));
        const std::string message = bytes_of(header) + bytes_of(body) + rest;
        EXPECT_EQ(::send(ends_[0], message.data(), message.size(), 0), message.size());
        return last_;
    }
    void greet() {
        fuse_init_in hello{};
        hello.major = FUSE_KERNEL_VERSION;
        hello.minor = FUSE_KERNEL_MINOR_VERSION;
        ask(FUSE_INIT, 0, hello);
        EXPECT_EQ(answered(), last_);
    }

    struct Answer {
        fuse_out_header header{};  ///< its number is 0: none came in a long time
        std::string body;
    };
    Answer answer() {
        std::array<char, 65536> message{};
        const ssize_t size = ::recv(ends_[0], message.data(), message.size(), 0);
        Answer answer;
        if (size < static_cast<ssize_t>(sizeof answer.header)) return answer;
        std::memcpy(&answer.header, message.data(), sizeof answer.header);
        answer.body.assign(message.data() + sizeof answer.header,
                           static_cast<std::size_t>(size) - sizeof answer.header);
        return answer;
    }
    /// The number of the request that is answered next.
    std::uint64_t answered() { return answer().header.unique; }

private:
    template <class T>
    static std::string bytes_of(const T& value) {
        std::string bytes(sizeof value, '\0');
        std::memcpy(bytes.data(), &value, sizeof value);
        return bytes;
    }

    std::array<int, 2> ends_{};
    std::uint64_t last_ = 0;
    std::optional<std::uint32_t> caller_;
};

}  // namespace cfsgate::gateway::fuse
