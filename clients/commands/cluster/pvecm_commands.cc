// SPDX-License-Identifier: Apache-2.0
#include "clients/commands/cluster/pvecm_commands.h"

#include "clients/cluster/formats/configuration.h"
#include "store/base/help_text.h"

namespace cfsgate::clients {
namespace {

std::vector<PvecmOption> with_pvecm_member_options(std::vector<PvecmOption> options) {
    options.push_back({"nodeid", "<integer>", "node ID (default: the lowest unused ID)"});
    options.push_back({"votes", "<integer>", "number of votes for the node (default: 1)"});
    for (unsigned link = 0; link < kLinksMax; ++link) {
        const std::string number = std::to_string(link);
        options.push_back({"link" + number, "[address=]<IP>[,priority=<integer>]",
                           "node address on link " + number});
    }
    return options;
}

std::vector<PvecmCommand> make_pvecm_commands() {
    using More = PvecmCommand::More;
    const PvecmOption force{"force", "", "continue if the node is already listed or has guests"};
    return {
        {"qdevice remove", "cluster qdevice-remove", "", "Remove the QDevice"},
        {"qdevice setup",
         "cluster qdevice-setup",
         "address",
         "Add a QDevice, after copying root's SSH key to the QNetd server",
         {{"force", "", "allow an odd number of nodes"},
          {"network", "<CIDR>", "ignored, as in Proxmox VE"}}},
        {"addnode", "cluster addnode", "node", "Add a node to the node list; used by 'pvecm add'",
         with_pvecm_member_options(
             {force,
              {"apiversion", "<integer>", "ignored"},
              {"new_node_ip", "<IP>", "address to use if no link is given"}})},
        {"apiver", "", "", "Print the version of the join protocol"},
        {"create", "cluster create", "clustername", "Create a cluster with this node",
         with_pvecm_member_options({{"token-coefficient", "<integer>",
                                     "milliseconds that each node adds to the token timeout"}})},
        {"delnode",
         "cluster delnode",
         "node",
         "Remove a node from the node list",
         {},
         More::Accepted},
        {"add", "cluster join", "hostname", "Join the cluster of an existing member",
         with_pvecm_member_options(
             {force,
              {"fingerprint", "<SHA-256>", "expected fingerprint of the member's certificate"},
              {"use_ssh", "", "copy root's SSH key and join over SSH instead of the API"}})},
        {"expected", "cluster expected", "expected", "Set corosync's expected votes"},
        {"keygen", "cluster keygen", "filename", "Generate a corosync authkey file"},
        {"mtunnel",
         "cluster mtunnel",
         "",
         "Provide the receiving end of a guest migration; used by Proxmox VE",
         {{"get_migration_ip", "", "print this node's address in the migration network"},
          {"migration_network", "<CIDR>", "migration network (default: from datacenter.cfg)"},
          {"run-command", "", "run the arguments as a command connected to a TCP socket"}},
         More::Documented},
        {"nodes", "cluster nodes", "", "List the nodes in the current corosync membership"},
        {"status", "cluster status", "", "Show corosync's quorum and membership"},
        {"updatecerts",
         "cluster updatecerts",
         "",
         "Wait for quorum, then create or renew this node's keys and certificates",
         {{"force", "", "issue a new node certificate even if the current one is valid"},
          {"silent", "", "print only errors, and succeed if there is no quorum"},
          {"unmerge-known-hosts", "", "ignored"}}},
        {"ca rotate", "cluster rotate-ca", "", "Replace the cluster CA", {}, More::None, true},
        {"help",
         "",
         "",
         "Show help for all commands or for one",
         {{"verbose", "", "describe the options"}},
         More::Documented},
    };
}

}  // namespace

const std::vector<PvecmCommand>& pvecm_commands() {
    static const std::vector<PvecmCommand> commands = make_pvecm_commands();
    return commands;
}

std::string pvecm_synopsis(const PvecmCommand& command) {
    std::string text = "pvecm " + command.name + " ";
    if (!command.operand.empty()) text += "<" + command.operand + ">";
    if (command.more == PvecmCommand::More::Documented) text += "[<extra-args>]";
    return command.options.empty() ? text : text + " [OPTIONS]";
}

std::string pvecm_description(const PvecmCommand& command) {
    constexpr std::size_t kHelpColumn = 13;
    std::string text = pvecm_synopsis(command) + "\n\n  " + command.summary + ".\n\n";
    for (const PvecmOption& option : command.options) {
        text += "  --" + option.name + " " + (option.value.empty() ? "<boolean>" : option.value) +
                "\n" + wrap_help(option.help, "", kHelpColumn);
    }
    return command.options.empty() ? text : text + "\n";
}

std::string pvecm_usage(std::string_view group, bool verbose) {
    std::string text = "USAGE: pvecm <COMMAND> [ARGS] [OPTIONS]\n\n";
    for (const PvecmCommand& command : pvecm_commands()) {
        if (!group.empty() && !command.name.starts_with(std::string(group) + " ")) continue;
        text += verbose ? pvecm_description(command) : "       " + pvecm_synopsis(command) + "\n";
    }
    return text;
}

}  // namespace cfsgate::clients
