// SPDX-License-Identifier: Apache-2.0
#include "clients/commands/cluster/options.h"

#include <algorithm>
#include <array>
#include <utility>

#include "clients/cluster/formats/links.h"
#include "store/base/text.h"

namespace cfsgate::clients {
namespace {

constexpr Option link(const char* name, const char* help) {
    return {.name = name, .value = "ADDRESS", .help = help};
}
constexpr std::array kLinks{
    link("link0", "node address on link 0"), link("link1", "node address on link 1"),
    link("link2", "node address on link 2"), link("link3", "node address on link 3"),
    link("link4", "node address on link 4"), link("link5", "node address on link 5"),
    link("link6", "node address on link 6"), link("link7", "node address on link 7"),
};
static_assert(kLinks.size() == kLinksMax);

struct RenamedProblem {
    const char* problem;
    const char* allow;
};
constexpr std::array kRenamedProblems{
    RenamedProblem{"apart", "split-brain-risk"},
    RenamedProblem{"power", "unfenced-node"},
    RenamedProblem{"gone", "unreachable-cluster"},
};

struct CheckHelp {
    const char* name;
    const char* commands;  ///< the last word of each
    const char* condition;
};
constexpr const char* kReloadingCommands =
    "addnode delnode edit link-add link-address link-priority link-remove qdevice-remove "
    "qdevice-setup rekey remove rename-node votes";
constexpr auto kCheckHelp = std::to_array<CheckHelp>({
    {"absent", "rekey remove", "a member is offline and could not rejoin with its old authkey"},
    {"address", "create join link-add link-address",
     "the address is not configured on the host, or the host cannot be queried"},
    {"ceph", "rename-node", "ceph.conf refers to the node"},
    {"clock", "join", "the clocks differ by more than 5 seconds"},
    {"daemon", "clean", "the daemon does not respond, so the cluster's state is unknown"},
    {"dependencies", "join",
     "with --keep-guests, a guest needs configuration that is not imported"},
    {"guests", "join remove rename-node",
     "the node's guest configurations would be left behind or deleted"},
    {"ha", "clean create delnode edit join leave remove rename-node",
     "the watchdog could fence a node, or a departing node runs HA resources"},
    {"key", kReloadingCommands,
     "a node has a different authkey on disk, as after an interrupted rekey"},
    {"latency, loss, mtu", "join", "a link works, but not well enough for corosync"},
    {"leftovers", "create join", "files of another cluster in /etc/corosync would be overwritten"},
    {"member", "join", "the node belongs to another cluster, which would not be notified"},
    {"name", "qdevice-setup", "the server already serves a cluster with this name"},
    {"network", "join", "a link passes no packets in one or both directions"},
    {"odd", "qdevice-setup", "the number of nodes is odd"},
    {"outdated", "edit",
     "the file has a lower config_version than the cluster, and another node list or quorum "
     "section"},
    {"proxmox-syntax", "edit", "Proxmox VE could not read the file, as with key:value"},
    {"references", "remove rename-node",
     "a file refers to the node in a form that cannot be edited safely"},
    {"refused", kReloadingCommands, "a node's corosync would reject the new configuration"},
    {"running", "join rename-node",
     "a guest that is renumbered, or whose node is renamed, is running"},
    {"sdn-lock", "remove rename-node", "an API client holds the SDN lock"},
    {"space", "join", "the state directory has less than 256 MiB free"},
    {"split-brain-risk", "force-quorum", "the missing nodes may still be running"},
    {"ssh", "edit link-add link-address link-priority link-remove",
     "a node is unreachable over SSH, so a rollback could fail"},
    {"storage:NAME", "leave clean", "both sides would continue to use this storage"},
    {"timeouts", "join", "with the new node, detecting a failure would take more than 30 seconds"},
    {"unfenced-node", "recover", "the dead node may still be powered on"},
    {"unknown-setting", "edit", "corosync does not know a key or section"},
    {"unreachable-cluster", "clean", "other members may still be running"},
});

}  // namespace

HelpList preflight_help(const Command& command) {
    const std::string word = command.name.substr(command.name.rfind(' ') + 1);
    HelpList list{.title = "Preflight checks that --allow overrides"};
    for (const CheckHelp& check : kCheckHelp) {
        if (std::ranges::count(split_words(check.commands), word) > 0)
            list.entries.emplace_back(check.name, check.condition);
    }
    return list;
}

std::vector<Option> change_options(std::vector<Option> own) {
    own.insert(own.end(), {kDryRun, kAllow, kCorosyncConf});
    return own;
}

std::vector<Option> restart_options(std::vector<Option> own) {
    own.push_back(kRestHa);
    return change_options(std::move(own));
}

std::vector<Option> member_options(std::vector<Option> own) {
    own.insert(own.end(), kLinks.begin(), kLinks.end());
    own.insert(own.end(), {kNodeId, kVotes});
    return change_options(std::move(own));
}

std::string allow_name(const std::string& problem) {
    for (const RenamedProblem& renamed : kRenamedProblems) {
        if (problem == renamed.problem) return renamed.allow;
    }
    return problem;
}

std::vector<std::string> allowed_problems(const Arguments& arguments) {
    std::vector<std::string> names = arguments.texts(kAllow);
    for (const RenamedProblem& renamed : kRenamedProblems) {
        std::ranges::replace(names, std::string(renamed.allow), std::string(renamed.problem));
    }
    return names;
}

Result<Links> links_of(const Arguments& arguments) {
    std::map<unsigned, std::string> given;
    for (unsigned number = 0; number < kLinks.size(); ++number) {
        if (arguments.has(kLinks[number])) given[number] = arguments.text(kLinks[number]);
    }
    return read_links(given);
}

}  // namespace cfsgate::clients
