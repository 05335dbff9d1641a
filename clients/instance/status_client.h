// SPDX-License-Identifier: Apache-2.0
// Obtains a daemon's status as a struct.
#pragma once

#include <chrono>
#include <optional>
#include <string>

#include "clients/instance/control_client.h"
#include "gateway/api/responses.h"

namespace cfsgate::clients {

struct StatusAnswer {
    std::optional<responses::Status> status;
    AskError error;  ///< set if there is no status
    /// The response as received, with the keys that only a newer daemon knows. For printing.
    nlohmann::json document;
};

/// Asks the local daemon over the control socket.
StatusAnswer ask_status(const std::string& control, const requests::Status& request = {},
                        std::chrono::seconds timeout = {});

/// For a command that gives up on a frozen daemon.
StatusAnswer ask_status(const Arguments& arguments);

/// Reads the output of `cfsgate status --json`, usually from another node. Empty if the output is
/// not a JSON object.
std::optional<responses::Status> parse_status(const std::string& output);

}  // namespace cfsgate::clients
