// SPDX-License-Identifier: Apache-2.0
#include "clients/commands/cluster/remaining_mentions.h"

#include <utility>

#include "clients/cluster/formats/saved_qdevice.h"
#include "clients/cluster/plans/mentions.h"
#include "clients/terminal/output.h"
#include "store/pve/hosts_file.h"

namespace cfsgate::clients {
namespace {

Status read_tree_directory(const TreeFiles& tree, const std::string& directory, pve::Files& files) {
    for (const TreeFiles::Item& item : CFSGATE_TRY(tree.list(directory))) {
        // The virtual files begin with a dot.
        if (directory.empty() && item.name.starts_with('.')) continue;
        const std::string path = (directory.empty() ? "" : directory + "/") + item.name;
        // Only the QDevice's section of that copy of corosync.conf is ever used.
        if (path == saved_qdevice::kConfiguration) continue;
        if (item.is_directory) {
            CFSGATE_TRY(read_tree_directory(tree, path, files));
            continue;
        }
        auto text = tree.read_virtual(path);
        if (!text) text = tree.read(path);  // slower, but it accepts a file that was just deleted
        files[path] = CFSGATE_TRY(std::move(text));
    }
    return {};
}

}  // namespace

std::vector<std::string> remaining_mentions(LocalNode& local, const std::vector<std::string>& nodes,
                                            const std::string& new_name, const Plan& pending) {
    std::vector<std::string> warnings;
    pve::Files files;
    if (const Status read = read_tree_directory(local.tree(), "", files); !read)
        warnings.push_back("cannot search /etc/pve for the old name: " + read.error().detail);
    for (const std::string path : {pve::kHostsFile, "/etc/mailname", "/etc/postfix/main.cf"}) {
        if (auto text = local.read_file(path)) {
            files[path] = std::move(*text);
        } else if (text.error().code != Errno::NotFound) {
            warnings.push_back("cannot search " + path +
                               " for the old name: " + text.error().detail);
        }
    }
    files = files_after(std::move(files), pending);
    // A rename ends with `updatecerts`, which publishes the host key under the new name.
    if (!new_name.empty() && !pending.steps.empty()) files.erase(host_key_file(new_name));
    std::vector<std::string> others{new_name};
    for (const ListedNode& member : members_in(files["corosync.conf"]))
        others.push_back(member.name);
    for (const std::string& node : nodes) {
        std::vector<std::string> in_tree;
        std::vector<std::string> on_host;
        for (const std::string& path : files_mentioning(files, node, others))
            (path.starts_with('/') ? on_host : in_tree).push_back(path);
        const std::string rest = " still contain '" + node + "'; edit those that mean that node: ";
        if (!in_tree.empty())
            warnings.push_back("these files in /etc/pve" + rest + joined(in_tree));
        if (!on_host.empty())
            warnings.push_back("these files of this host" + rest + joined(on_host));
    }
    return warnings;
}

}  // namespace cfsgate::clients
