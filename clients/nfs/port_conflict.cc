// SPDX-License-Identifier: Apache-2.0
#include "clients/nfs/port_conflict.h"

#include <algorithm>
#include <filesystem>
#include <system_error>

#include "store/base/config_file.h"
#include "store/base/instance_file.h"

namespace cfsgate::clients {

NfsPortFacts inspect_nfs_port(const responses::Status& status, const std::string& root) {
    NfsPortFacts facts;
    facts.export_is_listening = status.nfs.on;
    // The status has no port while the export is waiting for it; the instance file always does.
    const auto instance = read_config_file(status.store.directory + "/" + kInstanceFile, false);
    facts.export_wants_standard_port =
        instance && std::any_of(instance->begin(), instance->end(), [](const ConfigEntry& entry) {
            return entry.key == "nfs-port" && entry.value == "2049";
        });
    std::error_code unreadable;
    facts.host_server_is_enabled = std::filesystem::exists(
        root + "/etc/systemd/system/multi-user.target.wants/nfs-server.service", unreadable);
    return facts;
}

std::optional<Diagnosis> check_nfs_port(const NfsPortFacts& facts) {
    if (!facts.export_wants_standard_port || !facts.host_server_is_enabled) return {};
    const std::string effect = facts.export_is_listening ? "the export holds it, which blocks that "
                                                           "server"
                                                         : "the export is unavailable";
    return Diagnosis{
        .level = Level::Warning,
        .check = "NFS port",
        .text = "the cfsgate export and the host's nfs-server.service both use TCP port 2049; " +
                effect +
                ". Set nfs-port = 12049 or nfs = off in /etc/cfsgate/cfsgate.conf, then restart "
                "the daemon and nfs-server",
        .id = "nfs-port-conflict"};
}

}  // namespace cfsgate::clients
