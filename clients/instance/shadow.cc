// SPDX-License-Identifier: Apache-2.0
#include "clients/instance/shadow.h"

#include <map>
#include <string_view>

#include "clients/instance/status_client.h"
#include "clients/terminal/listing.h"
#include "store/base/files.h"
#include "store/base/json.h"
#include "store/files/catalog.h"
#include "store/files/directory_lock.h"
#include "store/model/limits.h"

namespace cfsgate::clients {
namespace {

std::string describe_shadow_lag(const std::string& cause,
                                const std::optional<responses::Shadow>& shadow) {
    const std::string since = !shadow || shadow->current_at == 0
                                  ? "recent changes"
                                  : "changes after " + time_text(shadow->current_at);
    return cause + "; its store may lack " + since + "; see 'cfsgate shadow status'";
}

}  // namespace

bool is_shadow_enabled() {
    return exists(std::string("/etc/systemd/system/multi-user.target.wants/") + kShadowUnit);
}

std::string unavailable_in_shadow(const Command& command) {
    static const std::map<std::string_view, std::string_view> alternatives{
        {"cluster", "use pvecm"},
        {"doctor", "it works only without --fix"},
        {"guests", "use Proxmox VE's tools"},
        {"recover", "use cfsgate restore --from with the backup"}};
    const auto alternative = alternatives.find(first_word(command.name));
    return "'" + command.name +
           "' is not available in shadow mode: pmxcfs serves /etc/pve and runs the cluster on this "
           "host" +
           (alternative == alternatives.end() ? "" : "; " + std::string(alternative->second));
}

std::optional<std::string> lag_of_running_shadow(const Arguments& arguments) {
    const Answer synced = ask(arguments.control, requests::Sync{});
    if (synced.response) return {};
    const auto status = ask_status(arguments.control).status;
    return describe_shadow_lag(synced.error.text, status ? status->shadow : std::nullopt);
}

std::optional<std::string> lag_of_stopped_shadow(const Arguments& arguments) {
    const std::string tally = arguments.state + "/" + store::kShadowTallyName;
    if (arguments.state != default_paths::kShadow && !exists(tally)) return {};
    const auto lock = store::DirectoryLock::share(arguments.state);
    const bool is_running = !lock && lock.error().code == Errno::Busy;
    // Without readable counts, the message names no time.
    const std::string text = read_small_file(tally, limits::kFileBytesMax).value_or("");
    return describe_shadow_lag(
        is_running ? "the shadow does not respond" : "the shadow is not running",
        responses::decode_status(parse_json(text)).shadow);
}

}  // namespace cfsgate::clients
