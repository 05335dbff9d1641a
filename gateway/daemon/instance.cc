// SPDX-License-Identifier: Apache-2.0
#include "gateway/daemon/instance.h"

#include <filesystem>
#include <sstream>
#include <string_view>

#include "store/base/config_file.h"
#include "store/base/files.h"
#include "store/base/instance_file.h"
#include "store/base/numbers.h"

namespace cfsgate::gateway::daemon {
namespace {

constexpr std::string_view kPortAssignment = "CFSGATE_NFS_PORT=";
constexpr std::string_view kFormerPortComment = "# former port: ";

std::string nfs_env_path(const Options& options) {
    return std::filesystem::path(options.control).replace_filename("nfs.env");
}

/// The port after `prefix`, if `line` has one.
std::optional<std::uint16_t> port_after(std::string_view prefix, std::string_view line) {
    if (!line.starts_with(prefix)) return std::nullopt;
    return leading_number<std::uint16_t>(line.substr(prefix.size()));
}

std::string setting_line(const char* key, const std::string& value) {
    return std::string(key) + " = " + quote_config_value(value) + "\n";
}

/// Writes the settings that every daemon has, and the lines in `more`.
Status record_instance(const Options& options, const std::string& node, const std::string& more) {
    std::string text = "# Written by cfsgated at each start, for cfsgate --instance.\n" +
                       setting_line("node-name", node) + setting_line("control", options.control) +
                       more;
    for (const std::string& pattern : options.history_ignore)
        text += setting_line("history-ignore", pattern);
    for (const std::string& pattern : options.export_show)
        text += setting_line("export-show", pattern);
    return write_file_atomically(options.state_directory + "/" + kInstanceFile, text, 0600,
                                 Flush::No);
}

}  // namespace

std::optional<std::uint16_t> export_port(const NfsOptions& options, const std::string& addresses) {
    // The port of the first address, which is that of IPv4: with port 0 each address has its own.
    const std::string first = addresses.substr(0, addresses.find(' '));
    if (!first.empty()) return port_after(":", first.substr(first.rfind(':')));
    // The export starts when the port becomes free.
    return options.on && options.port != 0 ? std::optional(options.port) : std::nullopt;
}

Status write_instance_file(const Options& options, const std::string& node,
                           std::optional<std::uint16_t> port,
                           const std::set<std::uint16_t>& former) {
    std::string text = setting_line("mount", options.mount_point) +
                       setting_line("pid-file", options.pid_file) +
                       setting_line("corosync-conf", options.corosync_conf);
    if (options.mount_type == MountType::None) text += setting_line("mount-type", "none");
    std::string environment;
    if (port) {
        text += setting_line("nfs-port", std::to_string(*port));
        environment = std::string(kPortAssignment) + std::to_string(*port) + "\n";
    }
    for (const std::uint16_t one : former)
        environment += std::string(kFormerPortComment) + std::to_string(one) + "\n";
    // First, because this needs no space on the state directory's disk.
    const Status for_units =
        write_file_atomically(nfs_env_path(options), environment, 0644, Flush::No);
    CFSGATE_TRY(record_instance(options, node, text));
    return for_units;
}

Status write_shadow_instance_file(const Options& options, const std::string& node) {
    return record_instance(options, node, "");
}

std::set<std::uint16_t> recorded_export_ports(const Options& options) {
    std::set<std::uint16_t> ports;
    const auto text = read_small_file(nfs_env_path(options));
    if (!text && options.nfs.on) ports.insert(options.nfs.port);
    std::istringstream lines(text.value_or(""));
    for (std::string line; std::getline(lines, line);) {
        for (const std::string_view prefix : {kPortAssignment, kFormerPortComment}) {
            if (const auto port = port_after(prefix, line)) ports.insert(*port);
        }
    }
    return ports;
}

}  // namespace cfsgate::gateway::daemon
