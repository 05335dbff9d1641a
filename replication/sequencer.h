// SPDX-License-Identifier: Apache-2.0
// Puts the changes of this node into the one order in which every node applies them, and answers
// each caller once. In local mode the order is this node's own.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "replication/cluster_states.h"
#include "store/store.h"

namespace cfsgate::replication {

/// The condition for an answer to the caller.
enum class Need : std::uint8_t {
    Applied,   ///< readable on this node, and it survives the end of the process
    Soon,      ///< the same; unless it is_volatile(), a flush follows within kSoon
    Flushing,  ///< the same; a flush begins, unless one is running
    Agreed,    ///< as Applied; with --ack=rotation another member has it, too
    Durable,   ///< also on stable storage, as the store's durability mode has it
};

/// Long enough for a program to rename the temporary file that it has written.
inline constexpr std::chrono::milliseconds kSoon{20};

/// A change on its way. The caller has found its paths by inode numbers; between that and the
/// change's turn others may have moved or replaced them, so the numbers travel along.
struct Submission {
    Operation operation;
    /// The inode that the path must name: followed where it has moved, StaleHandle if it is gone.
    std::optional<InodeNumber> entry;
    /// The directory that must hold the path's last component: NotFound if it is gone.
    std::optional<InodeNumber> parent;
    /// The same for the target of a Rename.
    std::optional<InodeNumber> target_parent;
    /// A state transfer has replaced the tree in which those numbers were found, so they can name other
    /// entries now. None is followed: the paths stay, and `entry` must still be at its path.
    bool predates_transfer = false;
    /// WriteFile only, with `entry`: the offset is the file's end when its turn comes.
    bool append = false;
    /// WriteFile only: the last byte of the new length was added to it, as it was in the tree of then.
    bool keeps_last_byte = false;
    /// Asked last, with the paths as they then are, on the tree that the change will meet; an error
    /// refuses it. May be empty. Must not block.
    std::function<Status(const store::ReadView&, const Operation&)> check;
    /// Sees the tree right after the change, inside its batch; what it returns is kept with the
    /// change (Store::notes). May be called again where a batch is tried again: the last call
    /// counts. May be empty. Must not block.
    store::Store::Annotate annotate;
    /// The note that the other nodes keep with the change: its origin, without a reply.
    std::string shared_note;
    Need need = Need::Durable;
};

struct Outcome {
    std::uint32_t bytes = 0;  ///< written
    InodeNumber inode;        ///< created, written, moved or removed
    Version version;          ///< the tree's, after the change
    Sequence sequence;        ///< of its journal record, for sync()
};

/// Called once, on any thread, with no lock held; must not block.
using Completion = std::function<void(Result<Outcome>)>;
using SyncCompletion = std::function<void(Status)>;
/// The same with the nodes that were in the group at that place of the order, this one among them.
using OrderCompletion = std::function<void(Result<std::vector<NodeId>>)>;

/// Told of published changes before their callers are answered; must not block, takes no lock that
/// is held while submitting.
using ChangeObserver = std::function<void(const std::vector<store::Change>&)>;

/// Called on the applier's thread before a state transfer whose new tree may lack this node's changes
/// after `kept`. It still sees the previous tree, and must not block.
using DiscardObserver = std::function<void(Version kept)>;

/// Threads: any.
class Sequencer {
public:
    virtual ~Sequencer() = default;

    /// While one lives, submissions only gather; the end of the last one applies them, on its
    /// thread, as one batch. For callers that have several changes at hand; keep it short.
    class Gathering {
    public:
        explicit Gathering(Sequencer& sequencer) : sequencer_(sequencer) {
            sequencer_.begin_gathering();
        }
        ~Gathering() { sequencer_.end_gathering(); }
        Gathering(const Gathering&) = delete;
        Gathering& operator=(const Gathering&) = delete;

    private:
        Sequencer& sequencer_;
    };

    /// Whether this node may change the tree now. Local mode: always.
    virtual bool quorate() const = 0;
    /// Whether interfaces may show quorum. Programs wait for that before they read, so it also
    /// requires that the replica has been current since quorum was gained.
    virtual bool shows_quorum() const { return quorate(); }
    virtual void submit(Submission submission, Completion done) = 0;
    /// Answers when every record up to `upto` is durable.
    virtual void sync(Sequence upto, SyncCompletion done) = 0;
    /// The same for a caller whose last write to a file has the record `own`. Runtime state does not
    /// wait for other nodes' disks.
    virtual void sync_file(Sequence /*own*/, Sequence upto, bool /*is_runtime_state*/,
                           SyncCompletion done) {
        sync(upto, std::move(done));
    }
    /// Answers when this node has applied everything that was ordered before the call, on any node.
    /// Errors: NoAccess without quorum, Busy, TimedOut. Local mode: at once.
    virtual void catch_up(SyncCompletion done) { std::move(done)({}); }
    /// For a change that an earlier process applied here, and that gave the tree this version. Answers
    /// when this node is in sync and no state transfer of this process has discarded the change. A
    /// configuration change also waits for a majority, as its caller would have. After any error the
    /// outcome is unknown. Local mode: at once.
    virtual void confirm(Version /*version*/, bool /*is_configuration*/, SyncCompletion done) {
        std::move(done)({});
    }
    /// Set once, before the node joins its cluster.
    virtual void observe_discards(const DiscardObserver& /*observer*/) {}
    /// Asks the group to take away a lock whose time may be over, by its entry's checksum; there is
    /// no answer. False: nobody else is to be asked, the caller decides (local mode).
    virtual bool request_unlock(std::string_view /*path*/, const Digest& /*checksum*/) {
        return false;
    }
    /// Set once, before the first submission.
    virtual void observe_changes(ChangeObserver observer) = 0;
    virtual SequencerStatus status() const = 0;
    /// Returns when everybody who waits has his answer. For the end, when no door takes requests any more.
    virtual void stop() {}

private:
    virtual void begin_gathering() {}
    virtual void end_gathering() {}
};

/// Local mode: with an empty queue the calling thread applies and commits by itself (the leader of
/// the batch); what arrives meanwhile becomes the next batch. Durability has a second leader. The thread
/// "journal flush" flushes what nobody waits for. `soon`: for tests.
std::unique_ptr<Sequencer> make_local_sequencer(store::Store& store, WallClock clock,
                                                std::chrono::milliseconds soon = kSoon);

}  // namespace cfsgate::replication
