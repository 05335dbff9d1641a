// SPDX-License-Identifier: Apache-2.0
// The files of a cluster, out of what the management stack's web API tells of them: it shows no files. As much of
// them as a join looks at. No I/O.
#pragma once

#include <string>
#include <string_view>

#include "store/base/json.h"
#include "store/base/result.h"

namespace cfsgate::clients {

/// `information`: of `cluster/config/join`; `device`: of `cluster/config/qdevice`, empty where there is none.
std::string corosync_conf_of_web(const nlohmann::json& information, const nlohmann::json& device);
/// `storage.cfg`, of `storage`.
std::string storages_of_web(const nlohmann::json& storages);
/// `datacenter.cfg`, of `cluster/options`.
std::string datacenter_of_web(const nlohmann::json& options);

/// Whether the list of members has the node with this address. `nodes`: of `cluster/config/nodes`.
bool lists_node(const nlohmann::json& nodes, const std::string& name, const std::string& address);

/// A file's bytes. The API sends each of them as one character. Errors: BadMessage, where it is no such text.
Result<std::string> bytes_of_web(std::string_view text);

}  // namespace cfsgate::clients
