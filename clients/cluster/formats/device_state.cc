// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/formats/device_state.h"

#include <sstream>

namespace cfsgate::clients {

std::map<std::uint32_t, DeviceState> device_states_in(const std::string& listing) {
    std::map<std::uint32_t, DeviceState> states;
    std::istringstream lines(listing);
    for (std::string line; std::getline(lines, line);) {
        std::uint32_t id = 0;
        std::string votes;
        std::string flags;  // the node's name instead, if no node has a QDevice
        if (!(std::istringstream(line) >> id >> votes >> flags)) continue;
        DeviceState& state = states[id];
        if (flags.find(',') == std::string::npos) continue;
        state = responses::QDeviceFlags{.alive = flags.starts_with("A,"),
                                        .casts_vote = flags.find(",V,") != std::string::npos,
                                        .master_wins = flags.ends_with(",MW")};
    }
    return states;
}

std::string flags_of(const DeviceState& state) {
    if (!state) return "NR";
    return std::string(state->alive ? "A" : "NA") + (state->casts_vote ? ",V" : ",NV") +
           (state->master_wins ? ",MW" : ",NMW");
}

std::string describe_device(const DeviceState& state) {
    if (!state) return "not registered: corosync-qdevice is stopped or still starting";
    std::string text =
        state->alive ? "alive" : "not alive: corosync-qdevice does not report to corosync";
    text += state->casts_vote ? ", votes for this node" : ", does not vote for this node";
    return text + (state->master_wins ? ", and its partition is quorate regardless of size" : "");
}

}  // namespace cfsgate::clients
