// SPDX-License-Identifier: Apache-2.0
// Which guests run, by pvestatd's reports and the cluster log.
#pragma once

#include <cstdint>
#include <map>
#include <string_view>

#include "store/changeset/plan.h"

namespace cfsgate::gateway::daemon {

class GuestActivities {
public:
    /// The texts of the virtual files .rrd and .clusterlog. pvestatd reports every ten seconds, so a
    /// guest that a task has started since its last report counts as starting.
    GuestActivities(std::string_view metrics, std::string_view cluster_log);

    store::GuestActivity operator()(std::uint32_t vmid) const;

private:
    void read_report(std::string_view line);
    void read_task(std::string_view id, std::uint32_t time);

    std::map<std::uint32_t, store::GuestActivity> reports_;
};

}  // namespace cfsgate::gateway::daemon
