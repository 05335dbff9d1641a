// SPDX-License-Identifier: Apache-2.0
// Writes metrics to round-robin files, where the management stack's graphs read them: through
// rrdcached where it runs, else by librrd, which is loaded when it is first needed.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <string_view>

#include "gateway/api/responses_frontends.h"
#include "gateway/rrd/installed_release.h"
#include "replication/values/metric_file.h"
#include "store/base/log.h"
#include "store/base/mutex.h"
#include "store/base/result.h"
#include "store/base/unique_fd.h"
#include "store/base/worker.h"

namespace cfsgate::gateway::rrd {

struct MetricFilesOptions {
    std::string directory = "/var/lib/rrdcached/db";
    std::string socket = "/var/run/rrdcached.sock";
    std::string package_database = "/var/lib/dpkg";
};

class Library;

/// Threads: any. Owns "metric files", which waits for the disk and for rrdcached; nobody waits for it.
class MetricFiles {
public:
    /// Failures are logged and counted: the daemon works without metrics.
    MetricFiles(MetricFilesOptions options, Logger log);
    /// Drops what waits.
    ~MetricFiles();
    MetricFiles(const MetricFiles&) = delete;
    MetricFiles& operator=(const MetricFiles&) = delete;

    /// `key` without "rrd/".
    void add(std::string_view key, std::string_view value) CFSGATE_EXCLUDES(mutex_);

    const responses::MetricFiles& counters() const { return counters_; }

private:
    struct Sample {
        std::string key;
        std::string value;
    };

    replication::MetricFormat find_format();
    void create_directories();
    void store_next() CFSGATE_EXCLUDES(mutex_);
    Status write(const replication::MetricUpdate& update);
    Status create(const replication::MetricUpdate& update, const std::string& path);
    /// Sends one command to rrdcached, and waits for the response however long that takes. Errors:
    /// NotFound if it does not run; Invalid if it rejects the command; TimedOut if this object is being
    /// destroyed.
    Status ask_cached(const std::string& command);
    Status connect_to_cached();
    Result<std::string> await_answer();
    void say_once(const std::string& what);

    const MetricFilesOptions options_;
    Logger log_;
    std::unique_ptr<Library> library_;  // of the thread
    UniqueFd cached_;                   // of the thread
    std::string said_;                  // of the thread: the last failure that was logged
    InstalledRelease release_;          // of the thread
    bool has_directories_ = false;      // of the thread
    bool is_caught_up_ = true;          ///< only for the worker
    responses::MetricFiles counters_;
    Mutex mutex_;
    std::deque<Sample> waiting_ CFSGATE_GUARDED_BY(mutex_);
    Worker worker_;
};

}  // namespace cfsgate::gateway::rrd
