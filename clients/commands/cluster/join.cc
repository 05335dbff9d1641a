// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/plans/join.h"

#include <algorithm>
#include <chrono>
#include <utility>
#include <variant>

#include "clients/cluster/executor/inspection.h"
#include "clients/cluster/executor/procedures.h"
#include "clients/cluster/formats/cluster_facts.h"
#include "clients/cluster/formats/join_text.h"
#include "clients/cluster/node/guest_files.h"
#include "clients/cluster/node/ssh.h"
#include "clients/cluster/plans/steps.h"
#include "clients/commands/cluster/cluster_commands.h"
#include "clients/commands/cluster/options.h"
#include "clients/commands/cluster/run.h"
#include "clients/commands/command_table.h"
#include "clients/terminal/question.h"
#include "store/pve/storage_config.h"

namespace cfsgate::clients {
namespace {

constexpr Option kKeepGuests{
    .name = "keep-guests",
    .help = "import this node's guests with their storages, credentials and backup jobs"};
constexpr Option kRenumber{
    .name = "renumber",
    .help = "assign new VMIDs to guests without volumes if the cluster already uses theirs"};

constexpr Option kWeb{
    .name = "web",
    .help = "authenticate to the Proxmox VE API with the root password instead of using SSH"};
constexpr Option kFingerprint{
    .name = "fingerprint",
    .value = "SHA256",
    .help = "with --web: expected fingerprint of the certificate of HOST"};

/// The operand of the command.
struct NamedMember {
    std::string host;
    std::string fingerprint = {};  ///< of its certificate; empty: unknown
    std::optional<Invitation> token = {};
};

/// `text` is a host, a join token, or the join information of `cluster join-info` or the web interface.
Result<NamedMember> member_named(const std::string& text, Environment& environment) {
    constexpr std::size_t kHostNameMax = 253;
    if (is_invitation(text)) {
        const Invitation token = CFSGATE_TRY(read_invitation(text));
        const std::string name = environment.local().installation().name;
        if (token.node != name)
            return fail(Errno::Invalid,
                        "the join token is for " + token.node + ", but this node is " + name);
        if (token.until <= environment.clock().wall_time()) {
            return fail(Errno::Invalid,
                        "the join token has expired; create a new one on a member: cfsgate cluster "
                        "invite " +
                            token.node);
        }
        return NamedMember{token.cluster, "", token};
    }
    if (const auto information = read_join_text(text))
        return NamedMember{information->address, information->fingerprint};
    if (!text.empty() && text.size() <= kHostNameMax && text.front() != '-' &&
        text.find(' ') == std::string::npos)
        return NamedMember{without_root_user(text)};
    return fail(
        Errno::Invalid,
        "expected a host name, a join token or complete join information: " + text.substr(0, 40));
}

/// This host, and its tree if its daemon is stopped.
struct Joining {
    ClusterState state;
    std::optional<store::MemoryTree> tree = {};
};

/// A daemon that is starting or stopping holds the store but does not respond.
Result<Joining> inspect_joining_host(Environment& environment) {
    constexpr std::chrono::seconds kDaemonTimeout{60};
    Joining joining;
    const std::string busy = wait_until(environment.clock(), kDaemonTimeout, [&]() -> std::string {
        joining.state = inspect_cluster(environment);
        if (joining.state.has_daemon()) return "";
        auto tree = environment.local().offline_tree();
        if (!tree && tree.error().code == Errno::Busy) return tree.error().detail;
        if (tree) {
            add_own_tree(joining.state, *tree);
            joining.tree = std::move(*tree);
        } else {
            joining.state.guests_error = tree.error().detail;
        }
        return "";
    });
    if (busy.empty()) return joining;
    const std::string& unit = joining.state.local.unit;
    return fail(Errno::Busy, "the daemon does not respond, and its store is in use: " + busy +
                                 "; first run: systemctl restart " +
                                 (unit.empty() ? "cfsgated" : unit));
}

Result<OwnGuests> look_at_own_guests(LocalNode& local, const Joining& joining) {
    const std::string& node = joining.state.local.name;
    if (joining.tree) {
        return with_dependencies(guests_in(*joining.tree, node), [&](const std::string& path) {
            return text_in(*joining.tree, path);
        });
    }
    const TreeFiles tree = local.tree();
    return with_dependencies(CFSGATE_TRY(look_at_guests(tree, node)),
                             [&](const std::string& path) { return tree.read(path); });
}

/// Those of this host, or of a join that was interrupted when its tree was gone already.
Result<std::optional<OwnGuests>> guests_to_keep(const Arguments& arguments, LocalNode& local,
                                                const Joining& joining) {
    const ClusterState& state = joining.state;
    const auto saved = local.read_file(kSavedGuests);
    const bool goes_on = saved && (state.configuration || state.guests.empty());
    if (!goes_on && (!arguments.has(kKeepGuests) || state.configuration))
        return std::optional<OwnGuests>();
    OwnGuests own = goes_on ? CFSGATE_TRY(read_own_guests(*saved))
                            : CFSGATE_TRY(look_at_own_guests(local, joining));
    if (goes_on && state.configuration)
        leave_missing(own, CFSGATE_TRY(look_at_own_guests(local, joining)).guests);
    for (Guest& guest : own.guests) guest.runs = local.is_running(guest);
    return std::optional(std::move(own));
}

/// The daemon accepts writes after the inspection, so its store is read again once it has stopped.
StepGuard guard_of_guests(Environment& environment, const ClusterState& state,
                          const std::optional<OwnGuests>& own) {
    // The store is a copy of a cluster's, or --allow guests has given up its guests.
    if (state.configuration || !state.guests_error.empty() || (!own && !state.guests.empty()))
        return {};
    return [&](const Action& action) -> Status {
        if (!action.is<EmptyStore>()) return {};
        auto tree = CFSGATE_TRY(environment.local().offline_tree());
        const auto now =
            CFSGATE_TRY(look_at_own_guests(environment.local(), {state, std::move(tree)}));
        return check_unchanged(own && !own->is_saved ? *own : OwnGuests(), now);
    };
}

std::map<std::string, std::string> ways_to_storages(LocalNode& local, const std::string& storages) {
    std::map<std::string, std::string> ways;
    for (const auto& [name, storage] : pve::parse_storages(storages)) {
        const std::string server = storage.setting("server");
        if (server.empty()) continue;
        if (const auto address = local.source_address(server)) ways[name] = *address;
    }
    return ways;
}

struct Contacted {
    JoinContact peer;
    std::unique_ptr<JoinEndpoint> endpoint;
};

Result<Contacted> contact_at(Environment& environment, const std::string& host,
                             const JoinAddress& address) {
    Contacted contacted;
    contacted.endpoint = CFSGATE_TRY(environment.connect(address));
    contacted.peer.host = host;
    auto info = contacted.endpoint->info();
    if (info) {
        contacted.peer.info = std::move(*info);
    } else {
        contacted.peer.error = info.error().detail;
    }
    return contacted;
}

/// Uses the token, or SSH, or the API if that is requested or SSH fails and the fingerprint is known.
Result<Contacted> contact_member(const Arguments& arguments, Environment& environment,
                                 const NamedMember& named) {
    if (named.token) {
        Contacted invited = CFSGATE_TRY(contact_at(environment, named.host, *named.token));
        if (!invited.peer.error.empty()) return fail(Errno::InputOutput, invited.peer.error);
        return invited;
    }
    const std::string given = arguments.text(kFingerprint);
    const ApiAddress api{named.host, given.empty() ? named.fingerprint : given};
    if (!given.empty() || arguments.has(kWeb)) return contact_at(environment, named.host, api);
    Contacted by_ssh = CFSGATE_TRY(contact_at(environment, named.host, SshAddress{named.host}));
    if (by_ssh.peer.error.empty() || named.fingerprint.empty()) return by_ssh;
    auto by_api = contact_at(environment, named.host, api);
    if (by_api) return by_api;
    by_ssh.peer.error += "; " + by_api.error().detail;
    return by_ssh;
}

Result<NewMember> requested_member(const Arguments& arguments, const ClusterState& state,
                                   const JoinContact& peer) {
    NewMember wanted;
    wanted.name = state.local.name;
    if (arguments.has(kNodeId)) wanted.id = arguments.number(kNodeId);
    wanted.votes = arguments.number(kVotes);
    wanted.links = CFSGATE_TRY(links_of(arguments));
    if (!wanted.links.empty()) return wanted;
    // A member that was offline returns as it is listed.
    const std::vector<ListedNode> members = members_in(peer.info.configuration.value_or(""));
    if (const ListedNode* const listed = find_member(members, wanted.name)) {
        for (const auto& [number, address] : listed->addresses) wanted.links[number] = {address};
        wanted.votes = std::max(wanted.votes, listed->votes);
    }
    if (wanted.links.empty() && !state.local.addresses.empty())
        wanted.links[0] = {state.local.addresses[0]};
    return wanted;
}

}  // namespace

Result<int> run_cluster_join(const Arguments& arguments, Environment& environment) {
    const auto text = read_token(arguments.operands[0], "join token", [](std::string_view line) {
        return read_invitation(line) || read_join_text(line);
    });
    if (!text) return refuse(arguments, text.error().detail);
    const auto named = member_named(*text, environment);
    if (!named) return refuse(arguments, named.error().detail);
    const auto alone = CFSGATE_TRY(environment.lock_host());
    const auto joining = CFSGATE_TRY(inspect_joining_host(environment));
    const ClusterState& state = joining.state;
    auto contacted = CFSGATE_TRY(contact_member(arguments, environment, *named));
    JoinContact& peer = contacted.peer;
    peer.ways_to_storages = ways_to_storages(environment.local(), peer.info.storages);
    // This host's own firewall drops the probe too. Without a daemon, its state is unknown.
    peer.info.has_firewall =
        peer.info.has_firewall ||
        enables_firewall(environment.local().tree().read(kClusterFirewallFile).value_or(""));
    const auto wanted = requested_member(arguments, state, peer);
    if (!wanted) return refuse(arguments, wanted.error().detail);
    if (!state.member && peer.error.empty())
        peer.network = environment.probe_network(*contacted.endpoint, peer.info, *wanted);
    const auto own = CFSGATE_TRY(guests_to_keep(arguments, environment.local(), joining));
    std::optional<KeptGuests> guests;
    if (own) {
        const TakenIds taken = arguments.has(kRenumber) ? TakenIds::Renumber : TakenIds::Refuse;
        const GuestWorld world{peer.info.vmids, peer.info.storages, peer.info.datacenter};
        guests = keep_guests(state.local.name, *own, world, taken);
    }
    Plan plan = plan_join(state, peer, *wanted, guests);
    // Last, so that the earlier steps can be repeated with the same token.
    if (named->token) plan.steps.push_back(committed(RevokeJoinToken{state.local.name}));
    return run_host_change(arguments, environment, joining_state(state, peer), std::move(plan),
                           contacted.endpoint.get(), guard_of_guests(environment, state, own));
}

const DeclaredCommand kClusterJoinCommand({
    .name = "cluster join",
    .operands = "HOST",
    .summary = "Join this node to an existing cluster",
    .description =
        "Replaces the contents of /etc/pve on this node with the cluster's, and keeps the previous "
        "store in the state directory. HOST is a member that root can reach over SSH, a join token "
        "from \"cfsgate cluster invite\", or the join information. Use \"-\" to read it from "
        "standard input.",
    .examples = {"cfsgate cluster join 192.0.2.1",
                 "cfsgate cluster join 192.0.2.1 --keep-guests --dry-run",
                 "cfsgate cluster join -"},
    .options = member_options({kWeb, kFingerprint, kKeepGuests, kRenumber, kRestHa}),
    .run = on_this_host<run_cluster_join>,
    .listed = {Section::Membership, 2},
    .help_list = preflight_help,
});

}  // namespace cfsgate::clients
