// SPDX-License-Identifier: Apache-2.0
// A machine of node 2, and short words for what it is told and what it answers.
#pragma once

#include <cstdint>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include <gtest/gtest.h>

#include "replication/core/group_machine.h"
#include "replication/core/state_sync.h"
#include "store/base/bytes.h"
#include "store/model/digest.h"
#include "store/model/index.h"
#include "tests/unit/replication/core/members.h"

namespace cfsgate::replication {

inline constexpr std::uint32_t kNow = 1700000200;
inline constexpr std::uint16_t kCreate = 5;

template <class Kind>
std::vector<Kind> all_of(const Effects& effects) {
    std::vector<Kind> found;
    for (const Effect& effect : effects) {
        if (const auto* one = std::get_if<Kind>(&effect)) found.push_back(*one);
    }
    return found;
}

/// The one effect of this kind.
template <class Kind>
Kind only(const Effects& effects) {
    auto found = all_of<Kind>(effects);
    if (found.size() != 1) throw std::runtime_error("not one effect of this kind");
    return std::move(found.front());
}

inline bool leaves(const Effects& effects) { return !all_of<Leave>(effects).empty(); }

inline std::string path_of(const Apply& apply) {
    return std::get<CreateFile>(std::get<Operation>(apply.operation)).path;
}

inline std::vector<std::string> applied_paths(const Effects& effects) {
    std::vector<std::string> paths;
    for (const Apply& apply : all_of<Apply>(effects)) paths.push_back(path_of(apply));
    return paths;
}

using Paths = std::vector<std::string>;

inline std::vector<MessageType> sent_types(const Effects& effects) {
    std::vector<MessageType> types;
    for (const Multicast& sent : all_of<Multicast>(effects)) {
        types.push_back(static_cast<MessageType>(sent.bytes.at(0)));
    }
    return types;
}

using Types = std::vector<MessageType>;

inline std::string index_of(std::uint64_t version, std::string_view word = "content") {
    Index index;
    index.head = {Version(version), NodeId(1), kNow};
    index.entries = {{InodeNumber(0), Sha256::of(word)},
                     {InodeNumber(2), Sha256::of(std::to_string(version))}};
    index.last_inode = InodeNumber(2);
    return encode_index(index);
}

inline Entry sample_entry(std::uint64_t number) {
    Entry entry;
    entry.inode.number = InodeNumber(number);
    entry.inode.name = "f" + std::to_string(number);
    return entry;
}

inline std::string number_body(std::uint64_t number) {
    ByteWriter out;
    out.put(number);
    return out.take();
}

inline std::string verify_body(std::uint64_t number, const Digest& digest) {
    return number_body(number) +
           std::string(reinterpret_cast<const char*>(digest.data()), digest.size());
}

inline NormalMessage create(std::uint64_t count, const std::string& path) {
    return {kCreate, kNow - 5, count, encode_operation(Operation(CreateFile{path})).body};
}

/// A quorate machine of node 2 in the configuration group, not yet in a view.
class GroupMachineTest : public testing::Test {
protected:
    explicit GroupMachineTest(GroupKind kind = GroupKind::Configuration,
                              Conduct conduct = Conduct::Ranked)
        : machine(kind, member(2), conduct), protocol(kind == GroupKind::Configuration ? 1 : 0) {
        machine.step(QuorumChanged{true}, kNow);
    }

    Effects view(const std::vector<std::uint32_t>& nodes, bool joined = true) {
        ViewChanged event{{}, joined};
        for (const std::uint32_t node : nodes) event.members.push_back(member(node));
        return machine.step(event, kNow);
    }
    Effects deliver(std::uint32_t from, const std::string& bytes) {
        return machine.step(Delivered{member(from), bytes}, kNow);
    }
    Effects deliver(std::uint32_t from, const NormalMessage& message) {
        return deliver(from, encode_message(message, protocol));
    }
    Effects deliver(std::uint32_t from, MessageType type, const std::string& body = {}) {
        return deliver(from, sync_message(static_cast<std::uint16_t>(type), body));
    }
    std::string sync_message(std::uint16_t type, const std::string& body = {}) const {
        return encode_message(SyncMessage{type, kNow - 1, epoch, body}, protocol);
    }
    /// Of a member that understands packed messages.
    Effects deliver_able_state(std::uint32_t from, const std::string& index) {
        const SyncMessage state{static_cast<std::uint16_t>(MessageType::State), kNow - 1, epoch,
                                index, kUnpacks};
        return deliver(from, encode_message(state, protocol));
    }
    Effects submit(const std::string& path) {
        return machine.step(Submit{Operation(CreateFile{path})}, kNow);
    }

    /// Waiting for the states of these nodes under `epoch`.
    void collect(const std::vector<std::uint32_t>& nodes, bool joined = true) {
        view(nodes, joined);
        ++epoch.counter;
        deliver(nodes.front(), MessageType::SyncStart);
    }
    /// Nodes 1 and 2; ours is the older tree, so the updates of node 1 are awaited.
    void await_updates() {
        collect({1, 2});
        deliver(1, MessageType::State, index_of(9));
        deliver(2, MessageType::State, index_of(8));
        ASSERT_TRUE(in<AwaitingUpdates>());
    }
    /// Nodes 1 and 2 with equal trees, of which node 1 says so.
    void synced() {
        collect({1, 2});
        deliver(1, MessageType::State, index_of(9));
        deliver(2, MessageType::State, index_of(9));
        deliver(1, MessageType::UpdateComplete);
        ASSERT_TRUE(machine.is_synced());
    }
    /// The round in which node 3 is behind nodes 1 and 2, up to its conclusion.
    Effects conclude_with_node_3_behind() {
        deliver(1, MessageType::State, index_of(9));
        deliver(2, MessageType::State, index_of(9));
        return deliver(3, MessageType::State, index_of(8));
    }

    /// The round that this node has with itself.
    Effects conclude_alone() {
        ++epoch.counter;
        deliver(2, MessageType::SyncStart);
        return deliver(2, MessageType::State, index_of(9));
    }

    /// The only member, and synced.
    void be_alone() {
        view({2});
        conclude_alone();
        ASSERT_TRUE(machine.is_synced());
    }

    template <class ModeType>
    bool in() const {
        return std::holds_alternative<ModeType>(machine.mode());
    }
    Left::Why why_left() const { return std::get<Left>(machine.mode()).why; }

    GroupMachine machine;
    std::uint32_t protocol;
    SyncRound epoch{.counter = 7, .time = kNow - 1, .maker = member(1)};
};

/// A member that runs 56b277a.
class CarefulConductTest : public GroupMachineTest {
protected:
    CarefulConductTest() : GroupMachineTest(GroupKind::Configuration, Conduct::Careful) {}
};

class OriginalConductTest : public GroupMachineTest {
protected:
    OriginalConductTest() : GroupMachineTest(GroupKind::Configuration, Conduct::AsTheOriginal) {}
};

}  // namespace cfsgate::replication
