// SPDX-License-Identifier: Apache-2.0
// The check of `cfsgate doctor` for an export that competes with the host's own NFS server.
#pragma once

#include <optional>
#include <string>

#include "clients/host/diagnosis.h"
#include "gateway/api/responses.h"

namespace cfsgate::clients {

struct NfsPortFacts {
    bool export_wants_standard_port = false;  ///< the export is enabled and configured for 2049
    bool export_is_listening = false;
    bool host_server_is_enabled = false;  ///< nfs-server.service starts at boot
};

/// `root` is prepended to the paths of systemd's configuration.
NfsPortFacts inspect_nfs_port(const responses::Status& status, const std::string& root = "");

/// Returns nothing if there is no conflict.
std::optional<Diagnosis> check_nfs_port(const NfsPortFacts& facts);

}  // namespace cfsgate::clients
