// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/plans/join.h"

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <utility>

#include "clients/cluster/formats/cluster_facts.h"
#include "clients/cluster/formats/lists.h"
#include "clients/cluster/model/preflight.h"
#include "clients/cluster/model/qdevice_rules.h"
#include "clients/cluster/plans/checks.h"
#include "clients/cluster/plans/node_setup.h"
#include "clients/cluster/plans/steps.h"
#include "clients/host/corosync_settings.h"

namespace cfsgate::clients {
namespace {

constexpr std::int64_t kClockSecondsMax = 5;
constexpr const char* kJoinBackupPrefix = "store-before-join-";

/// The Proxmox VE firewall drops the probe, but opens corosync's ports once a node is listed.
bool is_explained_by_firewall(const JoinContact& peer, const Problem& problem) {
    return peer.info.has_firewall && problem.name == "network";
}

std::vector<std::string> warnings_of_firewall(const JoinContact& peer) {
    const bool is_untested = std::any_of(
        peer.network.begin(), peer.network.end(),
        [&](const Problem& problem) { return is_explained_by_firewall(peer, problem); });
    if (!is_untested) return {};
    return {
        "a link could not be tested, probably because the Proxmox VE firewall drops the probe; "
        "to test it, " +
        firewall_advice("udp", "5412")};
}

std::vector<Problem> problems_of_peer(const ClusterState& state, const JoinContact& peer) {
    if (!peer.error.empty()) {
        return {{"", peer.error,
                 "ssh-copy-id root@" + peer.host +
                     "; or create a join token there: cfsgate cluster invite " + state.local.name +
                     "; or use the Proxmox VE API with root's password: --web"}};
    }
    std::vector<Problem> problems;
    if (!peer.info.shell_output.empty()) {
        problems.push_back({"",
                            "root's shell on " + peer.host +
                                " prints text in SSH sessions: " + peer.info.shell_output,
                            "make /root/.bashrc there print nothing in non-interactive sessions"});
    }
    if (peer.info.software == MemberSoftware::None) {
        problems.push_back({"", "neither cfsgate nor pvecm runs on " + peer.host,
                            "install one there, or specify another member"});
    } else if (!peer.info.configuration || !peer.info.in_sync) {
        problems.push_back({"", peer.host + " is not in a cluster, or has no quorum",
                            "on " + peer.host + ": cfsgate status"});
    }
    for (const Problem& problem : peer.network) {
        if (!is_explained_by_firewall(peer, problem)) problems.push_back(problem);
    }
    if (std::abs(peer.info.clock_ahead) > kClockSecondsMax) {
        problems.push_back({"clock",
                            "the clocks of this host and " + peer.host + " differ by " +
                                std::to_string(std::abs(peer.info.clock_ahead)) + " s",
                            "run an NTP service on both"});
    }
    return problems;
}

std::vector<Problem> problems_of_past(const ClusterState& state, const std::string& cluster,
                                      const std::optional<KeptGuests>& guests) {
    std::vector<Problem> problems;
    const bool of_another = state.local.file && !is_example(*state.local.file) &&
                            cluster_name_of(*state.local.file).value_or("") != cluster;
    if (state.configuration && cluster_name_of(*state.configuration).value_or("") != cluster) {
        problems.push_back({"member",
                            "this node is a member of the cluster " +
                                cluster_name_of(*state.configuration).value_or("(unnamed)"),
                            "leave it first, on this node: cfsgate cluster leave; if that cluster "
                            "no longer exists: cfsgate cluster clean"});
    } else if (of_another || (state.local.has_key && !state.local.file)) {
        problems.push_back({"leftovers", "/etc/corosync contains files of an earlier cluster",
                            "move them away, or overwrite them with --allow leftovers"});
    }
    const bool began =
        state.configuration && cluster_name_of(*state.configuration).value_or("") == cluster;
    if (!state.guests_error.empty()) {
        problems.push_back(
            {"guests",
             "cannot list this node's guests, because the daemon does not respond: " +
                 state.guests_error,
             way_to_start(state) +
                 "; or join without them and keep the store as a backup: --allow guests"});
    }
    if (!guests && !state.guests.empty() && !began) {
        problems.push_back(
            {"guests",
             "joining would discard the configurations of this node's guests: " +
                 std::to_string(state.guests.size()) + " in total, starting with " +
                 state.guests.front(),
             state.configuration
                 ? "this node is in another cluster; leave that first: cfsgate cluster leave"
                 : "import them into the cluster: --keep-guests"});
    }
    return problems;
}

NewMember voteless(NewMember member) {
    member.votes = 0;
    return member;
}

/// A listed node may rejoin, after downtime or a reinstallation: that adds no node without a vote.
std::vector<Problem> problems_of_qdevice_join(const JoinContact& peer, const NewMember& wanted,
                                              const ListedNode* listed) {
    const std::string text = peer.info.configuration.value_or("");
    if (listed == nullptr) {
        if (peer.info.suspends_qdevice && wanted.votes == 1) return {};
        const bool is_pvecm = peer.info.software == MemberSoftware::Pvecm;
        return problems_of_qdevice_membership(text, "add " + wanted.name,
                                              is_pvecm ? ClusterTool::Pvecm : ClusterTool::Cfsgate);
    }
    if (wanted.votes == 0) return {};  // leaves the votes unchanged
    return problems_of_qdevice_votes(text,
                                     with_votes(text, wanted.name, wanted.votes).value_or(text));
}

/// Whether this node has missed a change of the cluster's corosync.conf.
bool was_off(const ClusterState& state, const std::string& newest) {
    const std::string& own = state.local.file.value_or("");
    return cluster_name_of(own) == cluster_name_of(newest) &&
           config_version_of(own).value_or(0) < config_version_of(newest).value_or(0);
}

/// From the node list to a daemon that is in sync with the cluster.
std::vector<Step> steps_to_member(const ClusterState& state, const JoinContact& peer,
                                  const NewMember& wanted, const std::string& key, bool listed) {
    const Target member = Target::endpoint(peer.host);
    std::vector<Action> delist;
    if (!listed) {
        delist.emplace_back(member, RemoveMember{wanted});
        if (has_qdevice(peer.info.configuration.value_or("")))
            delist.emplace_back(member, ConfirmQDevice{});
    }
    std::vector<Action> key_back{RemoveFile{key}};
    if (state.local.key && state.local.key_path == key)
        key_back = {WriteHostFile{key, *state.local.key, 0400}};
    const bool is_outdated = was_off(state, peer.info.configuration.value_or(""));
    std::vector<Action> configuration_back{restore_own_configuration(state)};
    // This node was in another cluster, which needs it again.
    if (state.member && !is_outdated)
        configuration_back.emplace_back(RestartService{Service::Corosync});
    std::vector<Step> steps;
    // With an outdated node list, corosync keeps the membership from stabilizing, which stalls all
    // writes in the cluster. So a rollback does not start it again.
    if (is_outdated) steps.push_back(committed(StopService{Service::Corosync}));
    if (state.local.is_proxmox) steps.push_back(mark_api_reload());
    const std::string backup = timestamped(state, kJoinBackupPrefix);
    const Admission admission = listed ? Admission::Rejoin : Admission::NewNode;
    append(steps, {
                      {{member, AddMember{voteless(wanted), admission}}, std::move(delist)},

                      {StopService{Service::Daemon}, {StartService{Service::Daemon}}},
                      // Before the key: a key without a configuration looks like a leftover.
                      {InstallGrantedConfiguration{}, std::move(configuration_back)},
                      {InstallGrantedKey{key}, std::move(key_back)},
                      {CheckConfiguration{}},
                      {EmptyStore{backup, state.files}, {RestoreStore{backup}}},
                      {RestartService{Service::Corosync}, {StopService{Service::Corosync}}},
                      {StartService{Service::Daemon}, {StopService{Service::Daemon}}},
                      {AwaitMember{}},
                  });
    return steps;
}

/// The guests' texts outlive whatever ends the join, until they are in the cluster's tree.
/// A rollback deletes them only if the store that has them is back in place.
Step save_guests(const ClusterState& state, const KeptGuests& guests) {
    const WriteHostFile save{kSavedGuests, guests.own, 0600};
    if (guests.is_saved) return {save};
    return {save, {RestoreStore{timestamped(state, kJoinBackupPrefix)}, RemoveFile{kSavedGuests}}};
}

/// Adds what makes this node a member without votes.
void plan_admission(Plan& plan, const ClusterState& state, const JoinContact& peer,
                    const NewMember& wanted, const std::optional<KeptGuests>& guests) {
    const auto cluster = parse_corosync_conf(*peer.info.configuration).value();
    const bool listed = has_member(*peer.info.configuration, wanted.name);
    if (!listed) {
        const auto possible = with_member(*peer.info.configuration, voteless(wanted));
        if (!possible) {
            plan.problems.push_back({"", possible.error().detail,
                                     "give each link of the cluster an address of this host"});
        }
        append(plan.problems,
               problems_after_join(state, possible.value_or(*peer.info.configuration)));
        plan.notes = notes_on_shared_links(peer, wanted.links);
    }
    if (guests) plan.steps.push_back(save_guests(state, *guests));
    append(plan.steps,
           steps_to_member(state, peer, wanted, corosync_settings(cluster).key_file, listed));
    const std::string witness =
        cluster.section("quorum").section("device").section("net").value("host");
    // A reinstalled host is still in the node list, but has no QDevice certificate.
    if (listed && !state.own_facts().has_qdevice_certificate && !witness.empty()) {
        plan.notes.push_back("the QDevice does not vote for this node yet; on " + peer.host + ": " +
                             "cfsgate cluster qdevice-setup " + witness);
    }
    plan.notes.push_back("this node's previous store is kept in its state directory, as " +
                         std::string(kJoinBackupPrefix) + "TIME");
}

}  // namespace

void add_own_tree(ClusterState& state, const store::MemoryTree& tree) {
    const std::string configuration = text_in(tree, "corosync.conf");
    if (!configuration.empty()) state.configuration = configuration;
    state.guests.clear();
    for (const std::string& node : names_below(tree, "nodes")) {
        for (const Guest& guest : guests_in(tree, node)) state.guests.push_back(guest.id);
    }
}

Plan plan_join(const ClusterState& state, const JoinContact& peer, const NewMember& wanted,
               const std::optional<KeptGuests>& guests) {
    Plan plan;
    plan.problems = problems_of_peer(state, peer);
    plan.warnings = warnings_of_firewall(peer);
    const auto cluster = parse_corosync_conf(peer.info.configuration.value_or(""));
    const std::string name = cluster ? cluster->section("totem").value("cluster_name") : "";
    plan.done = "this node is a member of the cluster " + name;
    const bool joined = state.member && state.in_sync && peer.info.configuration &&
                        cluster_name_of(*state.configuration).value_or("") == name;
    if (!joined) {
        append(plan.problems, problems_of_host(state, wanted.links));
        // Without the cluster's name, this node's own cluster would be taken for another one.
        if (peer.info.configuration) append(plan.problems, problems_of_past(state, name, guests));
    }
    if (!cluster || !peer.info.configuration) return plan;
    if (guests) append(plan.problems, guests->problems);

    const auto members = members_of(*cluster);
    const ListedNode* const listed = find_member(members, wanted.name);
    const bool votes = listed != nullptr && listed->votes == wanted.votes;
    // systemd stops corosync-qdevice together with corosync, but does not start it again.
    const bool starts_qdevice = listed != nullptr && has_qdevice(*peer.info.configuration) &&
                                state.own_facts().has_qdevice_certificate &&
                                !(joined && state.own_facts().runs_qdevice);
    const bool is_done = joined && votes;
    if (auto refused = problems_of_qdevice_join(peer, wanted, listed);
        !refused.empty() && (!is_done || guests)) {
        append(plan.problems, std::move(refused));
        return plan;
    }
    if (!joined) plan_admission(plan, state, peer, wanted, guests);
    // Before the votes: they tell a repeated join that this was done, and the member may need SSH
    // to this node to restore a QDevice.
    if (!is_done || state.local.is_api_reload_pending) plan.steps.push_back(make_certificates());
    // The member restores the QDevice after it has assigned the votes, and may have been interrupted.
    const std::string saved = state.saved_qdevice.value_or("");
    const bool restores_qdevice = peer.info.suspends_qdevice && !saved.empty() &&
                                  (members.size() % 2 == 0 || has_lms_qdevice(saved));
    if (is_done ? restores_qdevice : wanted.votes > 0) {
        // pvecm cannot change votes.
        const bool is_pvecm = peer.info.software == MemberSoftware::Pvecm;
        plan.steps.push_back(
            committed(is_pvecm ? Action(AssignVotes{wanted.name, wanted.votes})
                               : Action(Target::endpoint(peer.host), GrantVotes{wanted})));
    }
    if (guests) {
        for (const Action& action : guests->actions) plan.steps.push_back({action, {}, true});
        plan.steps.push_back({RemoveFile{kSavedGuests}, {}, true});
        append(plan.warnings, guests->warnings);
        append(plan.notes, guests->notes);
    }
    if (starts_qdevice)
        plan.steps.push_back({.action = StartService{Service::QDevice}, .is_optional = true});
    return plan;
}

ClusterState joining_state(ClusterState state, const JoinContact& peer) {
    const std::string cluster = peer.info.configuration.value_or("");
    if (state.in_sync &&
        cluster_name_of(state.configuration.value_or("")) == cluster_name_of(cluster))
        return state;
    const NodeState self = state.self();
    state.nodes.clear();
    state.configuration = peer.info.configuration;
    state.quorate = peer.info.in_sync;
    state.qdevice_votes = peer.info.qdevice_votes;
    for (const ListedNode& member : state.members()) {
        // If the member does not say, it validates its own changes.
        const bool is_up =
            peer.info.connected.empty() || contains(peer.info.connected, member.name);
        state.nodes[member.name].corosync = is_up ? Health::Up : Health::Down;
    }
    state.nodes[state.local.name] = self;
    state.nodes[state.local.name].corosync = Health::Down;
    return state;
}

}  // namespace cfsgate::clients
