// SPDX-License-Identifier: Apache-2.0
#include "gateway/daemon/instance.h"

#include "store/base/config_file.h"
#include "store/base/files.h"
#include "store/base/instance_file.h"

namespace cfsgate::gateway::daemon {

Status write_instance_file(const Options& options, const std::string& nfs_addresses) {
    std::string text = "# Written by cfsgated at each start, for cfsgate --instance.\n";
    const auto add = [&](const char* key, const std::string& value) {
        text += std::string(key) + " = " + quote_config_value(value) + "\n";
    };
    add("control", options.control);
    add("mount", options.mount_point);
    add("pid-file", options.pid_file);
    add("corosync-conf", options.corosync_conf);
    // The port of the first address, which is that of IPv4: with port 0 each address has its own.
    const std::string first = nfs_addresses.substr(0, nfs_addresses.find(' '));
    if (!first.empty()) {
        add("nfs-port", first.substr(first.rfind(':') + 1));
    } else if (options.nfs.on && options.nfs.port != 0) {
        add("nfs-port", std::to_string(options.nfs.port));  // it begins when the port is free
    }
    return write_file_atomically(options.state_directory + "/" + kInstanceFile, text, 0600,
                                 Flush::No);
}

}  // namespace cfsgate::gateway::daemon
