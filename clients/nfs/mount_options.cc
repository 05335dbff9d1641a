// SPDX-License-Identifier: Apache-2.0
#include "clients/nfs/mount_options.h"

#include <cstring>
#include <sstream>

#include "gateway/api/mount_options.h"

namespace cfsgate::clients {
namespace {

bool is_v6(const std::string& address) { return address.find(':') != std::string::npos; }

}  // namespace

std::string mount_source(const LocalExport& from) {
    const std::string& address = from.address;
    return (is_v6(address) ? "[" + address + "]" : address) + ":/etc/pve";
}

std::string mount_options(const LocalExport& from) {
    const bool knows_noalignwrite = ::strverscmp(from.kernel_release.c_str(), "6.12") >= 0;
    std::string options;
    std::istringstream defaults(gateway::default_nfs_options(from.port));
    for (std::string option; std::getline(defaults, option, ',');) {
        // `sloppy` would hide mistakes in the user's options.
        if (option == "sloppy" || (option == "noalignwrite" && !knows_noalignwrite)) continue;
        if (option.ends_with("proto=tcp") && is_v6(from.address)) option += "6";
        options += (options.empty() ? "" : ",") + option;
    }
    if (from.read_only) options += ",ro";
    for (const std::string& extra : from.options) options += "," + extra;
    return options;
}

std::vector<std::string> mount_command(const LocalExport& from, const std::string& place) {
    return {"mount", "-t", "nfs", "-o", mount_options(from), mount_source(from), place};
}

}  // namespace cfsgate::clients
