// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/node/guest_files.h"

#include <unistd.h>

#include <utility>

#include "clients/cluster/formats/lists.h"
#include "store/model/path.h"
#include "store/pve/firewall.h"

namespace cfsgate::clients {
namespace {

Result<std::vector<std::string>> item_names_in(const TreeFiles& tree, const std::string& directory,
                                               bool of_directories) {
    std::vector<std::string> names;
    const auto items = tree.list(directory);
    if (!items && items.error().code == Errno::NotFound) return names;
    for (const TreeFiles::Item& item : CFSGATE_TRY(items)) {
        if (item.is_directory == of_directories) names.push_back(item.name);
    }
    return names;
}

}  // namespace

Result<std::vector<std::string>> file_names_in(const TreeFiles& tree,
                                               const std::string& directory) {
    return item_names_in(tree, directory, false);
}

Result<std::vector<std::string>> directory_names_in(const TreeFiles& tree,
                                                    const std::string& directory) {
    return item_names_in(tree, directory, true);
}

Result<std::vector<Guest>> look_at_guests(const TreeFiles& tree, const std::string& node) {
    std::vector<Guest> guests;
    // TreeFiles::read() would list each directory again for every guest.
    const auto rules = CFSGATE_TRY(file_names_in(tree, "firewall"));
    for (const char* const folder : {pve::kVmDirectory, pve::kContainerDirectory}) {
        const auto names = CFSGATE_TRY(file_names_in(tree, "nodes/" + node + "/" + folder));
        for (const std::string& name : names) {
            const auto vmid = parse_guest_file_name(name);
            if (!vmid) continue;
            Guest guest{std::to_string(*vmid), folder, ""};
            guest.configuration = CFSGATE_TRY(tree.read_virtual(guest.path_on(node)));
            if (contains(rules, guest.id + ".fw")) {
                guest.firewall = CFSGATE_TRY(tree.read_virtual(pve::firewall_file_of(guest.id)));
            }
            guests.push_back(std::move(guest));
        }
    }
    return guests;
}

Result<pve::Files> read_referring_files(const TreeFiles& tree, const std::string& node) {
    std::vector<std::string> paths = pve::referring_files(node);
    paths.emplace_back(pve::kSdnTokenFile);
    pve::Files files;
    for (const std::string& path : paths) {
        std::string text = CFSGATE_TRY(tree.read(path));
        if (!text.empty()) files[path] = std::move(text);
    }
    return files;
}

bool runs_here(const Guest& guest) {
    const std::string mark = guest.is_container() ? "/sys/fs/cgroup/lxc/" + guest.id
                                                  : "/run/qemu-server/" + guest.id + ".pid";
    return ::access(mark.c_str(), F_OK) == 0;
}

}  // namespace cfsgate::clients
