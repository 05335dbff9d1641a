// SPDX-License-Identifier: Apache-2.0
#include "clients/instance/shadow.h"

#include <ctime>
#include <map>
#include <string_view>

#include "clients/command_table.h"
#include "clients/offline_store.h"
#include "clients/text/json_fields.h"
#include "clients/text/listing.h"
#include "store/base/files.h"
#include "store/files/catalog.h"

namespace cfsgate::clients {
namespace {

/// `last_change` is 0 if it is unknown.
std::string describe_shadow_lag(const std::string& cause, std::uint64_t last_change) {
    const std::string since =
        last_change == 0 ? "recent changes"
                         : "changes after " + time_text(static_cast<std::time_t>(last_change));
    return cause + "; its store may lack " + since + "; see 'cfsgate shadow status'";
}

}  // namespace

bool is_shadow_enabled() {
    return exists(std::string("/etc/systemd/system/multi-user.target.wants/") + kShadowUnit);
}

std::string unavailable_in_shadow(const Command& command) {
    static const std::map<std::string_view, std::string_view> alternatives{
        {"cluster", "use pvecm"},
        {"doctor", "use cfsgate shadow status"},
        {"guests", "use Proxmox VE's tools"},
        {"recover", "use cfsgate restore with the backup"}};
    const auto alternative = alternatives.find(first_word(command.name));
    return "'" + command.name +
           "' is not available in shadow mode: pmxcfs serves /etc/pve and runs the cluster on this "
           "host" +
           (alternative == alternatives.end() ? "" : "; " + std::string(alternative->second));
}

std::optional<std::string> lag_of_running_shadow(const Arguments& arguments) {
    const Answer synced = ask(arguments.control, requests::Sync{});
    if (synced.response) return {};
    std::uint64_t last_change = 0;
    if (const Answer log = ask(arguments.control, requests::Log{.count = 1}); log.response) {
        for (const nlohmann::json& record : list_field(*log.response, {"records"})) {
            last_change = number_field(record, {"time"}).value_or(0);
        }
    }
    return describe_shadow_lag(synced.error.text, last_change);
}

std::optional<std::string> lag_of_stopped_shadow(const Arguments& arguments) {
    if (arguments.state != default_paths::kShadow &&
        !exists(arguments.state + "/" + store::kShadowTallyName)) {
        return {};
    }
    const OfflineTree offline = read_state(arguments, store::Loss::Accept);
    return describe_shadow_lag(
        offline.error.code == kInUse ? "the shadow does not respond" : "the shadow is not running",
        offline.store ? offline.store->tree.head.mtime : 0);
}

}  // namespace cfsgate::clients
