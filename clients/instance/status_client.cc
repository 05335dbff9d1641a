// SPDX-License-Identifier: Apache-2.0
#include "clients/instance/status_client.h"

#include <utility>

namespace cfsgate::clients {

StatusAnswer ask_status(const std::string& control, const requests::Status& request) {
    Answer answer = ask(control, request);
    if (!answer.response) return {{}, std::move(answer.error), {}};
    responses::Status status = responses::decode_status(*answer.response);
    return {std::move(status), {}, std::move(*answer.response)};
}

std::optional<responses::Status> parse_status(const std::string& output) {
    const nlohmann::json document = nlohmann::json::parse(output, nullptr, false);
    if (!document.is_object()) return {};
    return responses::decode_status(document);
}

}  // namespace cfsgate::clients
