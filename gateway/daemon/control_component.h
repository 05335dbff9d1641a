// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <memory>

#include "gateway/control/commands.h"
#include "gateway/control/server.h"
#include "gateway/daemon/file_system_component.h"
#include "gateway/daemon/logging.h"
#include "gateway/daemon/node.h"
#include "gateway/daemon/options.h"
#include "gateway/health/host_record.h"
#include "gateway/http/server.h"
#include "gateway/lifecycle/component_list.h"
#include "gateway/membership/health_exchange.h"

namespace cfsgate::gateway::daemon {

/// The control socket and the Prometheus listener, which publish the reports of all components.
class ControlComponent final : public Component {
public:
    /// Borrows all of them.
    ControlComponent(const ComponentList& components, FileSystemComponent& core,
                     const Options& options, const NodeIdentity& node);

    Status start(OptionalParts parts, Logging& logging);

    const char* name() const override { return "the control socket"; }
    void stop() override;
    Status report(responses::Status& status) const override;

private:
    void start_metrics_listener(const Logger& log);
    Result<responses::Status> collect_status(bool with_checksum) const;

    const ComponentList& components_;
    FileSystemComponent& core_;
    const Options& options_;
    const NodeIdentity& node_;
    const std::int64_t started_ = health::seconds_since_boot();
    ControlCounters counters_;
    std::unique_ptr<ControlCommands> commands_;
    std::unique_ptr<ControlServer> server_;
    std::unique_ptr<http::Server> prometheus_;
    std::unique_ptr<HealthPublisher> health_;
};

}  // namespace cfsgate::gateway::daemon
