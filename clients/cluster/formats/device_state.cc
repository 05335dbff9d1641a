// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/formats/device_state.h"

namespace cfsgate::clients {

std::string flags_of(const DeviceState& state) {
    if (!state) return "NR";
    return std::string(state->alive ? "A" : "NA") + (state->casts_vote ? ",V" : ",NV") +
           (state->master_wins ? ",MW" : ",NMW");
}

std::string describe_device(const DeviceState& state) {
    if (!state) return "not registered: corosync-qdevice is stopped or still starting";
    std::string text = state->alive ? "alive" : "not alive: the QNetd server is unreachable";
    text += state->casts_vote ? ", votes for this node" : ", does not vote for this node";
    return text + (state->master_wins ? ", and its partition is quorate regardless of size" : "");
}

}  // namespace cfsgate::clients
