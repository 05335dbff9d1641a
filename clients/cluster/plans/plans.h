// SPDX-License-Identifier: Apache-2.0
// The facts about hosts, and the plans that follow from them: one for each command, in the command's file.
// No I/O here; machine.h looks.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "clients/cluster/formats/configuration.h"
#include "clients/cluster/formats/guests.h"
#include "clients/cluster/model/high_availability.h"
#include "clients/cluster/model/plan.h"
#include "clients/cluster/model/tree_keys.h"
#include "clients/cluster/node/ssh.h"
#include "clients/cluster/plans/keep_guests.h"
#include "clients/cluster/plans/witness.h"
#include "clients/corosync_settings.h"

namespace cfsgate::clients {

/// The keys by which a node and the witness of its quorum device know each other.
inline constexpr const char* kDeviceKeys = "/etc/corosync/qdevice/net/nssdb";

struct Host {
    std::string name;
    std::vector<std::string> addresses;   ///< of its name, without those of the loopback device
    std::vector<std::string> interfaces;  ///< all addresses of interfaces that are up
    std::string unit;                     ///< of systemd, that runs the daemon; empty: none
    bool has_corosync = false;            ///< the program is installed
    bool has_key = false;
    std::optional<std::uint64_t> free_bytes;  ///< on the disk of the state directory
    std::optional<std::string> file;          ///< corosync's own corosync.conf

    bool daemon = false;              ///< it answers
    std::optional<std::string> tree;  ///< the tree's corosync.conf
    bool member = false;              ///< the daemon runs as a member of a cluster
    bool quorate = false;
    bool in_step = false;               ///< it has quorum, and the cluster's tree
    bool device_votes = false;          ///< the quorum device
    bool has_device_keys = false;       ///< kDeviceKeys is there
    std::uint64_t running_version = 0;  ///< of the corosync.conf that corosync here runs with
    /// Each member runs with the tree's corosync.conf. Not so after a change that was cut short.
    bool runs_tree = true;
    std::vector<std::string> online;   ///< names of the members whose daemons are there
    std::vector<std::string> reached;  ///< and of those whose corosync is
    std::vector<std::string> guests;   ///< their ids
    std::string hidden_tree;  ///< why nobody can tell which guests there are; empty: that is known
    std::vector<std::string> files;  ///< of the top of its tree, while it is in no cluster
    HaAgents agents;                 ///< of nodes that are there
    /// A store with the tree of a cluster that this node has left, until all is done.
    bool is_leaving = false;
    SshClient ssh;  ///< for preflight checks; planners do not use it
};

/// A member of the cluster that is to be joined, as seen by ssh.
struct Peer {
    std::string host;     ///< as it was given
    std::string error;    ///< of ssh; empty: it works, and the rest is known
    std::string chatter;  ///< output that the host's shell adds to every command by ssh
    /// The command there that changes the list of members.
    enum class Manager : std::uint8_t { None, Cfsgate, Original } manager = Manager::None;
    bool in_step = false;
    std::optional<std::string> tree;
    std::int64_t clock_ahead = 0;  ///< seconds
    GuestWorld world;              ///< of its cluster
    /// By the names of storages: the address of this host from which packets go to the storage's server.
    std::map<std::string, std::string> ways_to_storages;
    std::string name;              ///< its own
    std::vector<Problem> network;  ///< of the links between it and this host
};

/// Adds what a daemon that does not run would tell of its tree.
void add_own_tree(Host& host, const store::SavedTree& tree);

/// The traces of nodes in the tree.
struct Traces {
    std::map<std::string, std::vector<Guest>> guests;  ///< by the names of the nodes
    std::map<std::string, std::string> files;  ///< texts of files_that_name_nodes(), by path
    std::vector<std::string> directories;      ///< names of the nodes that have nodes/NODE
};
std::vector<std::string> files_that_name_nodes();
/// Such a file's text without the node. Sections that are about this node alone go.
std::string without_node(const std::string& path, const std::string& text, const std::string& node);

/// Another name for a node, and where the old and the new one are.
struct Renaming {
    std::string from;
    std::string to;
    std::string saved_name;  ///< the host's, at its next start
    /// `to` leads to this host, or will when /etc/hosts has it in the place of `from`.
    bool resolves = false;
    std::map<std::string, std::string> files;  ///< texts of files_calling(), by path
    bool has_old_directory = false;            ///< nodes/FROM
    bool has_new_directory = false;
    bool has_certificate = false;  ///< for the new name
    bool has_ceph = false;         ///< ceph.conf has the old name
    std::vector<Guest> running;    ///< here
};
Plan plan_rename_node(const Host& host, const Renaming& wanted);

Plan plan_create(const Host& host, const NewCluster& wanted);
Plan plan_addnode(const Host& host, const NewMember& wanted);
Plan plan_votes(const Host& host, const std::string& node, std::uint32_t votes);
/// `address`: a node of such a name with another address stays; empty: each one goes.
Plan plan_delnode(const Host& host, const std::vector<std::string>& nodes,
                  const std::string& address = "");
/// `keys`: those that the node knew are replaced, as far as the others can use new ones at once.
enum class KnownKeys : std::uint8_t { Replace, Keep };
Plan plan_remove(const Host& host, const std::vector<std::string>& nodes, const Traces& traces,
                 KnownKeys keys);
Plan plan_rekey(const Host& host);
/// `names`: those of this node.
Plan plan_rotate_ca(const Host& host, const NodeNames& names);
/// `peer`: another member, that is told. `storages`: the text of storage.cfg.
Plan plan_leave(const Host& host, const Peer& peer, const std::string& storages);
Plan plan_clean(const Host& host, const std::string& storages);
Plan plan_link_add(const Host& host, unsigned number, const NodeAddresses& addresses,
                   unsigned priority);
Plan plan_link_remove(const Host& host, unsigned number);
Plan plan_link_priority(const Host& host, unsigned number, unsigned priority);
/// Nodes that are not named keep their addresses.
Plan plan_link_address(const Host& host, unsigned number, const NodeAddresses& addresses);
/// `text`: the administrator's own.
Plan plan_edit(const Host& host, const std::string& text);
/// `line`: the witness's own; without it, root reaches it by ssh.
Plan plan_qdevice_setup(const Host& host, const std::string& witness,
                        const std::optional<Witness>& line = {});
Plan plan_qdevice_remove(const Host& host);
/// The files that corosync on a host reads at its start.
struct RingFiles {
    std::string host;
    std::string configuration;
    std::string key;  ///< empty: not known
};
/// `others`: of members that answer, with the tree's corosync.conf, and with their key if their ring has quorum. Others may
/// have missed its last change themselves. A member with two keys is there twice: it has begun to use another one.
Plan plan_catch_up(const std::string& name, const RingFiles& own,
                   const std::vector<RingFiles>& others);
Plan plan_force_quorum(const Host& host, unsigned minutes);
/// `to`: the member that gets the guests. `ha_resources`: the text of ha/resources.cfg.
Plan plan_guests_take(const Host& host, const std::string& node, const std::string& to,
                      const std::vector<Guest>& guests, const std::string& storages,
                      const std::string& ha_resources = "");
/// `wanted.votes` are those that the node gets when it has the cluster's tree.
/// `guests`: of this host, that come along; without them it must have none.
Plan plan_join(const Host& host, const Peer& peer, const NewMember& wanted,
               const std::optional<KeptGuests>& guests = {});
/// `force`: a new certificate for the node in any case. Errors: Invalid, if a file of the tree is no key
/// or no certificate.
Result<Plan> plan_updatecerts(const TreeKeys& there, const NodeNames& names, Moment now,
                              bool force);
/// By which clients connect to this host. Reads /etc/resolv.conf.
NodeNames names_of(const Host& host);
/// The domain that resolv.conf gives to names without one; empty: none.
std::string domain_in(std::string_view resolv_conf);

// --- Of several plans ---

/// The members in the tree's corosync.conf; none if it cannot be read.
std::vector<ListedNode> members_of(const Host& host);

/// The command that starts the daemon of this host, for people.
std::string way_to_start(const Host& host);
/// Problems of a host that is to become a member.
std::vector<Problem> problems_of_host(const Host& host, const Links& links);
/// Problems that stop each change of a running cluster.
std::vector<Problem> problems_of_change(const Host& host);
/// Whether the others have quorum once these nodes have no vote any more; none: whether all have it.
std::vector<Problem> problems_of_votes_without(const Host& host,
                                               const std::vector<std::string>& nodes);
/// Puts a node on the list of the cluster that `host` is in.
RunOn add_member_on(const std::string& host, const NewMember& wanted);
/// New keys for the ring and for logins. Members that are not there do not get them, nor do those in `without`.
std::vector<Step> steps_to_new_keys(const Host& host, const std::vector<std::string>& without);
inline constexpr const char* kWarningOfNewKeys =
    "when the ring gets its new key, it parts for some seconds in about one of twenty cases, and "
    "comes back by itself";
std::vector<Problem> problems_of_rekey(const Host& host, const std::vector<std::string>& without);
/// Whether the daemon of this member is there.
bool is_online(const Host& host, const std::string& node);
/// Names and addresses of the other members that are there.
std::vector<std::pair<std::string, std::string>> others_online(const Host& host);
/// The address at which other nodes reach it.
std::string address_of(const ListedNode& member);
/// From a member to a node that is alone, with its own part of the tree.
std::vector<Step> steps_to_alone(const Host& host);
/// Storages that this host would go on sharing with a cluster that it has left. Their locks do not reach across.
std::vector<Problem> problems_of_storages(const Host& host, const std::string& storages);
/// On a node that was removed. Its daemon would write a corosync.conf that is only deleted anew, from its tree.
inline constexpr const char* kWayToClean = "cfsgate cluster clean --allow unreachable-cluster";
/// Gives all members another corosync.conf. If one of them refuses it, or a later step fails, the old one comes back.
Step change_configuration(const Host& host, const std::string& text);
/// Ends corosync-qdevice on the members that are there, and deletes its keys.
std::vector<Step> steps_to_end_device(const Host& host);
/// The end of a change that was cut short: some members do not run with the tree's corosync.conf yet.
std::vector<Step> steps_to_finish_change(const Host& host);
/// Until the members that are there reach each other by these links; nothing where there is no other one, or no link.
std::optional<Step> await_links(const Host& host, std::set<unsigned> links);
/// Services of high availability that run on a node which goes; the others would start them too.
std::vector<Problem> problems_of_services(const Host& host, const std::string& node);
/// The plan with a problem if it may keep nodes with active agents from quorum or their tree for too long; or, if
/// these may rest, with the steps that stop them before and start them afterwards.
Plan with_agents_at_rest(const Host& host, Plan plan, bool may_rest);
/// The last step to a member: its keys and certificates, for the management stack.
Step make_certificates();

}  // namespace cfsgate::clients
