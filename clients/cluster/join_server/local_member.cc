// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/join_server/local_member.h"

#include <vector>

#include "clients/cluster/formats/cluster_facts.h"
#include "clients/cluster/node/tree_files.h"
#include "clients/host/command_process.h"
#include "clients/instance/status_client.h"

namespace cfsgate::clients {

LocalMember::LocalMember(const std::string& node, std::string control)
    : CommandJoinEndpoint(
          node,
          [](const std::vector<std::string>& words) { return read_program(words, kChangeTimeout); },
          MemberSoftware::Cfsgate),
      control_(std::move(control)) {}

Result<JoinInfo> LocalMember::info() {
    const StatusAnswer answer = ask_status(control_);
    if (!answer.status) return fail(Errno::TryAgain, answer.error.text);
    const TreeFiles tree(control_);
    JoinInfo info = join_info_of(*answer.status);
    info.suspends_qdevice = true;
    if (std::string text = CFSGATE_TRY(tree.read("corosync.conf")); !text.empty()) {
        info.configuration = std::move(text);
    }
    info.vmids = vmids_in_vmlist(CFSGATE_TRY(tree.read(".vmlist")));
    info.storages = CFSGATE_TRY(tree.read("storage.cfg"));
    info.datacenter = CFSGATE_TRY(tree.read("datacenter.cfg"));
    info.has_firewall = enables_firewall(CFSGATE_TRY(tree.read(kClusterFirewallFile)));
    return info;
}

}  // namespace cfsgate::clients
