// SPDX-License-Identifier: Apache-2.0
// The state machine of one group: events in, effects out. No I/O, no clock, no thread, no store.
//
// The driver keeps this contract. Events come in the order in which the group delivers them.
// Effects are carried out in order: messages go to the group in that order, and what is for the
// applier is applied in that order, each after all before it. What the applier answers comes back
// as an event; it may come late, and is then ignored. WIRE.md says the protocol.
//
// A round of state sync needs the state of every member, and a member may never send one: its daemon
// hangs, or it is a ghost that corosync has made of a node which is not even in the ring. Time and
// ring tell a machine that something is wrong, but no two machines see them change at the same
// place, and members that end a round at different places get different trees. So they only let a
// machine send a message, GoOn. Where that is delivered all members have received the same states,
// and all of them end the round with these.
//
// Changes go on coming during a round, and a member cannot apply them yet: another tree may take the place
// of its own. So they wait. Afterwards all members must apply them in one order, though some have applied
// them long before the others. That takes two queues:
//
//   by_count_    what came before all states were in. Nobody could apply it. If somebody has joined, every
//                member sends its own part of this queue again, since the new one has not seen it. Such
//                messages can come behind newer ones of the same sender. The count, which grows with each
//                message of a sender, puts them in front again; equal counts stay in the order of arrival.
//   by_arrival_  what came while this member awaits updates. The members that are synced have applied it
//                as it came, so it follows the takeover in the same order.
//
// When the states are in, the synced members apply what synced senders have in by_count_. A member that
// awaits updates puts these messages into by_arrival_, which is still empty: they come first there too. What
// the other senders have in by_count_ waits on all members for the end of the updates. There everybody has the
// same tree, and applies the rest of the queue at the same place of the order.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include "replication/core/epoch_protocol.h"
#include "replication/core/message.h"
#include "replication/core/operation_codec.h"
#include "replication/core/patience.h"
#include "replication/core/reconciliation.h"
#include "replication/core/state_sync.h"
#include "replication/core/update_flow.h"
#include "replication/core/view.h"
#include "store/model/inode.h"

namespace cfsgate::replication {

/// The two groups differ in what a state is and in what members conclude from it.
enum class GroupKind : std::uint8_t {
    Configuration,  ///< the tree: one leader, the others take over what it has
    Values,         ///< what nodes tell of themselves: the states are merged; nobody leads
};

// --- Events ---

/// The group has new members. `joined`: the list of those who joined is not empty.
struct ViewChanged {
    std::vector<Member> members;
    bool joined = false;
};
struct Delivered {
    Member from;
    std::string_view bytes;  ///< borrowed for the call
};
struct QuorumChanged {
    bool quorate = false;
};
/// The nodes of corosync's ring, as this node knows them by now; may be told again unchanged. Empty:
/// unknown.
struct RingChanged {
    std::vector<NodeId> nodes;
};
/// Comes about once a second. `now_ms`: since any moment, by a clock that nobody sets.
struct TimePassed {
    std::uint64_t now_ms = 0;
};
/// A caller's change. It must only be submitted while can_send().
struct Submit {
    GroupOperation operation;  ///< of the configuration group
    std::string note = {};
};
inline constexpr std::uint16_t kSetValueSubtype = 1;
/// The same of the values group: a value of this node, or an entry of the cluster log.
struct SubmitValue {
    std::uint16_t subtype = 0;
    std::string body;
};
/// Values that a membership change may lose, in one message if all members understand that.
struct SubmitValues {
    std::vector<std::string> bodies;  ///< of kSetValueSubtype; less than 1 MiB in all
};
/// Answers ReadState.
struct StateRead {
    SyncRound round;
    std::string state;
    std::optional<Claim> claim = {};  ///< required with Conduct::Ranked
    bool steps_back = false;          ///< any other state is to replace it
    Items items = {};                 ///< the same state, for reconciling the values group
};
/// Answers ReadUpdates and ReadMoreUpdates with a piece; the last one says so.
struct UpdatesRead {
    SyncRound round;
    std::vector<std::string> updates;  ///< bodies of Update messages, or of PackedUpdates
    bool last = true;
};
/// Answers Commit.
struct Committed {
    SyncRound round;
};
/// Answers ComputeChecksum.
struct ChecksumComputed {
    SyncRound round;
    std::uint64_t number = 0;
    Digest digest{};
};
/// The applier cannot do what it was told; the group goes on without this node until Restarted.
struct ApplierFailed {
    std::string reason;
};
/// A message could not be sent.
struct SendFailed {
    std::string reason;
};
/// The time for a verification has come, or somebody asks for one now.
struct VerifyDue {};
/// The driver is about to join the group again.
struct Restarted {};

using Event =
    std::variant<ViewChanged, Delivered, QuorumChanged, RingChanged, TimePassed, Submit,
                 SubmitValue, SubmitValues, StateRead, UpdatesRead, Committed, ChecksumComputed,
                 ApplierFailed, SendFailed, VerifyDue, Restarted, EpochEvent>;

// --- Effects ---

/// To the group. `own_count` names a normal message of ours.
struct Multicast {
    std::string bytes;
    std::optional<std::uint64_t> own_count;
};

// For the applier, in order:

/// Perform a change that the group has ordered. `own_count`: it is ours, its caller waits.
struct Apply {
    GroupOperation operation;
    Member from;
    std::uint32_t time = 0;  ///< of its stamp
    std::optional<std::uint64_t> own_count;
    bool lowest = false;    ///< this node has the smallest id: it answers unlock requests
    std::string note = {};  ///< as it came, unchecked
};
/// The same in the values group.
struct ApplyValue {
    std::uint16_t subtype = 0;
    std::string body;
    Member from;
    std::uint32_t time = 0;
    bool own = false;
};
/// The state as it is at this point of the order: StateRead.
struct ReadState {
    SyncRound round;
    Version cluster_version = {};  ///< set by the driver while this node stays out (StaysOut)
};
/// These entries as they are at this point of the order: UpdatesRead.
struct ReadUpdates {
    SyncRound round;
    std::vector<InodeNumber> inodes;
    bool packed = false;  ///< all members understand PackedUpdates
};
/// Their next piece: UpdatesRead. The entries are still those of the point where ReadUpdates came.
struct ReadMoreUpdates {
    SyncRound round;
};
/// The rest of them is not wanted any more.
struct StopReadingUpdates {};
/// Take over the leader's tree: delete what `own_index` lists and `leader_index` does not, take in
/// the updates; the result's index must be the leader's, to the byte: Committed.
struct Commit {
    SyncRound round;
    Member leader;
    std::string own_index;
    std::string leader_index;
    std::vector<Entry> updates;
    std::optional<BeginEpoch> begin = {};  ///< with Conduct::Ranked
    Version common = {};                   ///< as in store::Takeover; set by the lineage
    /// If the leader's tree may lack own changes, the last version before them; set by the lineage.
    std::optional<Version> kept = {};
    std::optional<Version> split_since = {};  ///< split_brain_since(); set by the lineage
};
/// Members' states in the values group, own one included.
struct MergeStates {
    std::map<Member, std::string> states;
    std::vector<SharedState> reconciled = {};  ///< in place of `states`
};
/// The checksum of the tree as it is at this point of the order: ChecksumComputed.
struct ComputeChecksum {
    SyncRound round;
    std::uint64_t number = 0;
};

// For the driver:

/// This member's own message with that count cannot be applied here. Others may have done so.
struct Refuse {
    std::uint64_t own_count = 0;
};
/// Leave the group; all callers that wait are to be released. The driver joins again later, after
/// Restarted, unless the mode says that it is for good.
struct Leave {
    std::string reason;
};
/// The mode is Synced now and was not before.
struct BecameSynced {};
/// The round has ended without this member, whose tree counts for nothing. For the log.
struct LeftOut {
    Member member;
    std::string why;
};
/// The round continues with full states. For the log.
struct ReconciliationAbandoned {
    std::string why;
};
struct VerifyFinished {
    std::uint64_t number = 0;
    bool equal = false;  ///< not equal: this node leaves
};

using Effect =
    std::variant<Multicast, Apply, ApplyValue, ReadState, ReadUpdates, ReadMoreUpdates,
                 StopReadingUpdates, Commit, MergeStates, ComputeChecksum, Refuse, Leave,
                 BecameSynced, LeftOut, ReconciliationAbandoned, VerifyFinished, EpochEffect>;
using Effects = std::vector<Effect>;

// --- Modes ---

/// Not a member yet, or joined and no view seen.
struct Joining {};
struct CollectingIndexes {
    bool started = false;  ///< a sync start has come
    std::map<Member, std::string> received;
    std::set<Member> plain;  ///< of those: who does not understand packed messages
    Claims claims;
    LegacyClaims legacy_claims;
    // With Conduct::Ranked:
    std::optional<StateRead> own;
    bool has_sent_state = false;
    std::optional<Reconciliation> reconciliation;  ///< until a full state is delivered
    /// How long the sync start and the reconciliation had waited for these members.
    std::map<Member, Patience::Milliseconds> silent_ms;
};
/// Our tree is old; the leader sends what we lack.
struct AwaitingUpdates {
    Member leader;
    std::string own_index;
    std::string leader_index;
    std::vector<Entry> updates;
    std::optional<BeginEpoch> begin = {};
    bool is_reconciled = false;  ///< so a member that had lost patience may still send its state
};
struct Synced {};
/// Out of the group, for now or until the daemon starts anew.
struct Left {
    enum class Why : std::uint8_t { Again, NewerProtocol };
    Why why = Why::Again;
    std::string reason;
};
using Mode = std::variant<Joining, CollectingIndexes, AwaitingUpdates, Synced, Left>;

/// "joining", "collecting indexes", "awaiting updates", "synced", "left".
std::string_view to_string(const Mode& mode);

/// Our conduct differs from the original's where that is allowed but unwise; no peer can tell. Tests of
/// mixed groups need all.
enum class Conduct : std::uint8_t {
    Ranked,         ///< this release: reconciliation, and epochs in the configuration group
    Careful,        ///< releases 455f11f and 56b277a
    AsTheOriginal,  ///< pmxcfs
};

/// Threads: one at a time.
class GroupMachine {
public:
    GroupMachine(GroupKind kind, Member self, Conduct conduct = Conduct::Ranked);

    /// `now`: this node's clock, seconds since 1970, for what is sent.
    Effects step(const Event& event, std::uint32_t now);

    const Mode& mode() const { return mode_; }
    const View& view() const { return view_; }
    Member self() const { return self_; }
    bool quorate() const { return quorate_; }
    bool is_synced() const { return std::holds_alternative<Synced>(mode_); }
    /// Whether the leader's tree is being taken over: until then this member has its old one.
    bool takes_over() const { return is_synced() && commit_.has_value(); }
    /// Members whose tree is the leader's, in the present round.
    const std::set<Member>& synced() const { return synced_; }
    /// Members that do not understand packed messages. As long as there is one, nobody sends any.
    const std::set<Member>& plain_members() const { return plain_; }
    /// The leader of the last finished state sync in which there was one.
    std::optional<Member> last_leader() const { return last_leader_; }
    /// Whether changes may be submitted: synced, quorate (configuration group), and the last commit
    /// is known to have succeeded.
    bool can_send() const;
    /// The members that a state sync waits for: the one that starts it, those whose state is missing, or the
    /// leader that sends updates.
    std::vector<Member> awaited() const;
    /// How long nothing has come of them.
    std::uint64_t waited_ms() const { return patience_.waited(); }
    /// Whether the member's node is missing in the ring: it is a ghost.
    bool is_absent(const Member& member) const { return patience_.is_absent(member); }
    /// Normal messages that wait for the end of a state sync.
    std::size_t queued() const { return by_count_.size() + by_arrival_.size(); }
    /// The count of the last message submitted here.
    std::uint64_t last_count() const { return sent_; }

private:
    struct EpochSteps;
    struct StateSteps;
    struct VerifySteps;
    struct Queued {
        Member from;
        NormalMessage message;
    };

    void on(const ViewChanged& event, std::uint32_t now);
    void on(const Delivered& event, std::uint32_t now);
    void on(const QuorumChanged& event, std::uint32_t now);
    void on(const RingChanged& event, std::uint32_t now);
    void on(const TimePassed& event, std::uint32_t now);
    void on(const Submit& event, std::uint32_t now);
    void on(const SubmitValue& event, std::uint32_t now);
    void on(const SubmitValues& event, std::uint32_t now);
    void on(const StateRead& event, std::uint32_t now);
    void on(const UpdatesRead& event, std::uint32_t now);
    void on(const Committed& event, std::uint32_t now);
    void on(const ChecksumComputed& event, std::uint32_t now);
    void on(const ApplierFailed& event, std::uint32_t now);
    void on(const SendFailed& event, std::uint32_t now);
    void on(const Restarted& event, std::uint32_t now);

    std::uint32_t protocol() const { return kind_ == GroupKind::Configuration ? 1 : 0; }
    bool is_left() const { return std::holds_alternative<Left>(mode_); }
    void leave(std::string reason, Left::Why why = Left::Why::Again);
    void become_synced();
    void send(MessageType type, std::string body, std::uint32_t now);
    void multicast_normal(std::uint16_t subtype, std::string body, std::uint32_t now);

    /// Whether this is the lowest member that speaks: it has the duties (WIRE.md, "Members").
    bool is_first() const;
    void send_again_what_is_ours();
    void take_in(const Delivered& event, std::uint32_t now);
    void on_normal(Member from, NormalMessage message);
    void on_sync(Member from, SyncMessage message, std::uint32_t now);
    void on_sync_start(const Member& from, const SyncMessage& message, std::uint32_t now);
    void tell_to_join_again(const Member& from, const SyncRound& round, std::uint32_t now);
    void on_state(Member from, SyncMessage message, std::uint32_t now);
    void on_updates(const Member& from, const SyncMessage& message);
    void on_update_complete(std::uint32_t now);
    void on_go_on(const Member& from, std::uint32_t now);
    void start_for_others(std::uint32_t now);
    void ask_to_go_on(CollectingIndexes& collecting, std::uint32_t now);
    void conclude(CollectingIndexes round, std::uint32_t now);
    void conclude(CollectingIndexes round, SyncDecision decision, std::uint32_t now);
    void merge(MergeStates states);
    void deliver_by_count();
    void deliver_by_arrival();
    void queue_by_count(Queued queued);
    void apply(const Member& from, NormalMessage message);

    const GroupKind kind_;
    const Member self_;
    const Conduct conduct_;
    Effects effects_;  // of the present step

    Mode mode_ = Joining();
    View view_;
    bool member_ = false;
    bool had_view_ = false;
    bool quorate_ = false;
    std::set<Member> synced_;
    std::optional<Member> last_leader_;

    Patience patience_;
    EpochProtocol epochs_;

    std::uint32_t rounds_made_ = 0;
    SyncRound round_;
    std::set<Member> plain_;
    bool packs_values_ = false;        // the round was reconciled, so no member is older
    UpdateFlow updates_;               // runs while we lead, until the last of them is sent
    std::optional<SyncRound> commit_;  // told to the applier, not answered yet

    // Messages that wait during a round: see the top of this file.
    std::deque<Queued> by_count_;
    std::deque<Queued> by_arrival_;
    std::uint64_t sent_ = 0;

    std::uint64_t verifications_ = 0;  // the last number that we asked for
    struct Verification {
        std::uint64_t number = 0;
        SyncRound round;
        std::optional<Digest> own;
        bool ours = false;                // we asked
        std::optional<Digest> requester;  // delivered before our own was known
    };
    std::uint64_t verification_id_ = 0;  // of the last request seen, or as a view change left it
    std::optional<Verification> verification_;
};

}  // namespace cfsgate::replication
