// SPDX-License-Identifier: Apache-2.0
// Follows the configuration that corosync runs with.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>

#include "replication/core/cluster_config.h"
#include "store/base/result.h"

namespace cfsgate::replication {

/// Reads corosync's configuration map and follows its changes.
///
/// Errors:  TryAgain: ask later. InputOutput: corosync is gone; destroy this and connect() anew.
/// Threads: one at a time. dispatch() takes over 1 MiB of stack.
/// Waits:   for corosync's answer in connect() and read(), which is as long as it takes where
///          corosync is stopped by a signal; dispatch() never waits.
class NodeList {
public:
    /// `on_change`: something in it may read otherwise now. It may read(), and must not destroy the
    /// list. Not called for the state at connect().
    static Result<std::unique_ptr<NodeList>> connect(std::function<void()> on_change);

    ~NodeList();
    NodeList(const NodeList&) = delete;
    NodeList& operator=(const NodeList&) = delete;

    /// Readable when dispatch() has something to do, also when corosync is gone.
    int descriptor() const { return descriptor_; }
    /// Calls on_change once for all that has arrived; success if that was nothing.
    Status dispatch();
    /// All of it or an error, also where a single key cannot be read: during a reload of corosync.conf one may be
    /// gone for a moment. Errors: NotFound: such a key, or the cluster has no name; else as every call. Two reads
    /// during a reload may differ: a later on_change brings the end of it.
    Result<ClusterConfig> read() const;

private:
    explicit NodeList(std::function<void()> on_change) : on_change_(std::move(on_change)) {}

    std::optional<std::uint64_t> handle_;  ///< libcmap's
    std::function<void()> on_change_;
    int descriptor_ = -1;
    bool changed_ = false;
};

}  // namespace cfsgate::replication
