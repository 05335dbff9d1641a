// SPDX-License-Identifier: Apache-2.0
#include "clients/nfs/mount_options.h"

#include <cstring>

namespace cfsgate::clients {
namespace {

bool is_v6(const std::string& address) { return address.find(':') != std::string::npos; }

}  // namespace

std::string mount_source(const LocalExport& from) {
    const std::string& address = from.address;
    return (is_v6(address) ? "[" + address + "]" : address) + ":/etc/pve";
}

std::string mount_options(const LocalExport& from) {
    const std::string port = std::to_string(from.port);
    const std::string protocol = is_v6(from.address) ? "tcp6" : "tcp";
    std::string options =
        "vers=3,proto=" + protocol + ",port=" + port + ",mountvers=3,mountproto=" + protocol +
        ",mountport=" + port +
        ",nolock,hard,timeo=600,retrans=2,retry=0,resvport,sec=sys,actimeo=0,sync";
    // srv-pve.mount uses `sloppy` instead, which would hide mistakes in the user's options here.
    if (::strverscmp(from.kernel_release.c_str(), "6.12") >= 0) options += ",noalignwrite";
    options += ",nosuid,nodev";
    if (from.read_only) options += ",ro";
    for (const std::string& extra : from.options) options += "," + extra;
    return options;
}

std::vector<std::string> mount_command(const LocalExport& from, const std::string& place) {
    return {"mount", "-t", "nfs", "-o", mount_options(from), mount_source(from), place};
}

}  // namespace cfsgate::clients
