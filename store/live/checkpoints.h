// SPDX-License-Identifier: Apache-2.0
// When the changes that lie in memory are written to tree.mdb.
#pragma once

#include <atomic>
#include <chrono>
#include <functional>

#include "store/base/ids.h"
#include "store/base/result.h"
#include "store/base/worker.h"
#include "store/files/own_files.h"
#include "store/live/live_tree.h"

namespace cfsgate::store {

/// Owns the thread "checkpoint". Threads: any, but start() and stop() belong to the owner.
class Checkpoints {
public:
    /// Borrows the tree and the files. `after`: so long changes gather.
    Checkpoints(LiveTree& tree, const OwnFiles& files, std::chrono::milliseconds after)
        : tree_(tree), files_(files), after_(after) {}

    /// `last`: the journal record that tree.mdb has. `mend` is called after a checkpoint that failed, and writes another one.
    void start(Sequence last, std::function<Status()> mend);
    void stop() { worker_.stop(); }

    /// A change was committed, to memory or to tree.mdb itself. Runtime state alone starts a checkpoint
    /// only after many records, because each checkpoint rewrites a dozen pages.
    void committed(Sequence record, bool is_in_memory, bool has_configuration);
    /// All that was committed before the call is in tree.mdb afterwards. Errors: those of Environment::checkpoint().
    Status write();

    /// The last journal record that tree.mdb has for certain.
    Sequence written() const { return Sequence(written_.load()); }

private:
    void run();

    LiveTree& tree_;
    const OwnFiles& files_;
    const std::chrono::milliseconds after_;
    std::function<Status()> mend_;
    std::atomic<std::uint64_t> written_{0};
    std::atomic<bool> awaited_{false};
    Worker worker_;
};

}  // namespace cfsgate::store
