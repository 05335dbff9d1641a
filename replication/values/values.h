// SPDX-License-Identifier: Apache-2.0
// The values of nodes: what programs on each node tell all others, by key, while they run. Nothing
// of it is stored; a node's values live as long as the daemon that has them.
//
// They travel in the group `pve_kvstore_v1`, together with the cluster log (WIRE.md, "Values"). The
// group's driver calls what is under "The group", and sends the messages that come back.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "replication/core/group_machine.h"
#include "replication/values/log.h"
#include "store/base/clock.h"
#include "store/base/mutex.h"

namespace cfsgate::replication {

inline constexpr std::size_t kValueBytesMax = 32768;
inline constexpr std::size_t kValueKeyBytesMax = 255;

/// Threads: any.
class Values {
public:
    // Subtypes of the group's normal messages.
    static constexpr std::uint16_t kSetValue =
        kSetValueSubtype;                          ///< 256 bytes of key with NUL | value
    static constexpr std::uint16_t kLogEntry = 3;  ///< log_ring.h

    struct NodeName {
        NodeId id;
        std::string name;
    };
    struct Value {
        std::uint32_t version = 0;  ///< one more for each further set; a new key begins at 0
        std::string bytes;
        /// Set by an earlier daemon of its node. It stays readable, because pvestatd does not set
        /// every value again, but is not reconciled.
        bool is_orphaned = false;
    };
    using Table = std::map<std::string, Value, std::less<>>;
    /// Takes the metrics for `rrd/KEY`, from all nodes and this one.
    using MetricObserver = std::function<void(std::string_view key, std::string_view value)>;
    /// Hands a message to the group. Called with the lock held, so that others see the values in the
    /// same order: it must neither block nor call back.
    using Send = std::function<void(SubmitValue)>;

    Values(std::string node, std::string address, WallClock clock);

    // --- Callers ---

    /// Sets a value of this node, here and on the others; an empty one removes the key. Errors:
    /// FileTooBig over 32 KiB; Invalid for a metric or an address that cannot be one, of which the
    /// others hear nothing.
    Status set(std::string_view key, std::string_view value) CFSGATE_EXCLUDES(mutex_);
    /// Deletes a value that an earlier daemon of this node may have left on the others.
    void withdraw(const std::string& key) CFSGATE_EXCLUDES(mutex_);
    enum class Orphans : std::uint8_t { Include, Skip };
    /// A value of a node, by its name; "" is this one. Errors: NotFound.
    Result<std::string> get(std::string_view node, std::string_view key,
                            Orphans orphans = Orphans::Include) const CFSGATE_EXCLUDES(mutex_);
    /// For people: the node's name, or its ID if it is not configured.
    std::string describe(NodeId node) const CFSGATE_EXCLUDES(mutex_);
    /// The values of all nodes that have ever set one, and of this one, which comes first.
    std::vector<std::pair<std::string, Table>> tables() const CFSGATE_EXCLUDES(mutex_);
    /// The same without the values: how often each was set again.
    using Versions = std::vector<std::pair<std::string, std::uint32_t>>;
    std::vector<std::pair<std::string, Versions>> versions() const CFSGATE_EXCLUDES(mutex_);
    /// Adds an entry to the cluster log, here and on the others.
    void report(LogReport report) CFSGATE_EXCLUDES(mutex_);
    const ClusterLog& log() const { return log_; }

    /// One line "KEY:VALUE" for each metric of the last five minutes. Made anew every two seconds
    /// at most; `fresh` says whether it was.
    struct Dump {
        std::string text;
        bool fresh = false;
    };
    Dump metrics() CFSGATE_EXCLUDES(mutex_);
    /// The same lines, as they are at this moment.
    std::string current_metrics() const CFSGATE_EXCLUDES(mutex_);
    void observe_metrics(MetricObserver observer) CFSGATE_EXCLUDES(mutex_);

    // --- The group ---

    /// From now on what is set here goes to the others. None: not any more.
    void connect(Send send) CFSGATE_EXCLUDES(mutex_);
    /// The messages for the metrics set since the last call. They do not go to `Send`: Proxmox VE sets
    /// them in bursts, which waking corosync for each would slow down.
    std::vector<std::string> take_metric_messages() CFSGATE_EXCLUDES(mutex_);
    /// The configured nodes. What others send is ignored while theirs is not among them.
    void set_nodes(std::vector<NodeName> nodes) CFSGATE_EXCLUDES(mutex_);
    /// Takes in a message of another node.
    void receive(const ApplyValue& message) CFSGATE_EXCLUDES(mutex_);
    /// This member's state.
    std::string state() { return log_.state(); }
    /// Merges the members' states, and sends this node's values: who has joined knows none of them, and who was
    /// away does not know which are gone.
    void merge(const std::map<Member, std::string>& states, Member self) CFSGATE_EXCLUDES(mutex_);
    /// The log and the values of these members, for reconciliation.
    Items items(const View& view, Member self) CFSGATE_EXCLUDES(mutex_);
    /// Merges the logs, takes each other member's values from that member's own state, and sends
    /// this node's deletions.
    void merge(const std::vector<SharedState>& states, Member self) CFSGATE_EXCLUDES(mutex_);
    /// The key of a message that sets a value which items() includes.
    static std::optional<std::string> reconciled_key(const SubmitValue& message);
    /// This node's address, which it sends whenever it is in sync.
    std::optional<SubmitValue> became_synced() CFSGATE_EXCLUDES(mutex_);

    /// Empty where it is not known.
    std::string address_of(std::string_view node) const CFSGATE_EXCLUDES(mutex_);
    /// Messages that were not understood; they are ignored.
    std::uint64_t malformed() const CFSGATE_EXCLUDES(mutex_);

private:
    const std::string* name_of(NodeId id) const CFSGATE_REQUIRES(mutex_);
    /// Returns whether the value is valid.
    bool apply(const std::string& node, std::string_view key, std::string_view value)
        CFSGATE_REQUIRES(mutex_);

    void take_values(NodeId id, const std::map<std::string, std::string>& values)
        CFSGATE_REQUIRES(mutex_);

    struct Metric {
        std::uint32_t time = 0;
        std::string value;  ///< without its NUL
    };

    const std::string node_;
    const std::string address_;
    const WallClock clock_;
    ClusterLog log_;
    mutable Mutex mutex_;
    Send send_ CFSGATE_GUARDED_BY(mutex_);
    std::vector<std::string> metric_messages_ CFSGATE_GUARDED_BY(mutex_);
    MetricObserver metric_observer_ CFSGATE_GUARDED_BY(mutex_);
    std::vector<NodeName> nodes_ CFSGATE_GUARDED_BY(mutex_);
    std::map<std::string, Table, std::less<>> tables_ CFSGATE_GUARDED_BY(mutex_);
    /// This node's keys that were removed, and not set again.
    std::set<std::string, std::less<>> removed_ CFSGATE_GUARDED_BY(mutex_);
    std::map<std::string, std::string, std::less<>> addresses_ CFSGATE_GUARDED_BY(mutex_);
    std::map<std::string, Metric, std::less<>> metrics_ CFSGATE_GUARDED_BY(mutex_);
    std::string dump_ CFSGATE_GUARDED_BY(mutex_);
    std::uint32_t dumped_at_ CFSGATE_GUARDED_BY(mutex_) = 0;
    std::uint64_t malformed_ CFSGATE_GUARDED_BY(mutex_) = 0;
};

}  // namespace cfsgate::replication
