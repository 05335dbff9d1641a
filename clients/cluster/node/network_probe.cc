// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/node/network_probe.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <poll.h>
#include <sched.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdio>
#include <cstring>

#include "store/base/unique_fd.h"

namespace cfsgate::clients {
namespace {

using Clock = std::chrono::steady_clock;
using Milliseconds = std::chrono::milliseconds;

constexpr Milliseconds kBetweenPackets{5};
constexpr std::chrono::seconds kToStart{4};
constexpr Milliseconds kForLastAnswers{500};
constexpr std::size_t kSmallBytes = 100;
/// With UDP, IP and knet's own bytes a whole Ethernet frame.
constexpr std::size_t kLargeBytes = 1400;
/// The number of a packet that ends the trial. It is not answered, and one of several will arrive.
constexpr std::uint32_t kEndMark = UINT32_MAX;
constexpr int kEndMarks = 3;
constexpr double kGoodMs = 5;
constexpr double kBadMs = 10;
constexpr double kLossMax = 0.01;

/// An address at kProbePort, and a UDP socket of its family.
struct Place {
    sockaddr_storage address{};
    socklen_t size = 0;
    UniqueFd socket;

    const sockaddr* generic() const {
        return static_cast<const sockaddr*>(static_cast<const void*>(&address));
    }
};

Result<Place> place_at(const std::string& address) {
    Place place;
    auto* const v4 = static_cast<sockaddr_in*>(static_cast<void*>(&place.address));
    auto* const v6 = static_cast<sockaddr_in6*>(static_cast<void*>(&place.address));
    if (::inet_pton(AF_INET, address.c_str(), &v4->sin_addr) == 1) {
        v4->sin_family = AF_INET;
        v4->sin_port = htons(kProbePort);
        place.size = sizeof(sockaddr_in);
    } else if (::inet_pton(AF_INET6, address.c_str(), &v6->sin6_addr) == 1) {
        v6->sin6_family = AF_INET6;
        v6->sin6_port = htons(kProbePort);
        place.size = sizeof(sockaddr_in6);
    } else {
        return fail(Errno::Invalid, address + ": no address");
    }
    const int family = place.address.ss_family;
    place.socket.reset(::socket(family, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
    if (!place.socket.valid()) return fail_posix(errno, "socket");
    return place;
}

void wait_for_packet(const UniqueFd& socket, Clock::time_point until) {
    const auto left = std::chrono::ceil<Milliseconds>(until - Clock::now()).count();
    pollfd entry{.fd = socket.get(), .events = POLLIN, .revents = 0};
    ::poll(&entry, 1, static_cast<int>(std::max<Milliseconds::rep>(left, 0)));
}

/// Gives the thread a real-time priority, as corosync has, so that a wait for a busy CPU does not
/// count as latency. Where that is not permitted, corosync waits for the CPU too.
class RealTimePriority {
public:
    RealTimePriority()
        : is_raised_(::sched_getscheduler(0) == SCHED_OTHER && set_policy(SCHED_RR, 1)) {}
    ~RealTimePriority() {
        if (is_raised_) set_policy(SCHED_OTHER, 0);  // lowering is always permitted
    }
    RealTimePriority(const RealTimePriority&) = delete;
    RealTimePriority& operator=(const RealTimePriority&) = delete;

private:
    static bool set_policy(int policy, int priority) {
        const sched_param parameter{.sched_priority = priority};
        return ::sched_setscheduler(0, policy, &parameter) == 0;
    }

    const bool is_raised_;
};

/// Each packet begins with its number.
class Trial {
public:
    explicit Trial(const UniqueFd& socket) : socket_(socket) {}

    void send() {
        const auto number = static_cast<std::uint32_t>(sent_.size());
        sent_.push_back(Clock::now());
        send_packet(number, number % 2 == 0 ? kSmallBytes : kLargeBytes);
    }
    void send_end() {
        for (int i = 0; i < kEndMarks; ++i) send_packet(kEndMark, kSmallBytes);
    }
    void receive(Clock::time_point until) {
        while (Clock::now() < until) {
            wait_for_packet(socket_, until);
            std::array<char, kLargeBytes> packet{};
            std::uint32_t number = 0;
            const ssize_t size = ::recv(socket_.get(), packet.data(), packet.size(), 0);
            std::memcpy(&number, packet.data(), sizeof(number));
            if (size < static_cast<ssize_t>(kSmallBytes) || number >= sent_.size()) continue;
            if (number < first_) continue;
            const auto time = Clock::now() - sent_[number];
            times_.push_back(std::chrono::duration<double, std::milli>(time).count());
            large_pass_ = large_pass_ || size == static_cast<ssize_t>(kLargeBytes);
        }
    }
    bool has_answer() const { return !times_.empty(); }
    bool has_all() const { return times_.size() >= sent_.size() - first_; }
    /// Those before it do not count: nobody could answer them yet.
    void begin() {
        first_ = sent_.size();
        times_.clear();
    }
    NetworkTrial result() {
        NetworkTrial result;
        result.sent = static_cast<unsigned>(sent_.size() - first_);
        result.answered = std::min(static_cast<unsigned>(times_.size()), result.sent);
        result.large_pass = large_pass_;
        std::sort(times_.begin(), times_.end());
        if (times_.empty()) return result;
        result.median_ms = times_[times_.size() / 2];
        result.worst_ms = times_[times_.size() * 99 / 100];
        return result;
    }

private:
    void send_packet(std::uint32_t number, std::size_t size) {
        std::array<char, kLargeBytes> packet{};
        std::memcpy(packet.data(), &number, sizeof(number));
        // A packet that cannot leave is one that is lost.
        [[maybe_unused]] const ssize_t done =
            ::send(socket_.get(), packet.data(), size, MSG_NOSIGNAL);
    }

    const UniqueFd& socket_;
    std::vector<Clock::time_point> sent_;
    std::size_t first_ = 0;  ///< of sent_, that counts
    std::vector<double> times_;
    bool large_pass_ = false;
};

std::string milliseconds_text(double time) {
    std::array<char, 32> text{};
    std::snprintf(text.data(), text.size(), "%.1f ms", time);
    return text.data();
}

}  // namespace

Result<NetworkTrial> try_network(const std::string& address, Milliseconds time,
                                 const IsPending& is_pending) {
    const Place place = CFSGATE_TRY(place_at(address));
    Trial trial(place.socket);
    // Without a way there nothing can be answered.
    if (::connect(place.socket.get(), place.generic(), place.size) != 0) return trial.result();
    const RealTimePriority priority;
    const auto give_up = Clock::now() + kToStart;
    while (!trial.has_answer() && (Clock::now() < give_up || (is_pending && is_pending()))) {
        trial.send();
        trial.receive(Clock::now() + 10 * kBetweenPackets);
    }
    if (!trial.has_answer()) return trial.result();
    trial.begin();
    const auto end = Clock::now() + time;
    while (Clock::now() < end) {
        trial.send();
        trial.receive(Clock::now() + kBetweenPackets);
    }
    const auto last = Clock::now() + kForLastAnswers;
    while (!trial.has_all() && Clock::now() < last) trial.receive(Clock::now() + kBetweenPackets);
    trial.send_end();
    return trial.result();
}

Status answer_trials(const std::string& address, Milliseconds time, Trials trials,
                     const IsPending& is_pending) {
    const Place place = CFSGATE_TRY(place_at(address));
    if (::bind(place.socket.get(), place.generic(), place.size) != 0) {
        return fail_posix(errno, address + ", UDP port " + std::to_string(kProbePort));
    }
    const RealTimePriority priority;
    const auto end = Clock::now() + time;
    while (Clock::now() < end || (is_pending && is_pending())) {
        wait_for_packet(place.socket, std::max(end, Clock::now() + 10 * kBetweenPackets));
        std::array<char, kLargeBytes> packet{};
        sockaddr_storage from{};
        socklen_t from_size = sizeof(from);
        auto* const sender = static_cast<sockaddr*>(static_cast<void*>(&from));
        const ssize_t size =
            ::recvfrom(place.socket.get(), packet.data(), packet.size(), 0, sender, &from_size);
        if (size <= 0) continue;
        std::uint32_t number = 0;
        std::memcpy(&number, packet.data(), sizeof(number));
        if (number == kEndMark && trials == Trials::One) return {};
        if (number == kEndMark) continue;
        [[maybe_unused]] const ssize_t sent =
            ::sendto(place.socket.get(), packet.data(), static_cast<std::size_t>(size), 0, sender,
                     from_size);
    }
    return {};
}

std::vector<Problem> problems_of_network(const NetworkTrial& trial, const std::string& way) {
    if (trial.answered == 0) {
        return {{"network", "no response to UDP probes " + way,
                 "check this link's addresses and cables, and allow UDP ports 5405 to 5412 between "
                 "all nodes. "
                 "With the Proxmox VE firewall, add the rule 'IN ACCEPT -p udp -dport 5405:5412'"}};
    }
    std::vector<Problem> problems;
    if (!trial.large_pass) {
        problems.push_back({"mtu", "large packets are dropped " + way,
                            "set the same MTU on all interfaces and switches of this network"});
    }
    if (trial.loss() > kLossMax) {
        problems.push_back(
            {"loss", std::to_string(static_cast<int>(100 * trial.loss())) + "% packet loss " + way,
             "use a network for corosync that carries no storage or migration traffic"});
    }
    if (trial.median_ms > kBadMs) {
        problems.push_back({"latency",
                            "round-trip time of " + milliseconds_text(trial.median_ms) + " " + way +
                                "; corosync needs less than " + milliseconds_text(kGoodMs),
                            "use a faster network, or create one cluster per site"});
    }
    return problems;
}

}  // namespace cfsgate::clients
