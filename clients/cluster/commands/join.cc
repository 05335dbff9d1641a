// SPDX-License-Identifier: Apache-2.0
// Makes this node a member of a cluster that runs. It has no vote until it has the cluster's tree, so
// that nothing that goes wrong before can cost the others their quorum.
#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <ctime>
#include <thread>
#include <utility>

#include "clients/cluster/commands/options.h"
#include "clients/cluster/executor/run.h"
#include "clients/cluster/formats/invitation.h"
#include "clients/cluster/formats/join_text.h"
#include "clients/cluster/formats/lists.h"
#include "clients/cluster/formats/section_text.h"
#include "clients/cluster/model/preflight.h"
#include "clients/cluster/model/qdevice_rules.h"
#include "clients/cluster/node/lock.h"
#include "clients/cluster/node/machine.h"
#include "clients/cluster/node/ssh.h"
#include "clients/cluster/node/store_swap.h"
#include "clients/cluster/plans/plans.h"
#include "clients/commands.h"
#include "clients/host_names.h"
#include "clients/pasted_token.h"
#include "store/base/default_paths.h"
#include "store/base/files.h"
#include "store/model/limits.h"
#include "store/rescue/saved_tree.h"

namespace cfsgate::clients {
namespace {

constexpr std::int64_t kClockSecondsMax = 5;
const std::string kSavedGuests = std::string(default_paths::kState) + "/guests-that-join";

std::vector<Problem> problems_of_peer(const Host& host, const Peer& peer) {
    if (!peer.error.empty()) {
        return {{"", peer.host + " cannot be asked: " + peer.error,
                 "ssh-copy-id root@" + peer.host +
                     "; or get an invitation there: cfsgate cluster invite " + host.name +
                     "; or give root's password to its web page's server: --web"}};
    }
    std::vector<Problem> problems;
    if (!peer.chatter.empty()) {
        problems.push_back({"", "on " + peer.host + " commands by ssh print: " + peer.chatter,
                            "make /root/.bashrc there silent where it is not used by people"});
    }
    if (peer.manager == Peer::Manager::None) {
        problems.push_back({"", "neither cfsgate nor pvecm runs on " + peer.host,
                            "install one there, or name another member"});
    } else if (!peer.tree || !peer.in_step) {
        problems.push_back({"", peer.host + " is in no cluster, or has no quorum",
                            "on " + peer.host + ": cfsgate status"});
    }
    append(problems, peer.network);
    if (std::abs(peer.clock_ahead) > kClockSecondsMax) {
        problems.push_back({"clock",
                            "the clocks of this host and " + peer.host + " differ by " +
                                std::to_string(std::abs(peer.clock_ahead)) + " s",
                            "run an NTP service on both"});
    }
    return problems;
}

std::vector<Problem> problems_of_past(const Host& host, const std::string& cluster,
                                      const std::optional<KeptGuests>& guests) {
    std::vector<Problem> problems;
    const bool of_another =
        host.file && !is_example(*host.file) && cluster_name_of(*host.file).value_or("") != cluster;
    if (host.tree && cluster_name_of(*host.tree).value_or("") != cluster) {
        problems.push_back({"member",
                            "this node is in another cluster: " +
                                cluster_name_of(*host.tree).value_or("without a name"),
                            "leave it first, on this node: cfsgate cluster leave; if that cluster "
                            "is gone: cfsgate cluster clean"});
    } else if (of_another || (host.has_key && !host.file)) {
        problems.push_back({"leftovers", "/etc/corosync holds the files of an earlier cluster",
                            "move them away, or overwrite them with --allow leftovers"});
    }
    const bool began = host.tree && cluster_name_of(*host.tree).value_or("") == cluster;
    if (!host.hidden_tree.empty()) {
        problems.push_back(
            {"guests",
             "the daemon does not answer, and nobody can tell which guests this node has: " +
                 host.hidden_tree,
             way_to_start(host) + "; or join without them, and its store is kept: --allow guests"});
    }
    if (guests) {
        append(problems, guests->problems);
    } else if (!host.guests.empty() && !began) {
        problems.push_back(
            {"guests",
             "this node has guests, and their configurations would not come along: " +
                 std::to_string(host.guests.size()) + ", the first is " + host.guests.front(),
             "take them along: --keep-guests"});
    }
    return problems;
}

/// The original's tool, which cannot change the votes later. A plain 0 it leaves out of corosync.conf, and corosync
/// takes a missing number for 1. A node that is on the list already has to keep its votes.
RunOn add_by_pvecm(const Peer& peer, const NewMember& wanted, bool listed) {
    RunOn add{peer.host, {"pvecm", "addnode", wanted.name}};
    // Without force it refuses a name that another host has taken meanwhile.
    const std::vector<std::string> how = listed ? std::vector<std::string>{"--force", "1"}
                                                : std::vector<std::string>{"--votes", "00"};
    append(add.words, how);
    if (wanted.id) add.words.insert(add.words.end(), {"--nodeid", std::to_string(*wanted.id)});
    for (const auto& [number, link] : wanted.links) {
        add.words.insert(add.words.end(), {"--link" + std::to_string(number), link.address});
    }
    return add;
}

/// Takes this node off the list again, and never another host of the same name that was quicker.
RunOn take_off_list(const Peer& peer, const NewMember& added) {
    const std::string address = added.links.empty() ? "" : added.links.begin()->second.address;
    if (peer.manager != Peer::Manager::Original) {
        return {peer.host, {"cfsgate", "cluster", "delnode", added.name, "--address=" + address}};
    }
    return {peer.host,
            {"!", "grep", "-q", quoted("_addr: " + address + "$"),
             std::string(default_paths::kMountPoint) + "/corosync.conf", "||", "pvecm", "delnode",
             added.name}};
}

NewMember voteless(NewMember member) {
    member.votes = 0;
    return member;
}

/// A listed node may rejoin, after downtime or a reinstallation: that adds no node without a vote.
std::vector<Problem> problems_of_qdevice_join(const Peer& peer, const NewMember& wanted,
                                              const ListedNode* listed) {
    const std::string text = peer.tree.value_or("");
    if (listed == nullptr) {
        const bool is_pvecm = peer.manager == Peer::Manager::Original;
        return problems_of_qdevice_membership(text, "add " + wanted.name,
                                              is_pvecm ? ClusterTool::Pvecm : ClusterTool::Cfsgate);
    }
    if (wanted.votes == 0) return {};  // leaves the votes unchanged
    return problems_of_qdevice_votes(text,
                                     with_votes(text, wanted.name, wanted.votes).value_or(text));
}

/// Whether this node has missed a change of the cluster's corosync.conf.
bool was_off(const Host& host, const std::string& newest) {
    const std::string& own = host.file.value_or("");
    return cluster_name_of(own) == cluster_name_of(newest) &&
           config_version_of(own).value_or(0) < config_version_of(newest).value_or(0);
}

/// From the list of members to a daemon that serves the cluster's tree.
std::vector<Step> steps_to_member(const Host& host, const Peer& peer, const NewMember& wanted,
                                  const std::string& key, bool listed) {
    std::vector<Action> off_list;
    const bool is_original = peer.manager == Peer::Manager::Original;
    if (!listed) off_list = {take_off_list(peer, wanted)};
    const std::string file = default_paths::kCorosyncConf;
    Action old_file = RemoveFile{file};
    if (host.file) old_file = WriteHostFile{file, *host.file};
    const std::string old_key = key + ".before";
    std::vector<Action> key_back{RemoveFile{key}};
    if (host.has_key) key_back = {Run{{"mv", old_key, key}}};
    const bool knows_too_little = was_off(host, *peer.tree);
    // This node was in another cluster, which needs it again.
    if (host.member && !knows_too_little)
        key_back.push_back(Run{{"systemctl", "restart", "corosync"}});
    std::vector<Step> steps;
    // A corosync that does not know all members meets them again and again. Their ring never comes to rest, and
    // all changes of the cluster wait. So it is not started again either if the join fails.
    if (knows_too_little) steps.push_back({Run{{"systemctl", "stop", "corosync"}}, {}, true});
    steps.push_back({is_original ? add_by_pvecm(peer, wanted, listed)
                                 : add_member_on(peer.host, voteless(wanted)),
                     std::move(off_list)});
    if (host.has_key) steps.push_back({Run{{"ln", "-f", key, old_key}}});
    const std::vector<Step> more{
        {Fetch{peer.host, key, key, 0400}, std::move(key_back)},
        {Run{{"systemctl", "stop", host.unit}}, {Run{{"systemctl", "start", host.unit}}}},
        {Fetch{peer.host, std::string(default_paths::kMountPoint) + "/corosync.conf", file},
         {std::move(old_file)}},
        {Run{{"corosync", "-t"}}},
        {EmptyStore{host.files}, {RestoreStore{}}},
        {Run{{"systemctl", "restart", "corosync"}}, {Run{{"systemctl", "stop", "corosync"}}}},
        {Run{{"systemctl", "start", host.unit}}, {Run{{"systemctl", "stop", host.unit}}}},
        {AwaitMember{}},
    };
    steps.insert(steps.end(), more.begin(), more.end());
    if (host.has_key) steps.push_back({RemoveFile{old_key}});
    return steps;
}

/// The guests' texts outlive whatever ends the join, until they are in the cluster's tree.
Step save_guests(const KeptGuests& guests) {
    return {WriteHostFile{kSavedGuests, guests.own, 0600}, {RemoveFile{kSavedGuests}}};
}

}  // namespace

void add_own_tree(Host& host, const store::SavedTree& tree) {
    const std::string configuration = text_in(tree, "corosync.conf");
    if (!configuration.empty()) host.tree = configuration;
    host.guests.clear();
    const auto nodes = store::resolve(tree, "nodes");
    if (!nodes) return;
    for (const Entry* const node : store::children_of(tree, *nodes)) {
        for (const Guest& guest : guests_in(tree, node->inode.name))
            host.guests.push_back(guest.id);
    }
}

Plan plan_join(const Host& host, const Peer& peer, const NewMember& wanted,
               const std::optional<KeptGuests>& guests) {
    Plan plan;
    plan.problems = problems_of_peer(host, peer);
    const auto cluster = parse_corosync_conf(peer.tree.value_or(""));
    const std::string name = cluster ? cluster->section("totem").value("cluster_name") : "";
    plan.done = "this node is a member of the cluster " + name;
    const bool joined = host.member && host.in_step && peer.tree &&
                        cluster_name_of(*host.tree).value_or("") == name;
    if (!joined) {
        append(plan.problems, problems_of_host(host, wanted.links));
        append(plan.problems, problems_of_past(host, name, guests));
    }
    if (!cluster || !peer.tree) return plan;

    const auto members = members_of(*cluster);
    const ListedNode* const listed = find_member(members, wanted.name);
    const bool votes = listed != nullptr && listed->votes == wanted.votes;
    if (joined && votes && !guests) return plan;
    if (auto refused = problems_of_qdevice_join(peer, wanted, listed); !refused.empty()) {
        append(plan.problems, std::move(refused));
        return plan;
    }
    if (!joined) {
        if (listed == nullptr) {
            const auto possible = with_member(*peer.tree, voteless(wanted));
            if (!possible) {
                plan.problems.push_back({"", possible.error().detail,
                                         "give each link of the cluster an address of this host"});
            }
            append(plan.problems, problems_after_join(host, possible.value_or(*peer.tree)));
            plan.notes = notes_on_shared_links(peer, wanted.links);
        }
        if (guests) plan.steps.push_back(save_guests(*guests));
        append(plan.steps, steps_to_member(host, peer, wanted, corosync_settings(*cluster).key_file,
                                           listed != nullptr));
        const std::string witness =
            cluster->section("quorum").section("device").section("net").value("host");
        // A host that was installed anew is on the list, and has no keys for the witness.
        if (!host.has_device_keys && !witness.empty()) {
            plan.notes.push_back("the quorum device does not vote for this node yet; on " +
                                 peer.host + ": " + "cfsgate cluster qdevice-setup " + witness);
        }
        plan.notes.push_back("what this node had in its tree before is kept: ls " +
                             std::string(default_paths::kState));
    }
    if (wanted.votes > 0 && !(joined && votes)) {
        const std::vector<std::string> vote{"cfsgate", "cluster", "votes", wanted.name,
                                            std::to_string(wanted.votes)};
        Action change = RunOn{peer.host, vote};
        if (peer.manager == Peer::Manager::Original) change = Run{vote};
        plan.steps.push_back({std::move(change), {}, true});
    }
    if (guests) {
        for (const Action& action : guests->actions) plan.steps.push_back({action, {}, true});
        plan.steps.push_back({RemoveFile{kSavedGuests}, {}, true});
        append(plan.notes, guests->notes);
    }
    if (!joined) plan.steps.push_back(make_certificates());
    return plan;
}

namespace {

struct Named {
    std::string host;
    std::string fingerprint = {};  ///< of its certificate; empty: not known
};

/// The name by which the inviting cluster is reached from now on.
Result<std::string> accept_invitation(const std::string& text, Machine& machine) {
    Invitation invitation = CFSGATE_TRY(read_invitation(text));
    if (invitation.node != host_name()) {
        return fail(Errno::Invalid,
                    "the invitation is for " + invitation.node + ", and this is " + host_name());
    }
    if (invitation.until <= std::time(nullptr)) {
        return fail(Errno::Invalid,
                    "the time of the invitation is over; get another one on a member: cfsgate "
                    "cluster invite " +
                        invitation.node);
    }
    std::string cluster = invitation.cluster;
    machine.use(std::move(invitation));
    return cluster;
}

/// `text` is a member's name, an invitation, or what `cluster join-info` and the web page print.
Result<Named> member_named(const std::string& text, Machine& machine) {
    constexpr std::size_t kHostNameMax = 253;
    if (is_invitation(text)) return Named{CFSGATE_TRY(accept_invitation(text, machine))};
    if (const auto information = read_join_text(text))
        return Named{information->address, information->fingerprint};
    const bool is_host =
        !text.empty() && text.size() <= kHostNameMax && text.front() != '-' &&
        std::none_of(text.begin(), text.end(), [](char letter) { return letter == ' '; });
    if (is_host) return Named{text};
    return fail(
        Errno::Invalid,
        "this is neither the name of a host nor a whole join information: " + text.substr(0, 40));
}

/// The last step, on this host, which is a member then: what comes before can be tried again with the same line.
Step use_up_invitation(const std::string& node) {
    return {Run{{"cfsgate", "cluster", "invite", node, "--revoke"}}, {}, true};
}

constexpr Option kKeepGuests{
    .name = "keep-guests",
    .help = "copy this node's guest configurations and their storage definitions into the cluster"};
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

constexpr std::size_t kSavedBytesMax = 2 * limits::kTreeBytesMax;

/// This host, and its tree if its daemon does not run.
struct Joining {
    Host host;
    std::optional<store::SavedTree> tree = {};
};

/// A daemon that starts or ends has the store, and does not answer for a moment.
Result<Joining> look_at_host(const Arguments& arguments, const Machine& machine) {
    constexpr std::chrono::seconds kForDaemon{60};
    constexpr std::chrono::milliseconds kBetweenLooks{100};
    const auto end = std::chrono::steady_clock::now() + kForDaemon;
    for (;;) {
        Joining joining{machine.look()};
        if (joining.host.daemon) return joining;
        auto tree = read_own_tree(arguments);
        if (tree) {
            add_own_tree(joining.host, *tree);
            joining.tree = std::move(*tree);
            return joining;
        }
        if (tree.error().code != Errno::Busy) {
            joining.host.hidden_tree = tree.error().detail;
            return joining;
        }
        if (std::chrono::steady_clock::now() > end) {
            const std::string& unit = joining.host.unit;
            return fail(Errno::Busy, "the daemon does not answer, and its store is in use: " +
                                         tree.error().detail + "; first: systemctl restart " +
                                         (unit.empty() ? "cfsgated" : unit));
        }
        std::this_thread::sleep_for(kBetweenLooks);
    }
}

Result<OwnGuests> look_at_own_guests(const Machine& machine, const Joining& joining) {
    const std::string& node = joining.host.name;
    if (joining.tree) {
        return OwnGuests{guests_in(*joining.tree, node), text_in(*joining.tree, kStorageFile)};
    }
    const TreeFiles tree = machine.tree();
    return OwnGuests{CFSGATE_TRY(look_at_guests(tree, node)), CFSGATE_TRY(tree.read(kStorageFile))};
}

/// Those of this host, or of a join that was interrupted when its tree was gone already.
Result<std::optional<OwnGuests>> guests_to_keep(const Arguments& arguments, const Machine& machine,
                                                const Joining& joining) {
    const Host& host = joining.host;
    const auto saved = read_small_file(kSavedGuests, kSavedBytesMax);
    const bool goes_on = saved && (host.tree || host.guests.empty());
    if (!goes_on && (!arguments.has(kKeepGuests) || host.tree)) return std::optional<OwnGuests>();
    OwnGuests own = goes_on ? CFSGATE_TRY(read_own_guests(*saved))
                            : CFSGATE_TRY(look_at_own_guests(machine, joining));
    if (goes_on && host.tree)
        leave_missing(own, CFSGATE_TRY(look_at_own_guests(machine, joining)).guests);
    for (Guest& guest : own.guests) guest.runs = runs_here(guest);
    return std::optional(std::move(own));
}

std::map<std::string, std::string> ways_to_storages(const std::string& storages) {
    std::map<std::string, std::string> ways;
    for (const TextSection& storage : read_sections(storages)) {
        const std::string server = storage.value("server");
        if (server.empty()) continue;
        if (const auto address = address_towards(server)) ways[storage.name] = *address;
    }
    return ways;
}

/// By ssh or, where that is wanted or is all that works, by the web API.
Result<Peer> look_at_member(const Arguments& arguments, const Named& named, Machine& machine) {
    const std::string given = arguments.text(kFingerprint);
    Peer by_ssh;
    if (given.empty() && !arguments.has(kWeb)) {
        by_ssh = machine.look_at(named.host);
        if (by_ssh.error.empty() || named.fingerprint.empty()) return by_ssh;
    }
    auto member = WebMember::log_in(named.host, given.empty() ? named.fingerprint : given);
    if (member) {
        machine.use(std::move(*member));
        return machine.look_at(named.host);
    }
    if (by_ssh.error.empty()) return tl::unexpected(std::move(member).error());
    by_ssh.error += "; " + member.error().detail;
    return by_ssh;
}

int run_cluster_join(const Arguments& arguments) {
    Machine machine(arguments);
    const auto token = read_token(arguments.operands[0], "join token", [](std::string_view text) {
        return read_invitation(text) || read_join_text(text);
    });
    if (!token) return refuse(arguments, token.error().detail);
    const std::string& text = *token;
    const auto member = member_named(text, machine);
    if (!member) return refuse(arguments, member.error().detail);
    const auto alone = lock_membership();
    if (!alone) return refuse(arguments, alone.error().detail, kFailed);
    const auto joining = look_at_host(arguments, machine);
    if (!joining) return refuse(arguments, joining.error().detail, kFailed);
    const Host& host = joining->host;
    auto seen = look_at_member(arguments, *member, machine);
    if (!seen) return refuse(arguments, seen.error().detail, kFailed);
    Peer& peer = *seen;
    peer.ways_to_storages = ways_to_storages(peer.world.storages);
    const bool is_invited = is_invitation(text);
    if (is_invited && !peer.error.empty()) {
        return refuse(arguments, member->host + ": " + peer.error, kFailed);
    }
    NewMember wanted;
    wanted.name = host.name;
    if (arguments.has(kNodeId)) wanted.id = arguments.number(kNodeId);
    wanted.votes = arguments.number(kVotes);
    const auto links = links_of(arguments);
    if (!links) return refuse(arguments, links.error().detail);
    wanted.links = *links;
    // A member that was off comes back as it is on the list now.
    if (wanted.links.empty()) {
        const auto cluster = parse_corosync_conf(peer.tree.value_or(""));
        const auto members = cluster ? members_of(*cluster) : std::vector<ListedNode>();
        if (const ListedNode* const listed = find_member(members, wanted.name)) {
            for (const auto& [number, address] : listed->addresses)
                wanted.links[number] = {address};
            wanted.votes = std::max(wanted.votes, listed->votes);
        }
    }
    if (wanted.links.empty() && !host.addresses.empty()) wanted.links[0] = {host.addresses[0]};
    if (!host.member) machine.try_links(wanted, peer);
    const auto own = guests_to_keep(arguments, machine, *joining);
    if (!own) return refuse(arguments, own.error().detail, kFailed);
    std::optional<KeptGuests> guests;
    if (*own) {
        const TakenIds taken = arguments.has(kRenumber) ? TakenIds::Renumber : TakenIds::Refuse;
        guests = keep_guests(host.name, **own, peer.world, taken);
    }
    Plan plan =
        with_agents_at_rest(host, plan_join(host, peer, wanted, guests), arguments.has(kRestHa));
    if (is_invited) plan.steps.push_back(use_up_invitation(host.name));
    return run_plan(arguments, plan, machine);
}

}  // namespace

const Command kClusterJoinCommand{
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
    .run = run_cluster_join,
};

}  // namespace cfsgate::clients
