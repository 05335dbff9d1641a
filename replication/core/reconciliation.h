// SPDX-License-Identifier: Apache-2.0
// Members learn each other's states by sending only what differs. WIRE.md, "Reconciliation".
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "replication/core/view.h"
#include "store/base/result.h"

namespace cfsgate::replication {

/// A state, as byte strings whose order has no meaning. Each has less than 1 MiB.
using Items = std::vector<std::string>;

struct SharedState {
    std::set<Member> members;  ///< all that have these items
    Items items;
};

/// One member's part in one round. All members receive the same messages in the same order, so they
/// complete, or fail, with the same message.
///
/// Threads: one at a time.
class Reconciliation {
public:
    Reconciliation(Member self, const View& view);

    /// Returns this member's summary, which is to be sent. Call it once.
    std::string offer(Items own);
    /// Returns the messages to send next. After an error, the object must not be used again.
    /// Errors: BadMessage, on every member; Invalid, only on this one, for a summary in its name
    /// that offer() did not return.
    Result<std::vector<std::string>> receive(const Member& from, std::string_view message);

    /// The members whose next message is missing. Empty when the states are known.
    const std::set<Member>& awaited() const { return awaited_; }
    bool has_summary_of(const Member& member) const { return summaries_.contains(member); }
    /// Each distinct state, ordered by lowest member. Call it once, when nobody is awaited.
    std::vector<SharedState> take_states() { return std::move(states_); }

private:
    struct Item {
        std::uint64_t hash = 0;
        std::string bytes;

        friend auto operator<=>(const Item&, const Item&) = default;
    };
    using Set = std::vector<Item>;  ///< sorted
    /// Members with equal summaries. The lowest one sends for all of them.
    struct Party {
        std::string summary;
        std::set<Member> members;
        std::vector<std::uint64_t> checksums;  ///< of the present step
        Set items;                             ///< those in the open ranges
    };

    static std::string summary_of(const Set& set);
    bool is_open(const Item& item) const;
    bool sends_items() const { return step_ > depth_; }

    Status take_summary(const Member& from, std::string_view body);
    Status take_checksums(Party& party, std::string_view body) const;
    /// Returns whether that was the party's last message.
    Result<bool> take_items(Party& party, std::string_view body) const;

    void form_parties();
    void narrow_ranges();
    Status rebuild_states();
    std::vector<std::string> begin_next_step();
    std::string own_checksums() const;
    std::vector<std::string> own_items() const;

    Member self_;
    Set own_;
    std::optional<std::string> own_summary_;
    std::set<Member> awaited_;
    std::map<Member, std::string> summaries_;
    std::map<Member, Party> parties_;  ///< by sender
    /// 0: summaries. 1 to depth_: checksums. Then items.
    unsigned step_ = 0;
    unsigned depth_ = 0;
    /// The ranges that may differ, ascending. A range is a prefix of the items' hashes.
    std::vector<std::uint64_t> open_{0};
    unsigned prefix_bits_ = 0;
    std::vector<SharedState> states_;
};

}  // namespace cfsgate::replication
