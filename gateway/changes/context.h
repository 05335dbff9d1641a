// SPDX-License-Identifier: Apache-2.0
// The parts of the daemon that a change of live configuration needs.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <string>

#include "store/base/mutex.h"
#include "store/base/result.h"

namespace cfsgate::store {
class Store;
struct ClusterFacts;
struct Plan;
}  // namespace cfsgate::store
namespace cfsgate::replication {
class Sequencer;
}

namespace cfsgate::gateway::daemon {

/// How far the executor is.
struct ChangeProgress {
    std::atomic<bool> running{false};
    std::atomic<bool> ever{false};
    std::atomic<std::uint64_t> done{0};
    std::atomic<std::uint64_t> total{0};
};

/// The functions may be empty, except that a Trial needs `require_current_tree`. Threads: any.
struct ChangeContext {
    store::Store& store;
    replication::Sequencer& sequencer;
    /// Held while a tree of the past is in use, so that no purge changes it.
    Mutex& past_mutex;
    std::string state_directory;
    std::string node;  ///< its name; it also keeps the nodes' temporary files apart
    std::chrono::milliseconds deadline;  ///< for one step
    std::function<store::ClusterFacts()> facts = {};
    /// Errors: why this node may lack changes that were made through another one.
    std::function<Status()> require_current_tree = {};
    /// Errors: why the plan would fail part way, such as a limit of the tree.
    std::function<Status(const store::Plan&)> admit = {};
    ChangeProgress progress = {};
};

}  // namespace cfsgate::gateway::daemon
