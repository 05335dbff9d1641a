// SPDX-License-Identifier: Apache-2.0
#include "clients/instance/status_client.h"

#include <utility>

#include "store/base/json.h"

namespace cfsgate::clients {

StatusAnswer ask_status(const std::string& control, const requests::Status& request,
                        std::chrono::seconds timeout) {
    Answer answer = ask(control, request, timeout);
    if (!answer.response) return {{}, std::move(answer.error), {}};
    responses::Status status = responses::decode_status(*answer.response);
    return {std::move(status), {}, std::move(*answer.response)};
}

StatusAnswer ask_status(const Arguments& arguments) {
    if (arguments.is_daemon_silent) return {{}, silent_daemon(), {}};
    return ask_status(arguments.control, {}, kAnswerTimeout);
}

std::optional<responses::Status> parse_status(const std::string& output) {
    const nlohmann::json document = parse_json(output);
    if (!document.is_object()) return {};
    return responses::decode_status(document);
}

}  // namespace cfsgate::clients
