// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/formats/device_state.h"

namespace cfsgate::clients {

std::string flags_of(const DeviceState& state) {
    if (!state) return "NR";
    return std::string(state->alive ? "A" : "NA") + (state->casts_vote ? ",V" : ",NV") +
           (state->master_wins ? ",MW" : ",NMW");
}

std::string describe_device(const DeviceState& state) {
    if (!state) return "not registered: corosync-qdevice does not run, or begins just now";
    std::string text = state->alive ? "alive" : "not alive: the witness is not reached";
    text += state->casts_vote ? ", votes for this node" : ", does not vote for this node";
    return text + (state->master_wins ? ", and its side wins with any number of nodes" : "");
}

}  // namespace cfsgate::clients
