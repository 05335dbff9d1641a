// SPDX-License-Identifier: Apache-2.0
#include "clients/shadow_host.h"

#include <map>
#include <set>
#include <string_view>

#include "clients/command_table.h"
#include "store/base/files.h"

namespace cfsgate::clients {

bool is_shadow_enabled() {
    return exists(std::string("/etc/systemd/system/multi-user.target.wants/") + kShadowUnit);
}

void select_shadow_store(Arguments& arguments) {
    if (arguments.state == default_paths::kState && arguments.control == default_paths::kControl &&
        is_shadow_enabled()) {
        arguments.state = default_paths::kShadow;
    }
}

std::optional<std::string> shadow_refusal(const Command& command, const Arguments& arguments) {
    // A new command is refused until it is listed here.
    static const std::set<std::string_view> allowed{
        "acknowledge", "backup", "backup-job", "cat",     "check",    "checkout", "confirm",
        "diff",        "export", "get",        "history", "log",      "ls",       "metrics",
        "mirror",      "mkdir",  "mv",         "nfs",     "put",      "repair",   "restore",
        "rm",          "search", "shadow",     "show",    "snapshot", "status",   "sync",
        "top",         "try",    "undo",       "watch",   "web"};
    static const std::map<std::string_view, std::string_view> alternatives{
        {"cluster", "use pvecm"},
        {"doctor", "use cfsgate shadow status"},
        {"guests", "use Proxmox VE's tools"},
        {"recover", "use cfsgate restore with the backup"}};
    const std::string word = first_word(command.name);
    if (arguments.state != default_paths::kShadow || allowed.contains(word)) return {};
    const auto alternative = alternatives.find(word);
    return "'" + command.name +
           "' is not available in shadow mode: pmxcfs serves /etc/pve and runs the cluster on this "
           "host" +
           (alternative == alternatives.end() ? "" : "; " + std::string(alternative->second));
}

}  // namespace cfsgate::clients
