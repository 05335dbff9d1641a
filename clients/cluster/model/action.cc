// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/model/action.h"

#include "clients/cluster/model/cluster_state.h"
#include "clients/cluster/model/root_ssh.h"
#include "clients/terminal/output.h"
#include "store/model/corosync_conf.h"

namespace cfsgate::clients {
namespace {

std::string corosync_conf_version(const std::string& text) {
    return "corosync.conf version " + std::to_string(config_version_of(text).value_or(0));
}

std::string set_votes_text(const std::string& node, std::uint32_t votes) {
    return "give " + node + " " + std::to_string(votes) + (votes == 1 ? " vote" : " votes");
}

std::string in_tree(const std::string& path) { return "/etc/pve/" + path; }

// One overload for each action type.

using Phrase = std::string;

Phrase phrase(const StartService& start) { return Phrase("start ") + service_name(start.service); }
Phrase phrase(const StopService& stop) { return Phrase("stop ") + service_name(stop.service); }
Phrase phrase(const RestartService& again) {
    return Phrase("restart ") + service_name(again.service);
}
Phrase phrase(const ReloadProxmoxApi&) { return "reload pvedaemon and pveproxy"; }
Phrase phrase(const RestartProxmoxServices&) { return "restart the Proxmox VE services"; }
Phrase phrase(const RestartHaServices&) { return "restart the running HA services"; }

Phrase phrase(const WriteHostFile& write) {
    return write.path == kApiReloadMarker ? "schedule a reload of pveproxy" : "write " + write.path;
}
Phrase phrase(const RemoveFile& remove) {
    return remove.path == kApiReloadMarker ? "mark the reload of pveproxy as done"
                                           : "delete " + remove.path;
}
Phrase phrase(const SetHostName& set) { return "set the host name to " + set.name; }
Phrase phrase(const RenameInHostsFile& rename) {
    return "rename " + rename.from + " to " + rename.to + " in /etc/hosts";
}
Phrase phrase(const RevokeSshKey& revoke) { return "revoke the SSH key of " + revoke.owner; }

Phrase phrase(const MakeKey& make) { return "generate " + make.path; }
Phrase phrase(const InstallKey&) { return "install the new authkey"; }
Phrase phrase(const RestoreKey&) { return "restore the previous authkey"; }
Phrase phrase(const DiscardPreviousKey&) { return "delete the previous authkey"; }
Phrase phrase(const CheckConfiguration&) { return "check the corosync configuration"; }
Phrase phrase(const ReloadCorosync&) { return "reload corosync on all members"; }
Phrase phrase(const ExpelNode& expel) { return "stop corosync on " + expel.name; }
Phrase phrase(const SetExpectedVotes& set) {
    return "set the expected votes to " + std::to_string(set.votes);
}

Phrase phrase(const PrepareQnetd&) { return "prepare the QNetd CA"; }
Phrase phrase(const RequestQDeviceCertificate&) { return "request a QDevice certificate"; }
Phrase phrase(const SignQDeviceRequest&) { return "sign the QDevice certificate"; }
Phrase phrase(const AcceptQDeviceCertificate&) { return "import the signed QDevice certificate"; }
Phrase phrase(const ExportQDeviceAuthority&) { return "export the QNetd CA certificate"; }
Phrase phrase(const ExportQDeviceKeys&) { return "export the QDevice certificate"; }
Phrase phrase(const InstallQDeviceCertificate&) { return "install the QDevice certificate"; }
Phrase phrase(const DeleteQDeviceCertificate&) { return "delete the QDevice certificate"; }

Phrase phrase(const UpdateCertificates& update) {
    return update.force ? "issue a new node certificate"
                        : "update the node's keys and certificates";
}
Phrase phrase(const AssignVotes& assign) { return set_votes_text(assign.node, assign.votes); }
Phrase phrase(const AssignVotesWhenOnline& assign) {
    return set_votes_text(assign.node, assign.votes) + " when it comes online";
}
Phrase phrase(const DelistNode& delist) { return "delete " + delist.node + " from the node list"; }
Phrase phrase(const PurgeNode& purge) {
    return "remove the files of " + purge.node + " and rotate the cluster keys";
}
Phrase phrase(const RevokeJoinToken& revoke) { return "revoke the join token for " + revoke.node; }

Phrase phrase(const ForceQuorum& force) {
    return "save a snapshot and force quorum for " + std::to_string(force.minutes) + " minutes";
}
Phrase phrase(const EndForcedQuorum&) { return "end forced quorum"; }
Phrase phrase(const EmptyStore& empty) {
    const Phrase text = "move the local store aside";
    return empty.files.empty() ? text : text + ", including " + joined(empty.files);
}
Phrase phrase(const SeparateStore&) {
    return "create a standalone store with this node's data and without the cluster's keys";
}
Phrase phrase(const RestoreStore&) { return "restore the previous store"; }
Phrase phrase(const ForgetStore&) { return "delete the local copy of the cluster's store"; }

Phrase phrase(const StoreConfiguration& store) {
    return "save " + corosync_conf_version(store.text) + " in /etc/pve";
}
Phrase phrase(const DropConfiguration&) { return "delete " + in_tree("corosync.conf"); }
Phrase phrase(const MakeTreeDirectory& make) { return "create " + in_tree(make.path); }
Phrase phrase(const WriteTreeFile& write) { return "write " + in_tree(write.path); }
Phrase phrase(const RemoveTreeFile& remove) { return "delete " + in_tree(remove.path); }
Phrase phrase(const MoveTreeFile& move) { return "move " + move.from + " to " + move.to; }
Phrase phrase(const MoveTreeDirectory& move) {
    return "move the directory " + move.from + " to " + move.to;
}
Phrase phrase(const RemoveTreeDirectory& remove) {
    return "delete the directory " + in_tree(remove.path);
}
Phrase phrase(const KeepSnapshot& keep) { return "save the snapshot " + keep.name; }
Phrase phrase(const EditReferences& change) {
    const pve::ReferenceEdit& edit = change.edit;
    const Phrase kind = edit.object == pve::Object::Guest     ? "guest "
                        : edit.object == pve::Object::Storage ? "storage "
                        : edit.object == pve::Object::HaGroup ? "HA group "
                                                              : "";
    const Phrase names = kind + joined({edit.names.begin(), edit.names.end()});
    if (edit.is_removal()) return "remove " + names + " from " + change.path;
    return "rename " + names + " to " + edit.new_name + " in " + change.path;
}
Phrase phrase(const ImportEntries& entries) { return "import from this host's " + entries.path; }
Phrase phrase(const RenameRrdFiles& rename) {
    return "rename the RRD files of " + rename.from + " to " + rename.to;
}
Phrase phrase(const AuthorizeSshKey&) { return "authorize root's SSH key in the cluster"; }
Phrase phrase(const RevokeSharedSshKey& revoke) {
    return "revoke the SSH key of " + revoke.owner + " in " + in_tree(kSharedAuthorizedKeys);
}
Phrase phrase(const MakeTreeKey& make) { return "generate " + in_tree(make.path); }
Phrase phrase(const PublishTreeKey& publish) {
    return "write the public key " + in_tree(publish.to);
}
Phrase phrase(const RotateTicketKey&) { return "replace the ticket signing key"; }
Phrase phrase(const SignAuthority&) { return "sign the certificate of the cluster CA"; }
Phrase phrase(const SignNode& sign) { return "sign the certificate of " + sign.names.name; }

Phrase phrase(const ChangeConfiguration& change) {
    return "apply " + corosync_conf_version(change.text) + " on all members";
}
Phrase phrase(const RepairConfiguration&) {
    return "apply this node's corosync.conf on all members";
}
Phrase phrase(const RestoreConfiguration&) {
    return "restore the previous corosync.conf on all members";
}
Phrase phrase(const AwaitRing&) { return "wait until all members use the new authkey"; }
Phrase phrase(const AwaitLinks& await) {
    std::vector<Phrase> links;
    links.reserve(await.links.size());
    for (const unsigned link : await.links) links.push_back(std::to_string(link));
    return Phrase("wait until all members are connected on ") +
           (links.size() == 1 ? "link " : "links ") + joined(links);
}
Phrase phrase(const AwaitDevice& await) {
    if (await.is_restarted && await.voters.size() > 1)
        return "wait until the QDevice votes for all nodes";
    return await.revival.empty() ? "wait until the QDevice votes" : "make the QDevice vote again";
}
Phrase phrase(const AwaitMember& await) {
    return "wait until this node has quorum and is in sync" +
           (await.others.empty() ? "" : ", and for " + joined(await.others) + " to join");
}
Phrase phrase(const IssueQDeviceCertificate&) { return "issue the QDevice certificate"; }
Phrase phrase(const CopyQDeviceCertificate&) { return "install the QDevice certificate"; }
Phrase phrase(const SaveQDevice&) { return "save the QDevice settings and certificate"; }
Phrase phrase(const InstallSavedQDeviceCertificate&) {
    return "install the saved QDevice certificate";
}
Phrase phrase(const AddMember& add) { return "add " + add.member.name + " to the node list"; }
Phrase phrase(const RemoveMember& remove) {
    return "delete " + remove.member.name + " from the node list";
}
Phrase phrase(const GrantVotes& grant) {
    return set_votes_text(grant.member.name, grant.member.votes);
}
Phrase phrase(const ConfirmQDevice&) { return "check that the QDevice is configured again"; }
Phrase phrase(const InstallGrantedKey&) { return "install the cluster's authkey"; }
Phrase phrase(const InstallGrantedConfiguration&) { return "install the cluster's corosync.conf"; }

}  // namespace

Action::Action(const Action& other) = default;
Action::Action(Action&& other) noexcept = default;
Action& Action::operator=(const Action& other) = default;
Action& Action::operator=(Action&& other) noexcept = default;
Action::~Action() = default;

const char* service_name(Service service) {
    switch (service) {
        case Service::Corosync: return "corosync";
        case Service::Daemon: return "cfsgated";
        case Service::QDevice: return "corosync-qdevice";
        case Service::HaLrm: return "pve-ha-lrm";
        case Service::HaCrm: return "pve-ha-crm";
    }
    return "";
}

std::string describe(const Action& action) {
    std::string text = action.visit([](const auto& what) { return phrase(what); });
    switch (action.target.kind) {
        case Target::Kind::Local: break;
        case Target::Kind::Ssh: text += " on " + action.target.name; break;
        case Target::Kind::JoinEndpoint: text += " via " + action.target.name; break;
    }
    return text;
}

}  // namespace cfsgate::clients
