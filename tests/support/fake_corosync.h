// SPDX-License-Identifier: Apache-2.0
// corosync as one daemon sees it, without corosync: linked into a test, it stands in for libcpg,
// libquorum, libvotequorum and libcmap. The test says what happens, and when.
#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace cfsgate::test {

/// One process in a group: node id, process id.
using FakeMember = std::pair<std::uint32_t, std::uint32_t>;

/// What the daemon has asked of a group.
struct FakeRequest {
    enum class Kind : std::uint8_t { Join, Leave, Message };
    Kind kind = Kind::Message;
    std::string group;  ///< without the NUL
    std::string bytes;
};

/// Threads: any. There is one at a time, since C has no place for a second.
class FakeCorosync {
public:
    explicit FakeCorosync(std::uint32_t node);
    ~FakeCorosync();
    FakeCorosync(const FakeCorosync&) = delete;
    FakeCorosync& operator=(const FakeCorosync&) = delete;

    /// The daemon's process.
    FakeMember self() const;

    // --- What happens ---

    void tell_quorum(bool quorate, std::vector<std::uint32_t> ring);
    void tell_view(const std::string& group, std::vector<FakeMember> members, bool joined);
    void deliver(const std::string& group, const FakeMember& from, std::string bytes);
    /// A key that is listed and has no value when it is asked for: gone, or the library asks to try again.
    enum class Unreadable : std::uint8_t { Gone, Busy };
    /// Keys as in corosync's map; values of type string, u32 or u64.
    using Value = std::variant<std::string, std::uint32_t, std::uint64_t, Unreadable>;
    /// `notify`: the daemon is told that something has changed.
    void set_keys(std::map<std::string, Value> keys, bool notify = true);
    /// Joining is put off: the library asks to try again.
    void refuse_to_join(bool refuse);
    /// So is each message.
    void refuse_messages(bool refuse);
    /// Reports, on the caller's thread, each function of libcmap, libquorum and libvotequorum that
    /// creates or destroys a handle. Set it before another thread calls one.
    void on_handle_change(std::function<void(const std::string& function)> report);

    /// The next thing that the daemon has asked for; nothing if there is none.
    std::optional<FakeRequest> take_request();

    struct State;
    State& state() { return *state_; }

private:
    std::unique_ptr<State> state_;
};

}  // namespace cfsgate::test
