// SPDX-License-Identifier: Apache-2.0
// What the page may ask for: requests of the control socket, and commands of `cfsgate`. It has nothing of its own.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "store/base/json.h"
#include "store/base/result.h"

namespace cfsgate::console {

/// Whether a person is behind it, or the page that keeps itself up to date.
enum class Asker : std::uint8_t { Person, Page };

struct Request {
    nlohmann::json object;
    Asker asker = Asker::Person;
};
/// Errors: NotPermitted, for requests that the page has no use for.
Result<Request> read_request(nlohmann::json object);

/// Completes a status with the findings, and with the typed keys that an older daemon lacks.
/// Returns the response to any other request unchanged.
nlohmann::json response_for_page(const std::string& control, const nlohmann::json& request,
                                 nlohmann::json response);

struct CommandCall {
    std::vector<std::string> words;  ///< behind `cfsgate`
    std::string input;
    Asker asker = Asker::Person;
    bool prints_json = false;
    bool changes = false;  ///< the cluster
};
/// Reads {"command": "cluster join", "operands": ["-"], "options": {"link0": "192.0.2.1", "dry-run": true,
/// "allow": ["clock"]}, "input": "..."}. `places`: options that say where the daemon is.
/// Errors: NotPermitted, as above; Invalid.
Result<CommandCall> read_command(const nlohmann::json& object,
                                 const std::vector<std::string>& places);

}  // namespace cfsgate::console
