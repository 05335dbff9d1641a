// SPDX-License-Identifier: Apache-2.0
// A part of the daemon that must be stopped in order, and that contributes to `cfsgate status`.
#pragma once

#include "gateway/api/responses.h"
#include "store/base/result.h"

namespace cfsgate::gateway::daemon {

class Component {
public:
    Component() = default;
    virtual ~Component() = default;
    Component(const Component&) = delete;
    Component& operator=(const Component&) = delete;
    Component(Component&&) = delete;
    Component& operator=(Component&&) = delete;

    /// Completes the phrase "stopping ...", as in "the NFS export".
    virtual const char* name() const = 0;
    /// Ends its threads and releases its resources. Called once, also if the start has failed.
    virtual void stop() = 0;
    /// Fills in its own fields. Must not access the mount. Threads: any, between the component's start
    /// and stop().
    virtual Status report(responses::Status& /*status*/) const { return {}; }
};

}  // namespace cfsgate::gateway::daemon
