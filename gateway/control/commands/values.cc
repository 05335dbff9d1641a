// SPDX-License-Identifier: Apache-2.0
#include "replication/values/values.h"

#include "gateway/control/command.h"

namespace cfsgate::gateway::daemon {
namespace {

using nlohmann::json;

/// Without its NUL, which programs send along.
std::string text_of_value(std::string bytes) {
    if (!bytes.empty() && bytes.back() == '\0') bytes.pop_back();
    return bytes;
}

}  // namespace

Result<json> respond(ControlContext& context, const requests::Values& request,
                     const std::stop_token&) {
    const std::string node = request.node.value_or("");
    const std::string key = request.key.value_or("");
    json found = json::array();
    for (const auto& [name, table] : context.values.tables()) {
        if (!node.empty() && name != node) continue;
        for (const auto& [one, value] : table) {
            if (!key.empty() && one != key) continue;
            found.push_back({{"node", name},
                             {"key", one},
                             {"version", value.version},
                             {"value", text_of_value(value.bytes)}});
        }
    }
    if (!key.empty() && found.empty()) {
        return fail(Errno::NotFound, key + ": not set" + (node.empty() ? "" : " on " + node));
    }
    return json{{"values", std::move(found)}};
}

}  // namespace cfsgate::gateway::daemon
