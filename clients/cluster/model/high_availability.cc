// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/model/high_availability.h"

#include <algorithm>

#include "clients/terminal/json_fields.h"
#include "store/base/json.h"
#include "store/pve/section_config.h"

namespace cfsgate::clients {
namespace {

using nlohmann::json;

/// The services save their status every ten seconds, and leave the last one behind when they stop.
constexpr Moment kHaStatusAgeMax = 120;

bool is_stale(const json& status, Moment now) {
    const auto written = number_field(status, {"timestamp"});
    return written && static_cast<Moment>(*written) + kHaStatusAgeMax < now;
}

bool is_lrm_armed(const json& status, Moment now) {
    const std::string state = text_field(status, {"state"});
    return !is_stale(status, now) &&
           (state == "active" || state == "lost_agent_lock" || state == "maintenance");
}

}  // namespace

std::map<std::string, HaState> ha_states_in(const HaFiles& files, Moment now) {
    std::map<std::string, HaState> states;
    const json manager = parse_json(files.manager);
    const std::string master = is_stale(manager, now) ? "" : text_field(manager, {"master_node"});
    const bool is_disarmed = text_field(manager, {"disarm", "state"}) == "disarmed";
    for (const auto& [node, text] : files.nodes) {
        if (text.empty() && node != master) continue;
        states[node] = {is_lrm_armed(parse_json(text), now), node == master && !is_disarmed};
    }
    // A stopped manager leaves its last services in manager_status.
    if (pve::parse_section_config(files.resources).sections.empty()) return states;
    for (const auto& [service, status] : field(manager, {"service_status"}).items()) {
        const auto state = states.find(text_field(status, {"node"}));
        if (state != states.end()) state->second.services.push_back(service);
    }
    return states;
}

}  // namespace cfsgate::clients
