// SPDX-License-Identifier: Apache-2.0
// The part of GroupMachine that begins epochs and counts flushes. WIRE.md, "Aside messages".
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "replication/core/epoch_types.h"
#include "replication/core/state_sync.h"
#include "store/model/operation.h"

namespace cfsgate::replication {

/// No state sync has this round, so pmxcfs and older versions of cfsgate ignore a message with it.
inline constexpr SyncRound kAsideRound{UINT32_MAX, 0, {}};

enum class AsideKind : std::uint8_t {
    None,
    LegacyClaim,
    Report,
    Seal,
    Renew,
    LegacyMerge,
    Reconcile,
    Claim = 8,  ///< 7 is that of 129cd1c5, whose rules differ
};

struct Aside {
    AsideKind kind = AsideKind::None;
    std::uint64_t id = 0;  ///< of the epoch; for claims and Reconcile, round_id()
    std::string_view payload;
};
std::string encode_aside(const Aside& aside);
/// Borrows `body`. A truncated message has the kind None.
Aside decode_aside(std::string_view body);

std::uint64_t round_id(const SyncRound& round);

/// `states`: of all members of the round, including those that `decision` leaves out.
EpochStart plan_epoch(const SyncRound& round, const std::map<Member, std::string>& states,
                      const Claims& claims, const LegacyClaims& legacy,
                      const SyncDecision& decision);

/// Threads: one at a time.
class EpochProtocol {
public:
    /// What the machine has to do, in this order.
    struct Output {
        std::vector<std::string> asides;
        std::vector<EpochEffect> effects;
        std::string leave;  ///< the reason, if it has to
    };

    explicit EpochProtocol(Member self) : self_(self) {}

    /// Adds what the applier does not know.
    Claim complete(Claim claim) const;
    Output note_quorum(bool is_quorate);
    /// This node's state is foreign, and must stay as it is.
    static Output stay_out(StaysOut why);

    /// The round has concluded. Reports count from here on.
    void conclude(EpochStart start);
    /// The applier has been given the epoch's start, and all changes delivered since.
    Output activate();
    /// The view has changed.
    void end();
    const std::optional<EpochStart>& current() const { return current_; }

    Output on_event(const EpochEvent& event);
    /// Any kind but the claims and Reconcile. Malformed messages are ignored.
    Output on_aside(const Member& from, const Aside& aside);
    /// For the first member, when all are synced.
    Output renew_if_outdated();
    /// Whether corosync has gone back to an older configuration in this epoch, as after a discarded
    /// fork. The epoch may have the discarded voters.
    bool has_reverted() const { return has_reverted_; }

private:
    struct Progress {
        Version flushed;
        Version confirmed;
        Version announced;  ///< `flushed`, without what only that member itself has counted
    };

    void on_report(const Member& from, std::string_view payload, bool is_sent, Output& output);
    void on_seal(const Member& from, std::string_view payload, Output& output);
    void on_renew(std::string_view payload, Output& output);
    bool have_others_flushed(const Member& writer, Version version) const;
    void seal_if_due(Output& output);
    Version majority_version(Version Progress::* field) const;
    std::string aside(AsideKind kind, ByteWriter& payload) const;

    const Member self_;
    Electorate electorate_;
    bool has_reverted_ = false;
    bool is_quorate_ = false;

    std::optional<EpochStart> current_;
    bool is_active_ = false;
    bool is_renewing_ = false;
    bool awaits_echo_ = false;  ///< which shows that the quorum gained is that of this epoch's ring
    std::map<Member, Progress> progress_;
    Version to_seal_;
    std::optional<Version> sealed_;
};

}  // namespace cfsgate::replication
