// SPDX-License-Identifier: Apache-2.0
// Publishes this node's version and findings through the values group, and reads those of the others.
//
// The value is a responses::NodeHealth as JSON. It has only the findings that concern its node, since
// every node makes the others itself. pmxcfs members store the value and publish none. Findings
// that exceed the size limit of a value are summarized.
#pragma once

#include <functional>
#include <set>
#include <string>

#include "gateway/api/responses.h"
#include "replication/values/values.h"
#include "store/base/log.h"
#include "store/base/worker.h"

namespace cfsgate::gateway::daemon {

/// Owns the thread "health".
class HealthPublisher {
public:
    using Source = std::function<Result<responses::Status>()>;

    /// Borrows the values. `records` is the directory in which checks of the host leave their findings.
    HealthPublisher(replication::Values& values, Source source, const std::string& records,
                    Logger log);

private:
    Status publish();

    replication::Values& values_;
    const Source source_;
    const Logger log_;
    std::set<std::string> last_ids_;
    bool has_failed_ = false;
    DirectoryWorker worker_;  ///< last: its thread uses the other members
};

/// Adds the version of each online node, and the findings that the others have published.
void add_published_health(const replication::Values& values, responses::Status& status);

}  // namespace cfsgate::gateway::daemon
