// SPDX-License-Identifier: Apache-2.0
#include "gateway/daemon/instance.h"

#include <charconv>
#include <filesystem>
#include <string_view>

#include "store/base/config_file.h"
#include "store/base/files.h"
#include "store/base/instance_file.h"

namespace cfsgate::gateway::daemon {
namespace {

constexpr std::string_view kPortAssignment = "CFSGATE_NFS_PORT=";

std::string nfs_env_path(const Options& options) {
    return std::filesystem::path(options.control).replace_filename("nfs.env");
}

/// Empty if the export is disabled, or has not been assigned a port yet.
std::string export_port(const NfsOptions& options, const std::string& addresses) {
    // The port of the first address, which is that of IPv4: with port 0 each address has its own.
    const std::string first = addresses.substr(0, addresses.find(' '));
    if (!first.empty()) return first.substr(first.rfind(':') + 1);
    // The export starts when the port becomes free.
    return options.on && options.port != 0 ? std::to_string(options.port) : "";
}

}  // namespace

Status write_instance_file(const Options& options, const std::string& node,
                           const std::string& nfs_addresses) {
    std::string text = "# Written by cfsgated at each start, for cfsgate --instance.\n";
    const auto add = [&](const char* key, const std::string& value) {
        text += std::string(key) + " = " + quote_config_value(value) + "\n";
    };
    add("node-name", node);
    add("control", options.control);
    add("mount", options.mount_point);
    add("pid-file", options.pid_file);
    add("corosync-conf", options.corosync_conf);
    const std::string port = export_port(options.nfs, nfs_addresses);
    if (!port.empty()) add("nfs-port", port);
    // First, because this needs no space on the state directory's disk.
    const Status for_units = write_file_atomically(
        nfs_env_path(options), port.empty() ? "" : std::string(kPortAssignment) + port + "\n", 0644,
        Flush::No);
    CFSGATE_TRY(write_file_atomically(options.state_directory + "/" + kInstanceFile, text, 0600,
                                      Flush::No));
    return for_units;
}

std::optional<std::uint16_t> last_export_port(const Options& options) {
    const auto text = read_small_file(nfs_env_path(options));
    if (!text) return options.nfs.on ? std::optional(options.nfs.port) : std::nullopt;
    if (!text->starts_with(kPortAssignment)) return std::nullopt;
    std::uint16_t port = 0;
    std::from_chars(text->data() + kPortAssignment.size(), text->data() + text->size(), port);
    return port;
}

}  // namespace cfsgate::gateway::daemon
