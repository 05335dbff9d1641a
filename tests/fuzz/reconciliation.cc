// SPDX-License-Identifier: Apache-2.0
// A reconciliation of two members, whose second one sends the input's lines in place of some of its
// messages. The first line says which ones, a character for each. The lines are also its state.
#include "replication/core/reconciliation.h"

#include <cstdint>
#include <deque>
#include <sstream>
#include <string>
#include <utility>

#include "replication/core/state_sync.h"
#include "replication/values/state_items.h"
#include "tests/fuzz/expect.h"

namespace {

using cfsgate::NodeId;
using cfsgate::fuzz::expect;
using cfsgate::replication::Items;
using cfsgate::replication::Member;
using cfsgate::replication::Reconciliation;

void read_as_states(const Items& items) {
    if (const auto values = cfsgate::replication::from_items(items)) {
        expect(cfsgate::replication::from_items(to_items(*values)).has_value(),
               "values round-trip");
    }
    const std::string index = cfsgate::replication::index_of_items(items);
    if (!cfsgate::decode_index(index)) return;
    expect(
        cfsgate::replication::index_of_items(cfsgate::replication::items_of_index(index)) == index,
        "an index round-trips");
}

void reconcile_with(const Items& lines) {
    const Member own{NodeId(1), 1};
    const Member other{NodeId(2), 2};
    const cfsgate::replication::View view({own, other});
    Reconciliation first(own, view);
    Reconciliation second(other, view);
    std::deque<std::pair<Member, std::string>> order{{own, first.offer({"a", "b", "c", "d", "e"})},
                                                     {other, second.offer(lines)}};
    for (std::size_t turn = 0; !order.empty(); order.pop_front()) {
        auto [from, message] = order.front();
        if (from == other) ++turn;
        if (from == other && turn < lines.size() && turn <= lines[0].size() &&
            lines[0][turn - 1] == '!') {
            message = lines[turn];
        }
        const auto replies = first.receive(from, message);
        const auto answers = second.receive(from, message);
        if (!answers && answers.error().code == cfsgate::Errno::Invalid) return;
        expect(replies.has_value() == answers.has_value(), "both fail with the same message");
        if (!replies) return;
        expect(first.awaited() == second.awaited(), "both await the same members");
        for (const std::string& reply : *replies) order.emplace_back(own, reply);
        for (const std::string& answer : *answers) order.emplace_back(other, answer);
    }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    std::istringstream input(std::string(data, data + size));
    Items lines;
    for (std::string line; std::getline(input, line);) lines.push_back(line);
    read_as_states(lines);
    reconcile_with(lines);
    return 0;
}
