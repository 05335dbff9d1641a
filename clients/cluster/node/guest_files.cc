// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/node/guest_files.h"

#include <unistd.h>

#include <utility>

namespace cfsgate::clients {

Result<std::vector<Guest>> look_at_guests(const TreeFiles& tree, const std::string& node) {
    constexpr std::string_view kSuffix = ".conf";
    std::vector<Guest> guests;
    for (const char* const folder : {"qemu-server", "lxc"}) {
        const std::string directory = "nodes/" + node + "/" + folder;
        const auto items = tree.list(directory);
        if (!items && items.error().code == Errno::NotFound) continue;
        CFSGATE_TRY(items);
        for (const TreeFiles::Item& item : *items) {
            if (item.is_directory || !item.name.ends_with(kSuffix)) continue;
            Guest guest;
            guest.id = item.name.substr(0, item.name.size() - kSuffix.size());
            guest.folder = folder;
            guest.configuration = CFSGATE_TRY(tree.read(directory + "/" + item.name));
            guest.firewall = CFSGATE_TRY(tree.read(firewall_file_of(guest.id)));
            guests.push_back(std::move(guest));
        }
    }
    return guests;
}

bool runs_here(const Guest& guest) {
    const std::string mark = guest.folder == "lxc" ? "/sys/fs/cgroup/lxc/" + guest.id
                                                   : "/run/qemu-server/" + guest.id + ".pid";
    return ::access(mark.c_str(), F_OK) == 0;
}

}  // namespace cfsgate::clients
