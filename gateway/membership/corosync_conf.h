// SPDX-License-Identifier: Apache-2.0
// Brings the tree's `corosync.conf` to corosync: docs/internals/epochs.md.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "store/base/log.h"
#include "store/base/mutex.h"
#include "store/base/result.h"
#include "store/base/worker.h"
#include "store/store.h"

namespace cfsgate::gateway::daemon {

enum class ConfUpdate : std::uint8_t {
    Nothing,    ///< the tree has none, or one without a version
    Same,       ///< the file is it already
    FileNewer,  ///< the file's version is higher: left as it is
    FileFits,   ///< of the same version, only the file has an address of this host: left as it is
    Written,    ///< the file is new
    Replaced,   ///< the file had an older or another text: corosync should read it again
};

/// What to do if the tree's config version is lower than the file's.
enum class OlderConf : std::uint8_t { Refuse, Install };

/// Writes `text`, the tree's, to the file at `path`. A text that somebody has written there is
/// kept beside it. `record`: a file that tells which text was the tree's. Errors: what the system says.
Result<ConfUpdate> update_corosync_conf(std::string_view text, const std::string& path,
                                        const std::string& record, const Logger& log,
                                        OlderConf older = OlderConf::Refuse);

/// Does it whenever it is told to, on a thread of its own, since it writes files, waits a second
/// and runs a program.
class CorosyncConf {
public:
    /// Borrows the store. `path`: corosync's own file. `record`: as above.
    CorosyncConf(const store::Store& store, std::string path, std::string record, Logger log);

    /// The tree's text may have changed. `notify`: tell corosync if the file was replaced. Threads:
    /// any; does not block. `done`, unless it is empty, is called after the update and its reload.
    void changed(bool notify, std::function<void()> done = {}) CFSGATE_EXCLUDES(mutex_);
    /// The same, done when it returns.
    void update(bool notify) const;
    /// Installs and reloads the tree's text even if its version is lower, after this node's own
    /// change was discarded. corosync accepts that in a reload, and a starting corosync exits while
    /// any member runs a higher version. Raising the cluster's version would lock out offline nodes.
    Status revert() const;
    /// Corosync reads its file again, on all nodes. Waits for it.
    void reload() const;

private:
    void take_turn() CFSGATE_EXCLUDES(mutex_);
    Result<ConfUpdate> install(OlderConf older) const CFSGATE_EXCLUDES(file_mutex_);

    const store::Store& store_;
    const std::string path_;
    const std::string record_;
    Logger log_;
    mutable Mutex file_mutex_;  ///< one install() at a time
    Mutex mutex_;
    // For the next turn.
    bool notify_ CFSGATE_GUARDED_BY(mutex_) = false;
    std::vector<std::function<void()>> waiting_ CFSGATE_GUARDED_BY(mutex_);
    Worker worker_;
};

}  // namespace cfsgate::gateway::daemon
