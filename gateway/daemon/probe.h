// SPDX-License-Identifier: Apache-2.0
// Looks at a mount from a short-lived child. A thread that waits on the daemon's own mount could
// not be killed any more, and a foreign mount may hang as well; a child can be left behind.
#pragma once

#include <sys/types.h>

#include <chrono>
#include <optional>
#include <string>
#include <vector>

#include "store/base/process.h"
#include "store/base/result.h"
#include "store/base/unique_fd.h"

namespace cfsgate::gateway::daemon {

/// A child's finding about a directory; its exit code.
enum class Probe : int {
    Answers = 0,    ///< an empty directory, where that was asked
    Failed = 1,     ///< an error
    NotEmpty = 2,   ///< Prober::list() only
    Dead = 3,       ///< a FUSE mount whose server is gone
    Missing = 4,    ///< nothing there
    NoAnswer = 64,  ///< never an exit code: the child missed its deadline, or did not start
};

/// The child: does what `arguments` say if they are those of a probe, and gives its exit code.
std::optional<int> run_as_probe(const std::vector<std::string>& arguments);

/// The same as Prober::list() on the calling thread: for a directory on which nothing is mounted.
Probe probe_directory(const std::string& path);

/// Starts such children. A child that cannot be killed keeps its place: no further one is started
/// until it has gone. Threads: one at a time.
class Prober {
public:
    Prober() = default;
    ~Prober();
    Prober(const Prober&) = delete;
    Prober& operator=(const Prober&) = delete;

    /// Whether a directory is alive and empty.
    Probe list(const std::string& path, std::chrono::milliseconds deadline);
    /// Whether a mount answers statfs. The kernel never caches that call. A lookup would wait for the
    /// lock of the root directory, which a rename holds during its flush, and a restart only makes a
    /// stalled disk worse.
    bool answers(const std::string& mount_point, std::chrono::milliseconds deadline);

private:
    bool reap();
    Probe finish(ChildProcess child, std::chrono::milliseconds deadline);

    std::optional<ChildProcess> child_;  ///< one that has outlasted SIGKILL
};

}  // namespace cfsgate::gateway::daemon
