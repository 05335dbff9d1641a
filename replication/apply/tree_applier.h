// SPDX-License-Identifier: Apache-2.0
// Carries out what the configuration group's machine wants of the tree. Applier says when.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "replication/core/group_machine.h"
#include "replication/lineage/configuration_change.h"
#include "replication/sequencer.h"
#include "store/base/log.h"
#include "store/store.h"

namespace cfsgate::replication {

/// This node's own part of a change that it has sent.
struct OwnChange {
    store::Store::Annotate annotate;
    Need need = Need::Durable;
    Completion done;
};

/// One ordered change and what came of it.
struct OrderedChange {
    Apply what;
    std::optional<OwnChange> own;
    Result<Outcome> result = fail(Errno::InputOutput);
    Basis basis = Basis::None;  ///< of this node's quorum when it was delivered
    Basis use = Basis::None;    ///< the same, unless it rested on nodes without a daemon
    ChangeClass change_class = ChangeClass::Routine;  ///< set with the result
    /// Set for another node's configuration change, which is flushed at once. Called after that.
    std::function<void()> flushed = {};
};

bool writes_corosync_conf(const Operation& operation);

/// Virtual where the simulation lets it fail, and compares what came of it with the other nodes. Threads: one
/// at a time.
class TreeApplier {
public:
    /// Called after the tree was published; they must not block.
    struct Listener {
        std::function<void(const std::vector<store::Change>&)> changed;
        /// `reload`: this node tells corosync. So it does after its own change, and after a state sync, where
        /// it may have missed one.
        std::function<void(bool reload)> corosync_conf_changed;
        /// This node is the one that takes away a lock whose time is over.
        std::function<void(Unlock)> lock_expired;
        /// Another node has asked all of them to purge a path (purge_message.h), which is as it came.
        std::function<void(std::string_view path, NodeId from)> purge_ordered = {};
        /// Around a state transfer, whether or not it succeeds. The first still sees the previous tree.
        std::function<void(std::optional<Version> split_since)> before_transfer = {};
        std::function<void()> after_transfer = {};
        DiscardObserver before_discard = {};
    };
    TreeApplier(store::Store& store, Listener listener, Logger log);
    virtual ~TreeApplier() = default;
    TreeApplier(const TreeApplier&) = delete;
    TreeApplier& operator=(const TreeApplier&) = delete;

    /// All of them in one transaction; sets their results. An error: nothing of it happened, and
    /// this node must leave the group, since the others have applied them.
    virtual Status apply(std::span<OrderedChange> changes);
    /// Makes a submission ready for the tree as it is now (prepare.h).
    Status prepare(Submission& submission) const;

    virtual StateRead read_state(const ReadState& effect) const;
    /// A first piece of them. The tree as it is now is kept for the others until all are read, or until
    /// stop_reading_updates(). Errors: Corrupt where it does not hold together, or is not what its index
    /// says.
    virtual Result<UpdatesRead> read_updates(const ReadUpdates& effect);
    virtual Result<UpdatesRead> read_more_updates(const ReadMoreUpdates& effect);
    void stop_reading_updates() { sending_.reset(); }
    /// An error: the tree is as before.
    virtual Result<Committed> commit(Commit effect);
    virtual Result<ChecksumComputed> compute_checksum(const ComputeChecksum& effect) const;

    /// Whether the store refuses changes.
    bool has_failed() const { return store_.failure().has_value(); }
    /// Tries to bring it back into service.
    virtual Status recover() { return store_.try_recover(); }

private:
    Status apply_at_once(std::span<OrderedChange> changes);
    /// The tree here cannot be given to others, nor can this node take part with it: it is made anew
    /// before the node joins again.
    void condemn_tree(const Error& error) const;
    /// The entries that other members lack, on their way to them.
    struct Sending {
        ReadUpdates what;
        std::unique_ptr<store::ReadView> tree;
        Index index;
        std::size_t next = 0;  ///< of its inodes
    };
    Result<Sending> begin_sending(const ReadUpdates& effect) const;
    static Result<std::vector<std::string>> next_updates(Sending& sending);
    void tell_of_purges(std::span<const OrderedChange> changes) const;
    void consider_unlock(const store::ReadView& view, const UnlockRequest& request) const;

    store::Store& store_;
    Listener listener_;
    Logger log_;
    std::optional<Sending> sending_;
};

}  // namespace cfsgate::replication
