// SPDX-License-Identifier: Apache-2.0
// A plan: the steps from what is to what is wanted, and the problems that stand in the way. Plans are
// made by functions without I/O, from Facts; run_plan() (run.h) carries them out.
//
// Each plan begins with what is. So a command that was interrupted can be run again: what is done
// already is no step of the new plan.
#pragma once

#include <sys/types.h>

#include <optional>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "clients/cluster/formats/certificates.h"

namespace cfsgate::clients {

// --- Actions ---

/// A new key for the ring, for root alone.
struct MakeKey {
    std::string path;
};
/// A file of this host, replaced as a whole.
struct WriteHostFile {
    std::string path;
    std::string content;
    mode_t mode = 0644;
};
/// The tree's corosync.conf where no ring runs yet.
struct StoreConfiguration {
    std::string text;
};
/// Takes it back, while the daemon is in no cluster.
struct DropConfiguration {};
/// The tree's corosync.conf in a running cluster; done when every member runs with it.
struct ChangeConfiguration {
    std::string text;
};
/// The same, where the tree's text was found to be wrong. Errors: Busy, if it is not the same any more.
struct MendConfiguration {
    std::string wrong;
    std::string text;
};
/// An earlier corosync.conf comes back, with a version above today's. Members that the change before has cut off get
/// it by ssh.
struct RestoreConfiguration {
    std::string text;
    std::vector<std::pair<std::string, std::string>> others;  ///< name and address
};
/// A program of this host, which must end with 0.
struct Run {
    std::vector<std::string> words;
};
/// The same on another host, as root, by ssh.
struct RunOn {
    std::string host;
    std::vector<std::string> words;
};
/// Copies a file of another host to this one.
struct Fetch {
    std::string host;
    std::string from;
    std::string to;
    mode_t mode = 0644;
};
/// Copies a file of this host to another one, for root alone.
struct Send {
    std::string host;
    std::string from;
    std::string to;
};
struct RemoveFile {
    std::string path;
};
/// An empty store for the daemon, which does not run. The old one is kept in a folder beside it. Does
/// nothing where the store is empty already.
struct EmptyStore {
    std::vector<std::string> files = {};  ///< that the node loses with it, for people
};
/// Puts the store that EmptyStore kept back.
struct RestoreStore {};
/// A store without the cluster: with this node's part of the tree, and without the keys and the past of the
/// cluster. The daemon does not run. The old one is kept in a folder beside it.
struct SeparateStore {
    std::string node;
};
/// Deletes the stores that SeparateStore has kept.
struct ForgetStore {};
/// Waits until these nodes, name and address, are in one ring with this one after its key was changed. A node
/// that has missed that is told once more.
struct AwaitRing {
    std::vector<std::pair<std::string, std::string>> nodes;
};
/// Waits until the nodes that are there reach each other by these links, as every one of them sees it.
struct AwaitLinks {
    std::vector<std::pair<std::string, std::string>> nodes;  ///< the others; name and address
    std::set<unsigned> links;
};
/// Nodes that are missing are not counted, for this time. Keeps the tree before.
struct ForceQuorum {
    unsigned minutes = 0;
};
struct EndForcedQuorum {};
/// Waits until the quorum device votes.
struct AwaitDevice {};
/// Waits until the daemon here is a member of the cluster, has quorum and the cluster's tree.
struct AwaitMember {};

// In the tree.

struct MakeTreeDirectory {
    std::string path;
};
struct WriteTreeFile {
    std::string path;
    std::string content;
};
struct MoveTreeFile {
    std::string from;
    std::string to;
};
/// With all that is in it. Goes on where an earlier call was interrupted.
struct MoveTreeDirectory {
    std::string from;
    std::string to;
};
/// With all that is in it.
struct RemoveTreeDirectory {
    std::string path;
};
/// Keeps the tree as it is now. The snapshot's name is this one and the time.
struct KeepSnapshot {
    std::string name;
};
/// Takes the node out of a file that names it (without_node()), as the file is then.
struct ForgetNode {
    std::string path;
    std::string node;
};
/// Gives a node another name in a file that calls it (with_node_renamed()), as the file is then.
struct RenameInFile {
    std::string path;
    std::string from;
    std::string to;
};
/// Brings storages of this host into the cluster's storage.cfg, as that is then.
struct ShareStorages {
    std::string node;
    std::string own;  ///< the text of the host's own storage.cfg
    std::vector<std::string> names;
};
struct MakeTreeKey {
    std::string path;
    int bits = 0;
};
struct PublishTreeKey {
    std::string key;
    std::string to;
};
/// The certificate of the cluster's authority: the first one, or a new one for the same key.
struct SignAuthority {};
/// The certificate of a node, by the authority.
struct SignNode {
    NodeNames names;
};

using Action =
    std::variant<MakeKey, WriteHostFile, StoreConfiguration, DropConfiguration, ChangeConfiguration,
                 MendConfiguration, RestoreConfiguration, Run, RunOn, Fetch, Send, RemoveFile,
                 EmptyStore, RestoreStore, SeparateStore, ForgetStore, AwaitRing, AwaitLinks,
                 AwaitDevice, AwaitMember, ForceQuorum, EndForcedQuorum, MakeTreeDirectory,
                 WriteTreeFile, MoveTreeFile, MoveTreeDirectory, RemoveTreeDirectory, KeepSnapshot,
                 ForgetNode, RenameInFile, ShareStorages, MakeTreeKey, PublishTreeKey,
                 SignAuthority, SignNode>;

/// In the imperative: "write /etc/corosync/corosync.conf".
std::string describe(const Action& action);

// --- Plans ---

struct Step {
    Action action;
    /// Takes the step back when a later one fails, and also when it has itself failed half way. One that fails
    /// ends it: the others need it.
    std::vector<Action> undo = {};
    /// This step and those before are never taken back: they are worth having, and the next call goes on.
    bool stays = false;
};

/// Why a plan is not carried out.
struct Problem {
    std::string name;  ///< by which `--allow` overrules it; empty: nothing can
    std::string text;
    std::string cure;  ///< a command, or what to do
};

struct Plan {
    std::vector<Problem> problems;
    std::vector<std::string> warnings;  ///< what may happen meanwhile; said before the first step
    std::vector<Step> steps;
    /// Done last in any case: also if a step has failed and others were taken back. One that fails does not keep the
    /// next from being tried.
    std::vector<Action> afterwards = {};
    std::string done;                ///< how things are when the last step is done
    std::vector<std::string> notes;  ///< what the administrator has to know or to do afterwards
    std::string without_ssh = {};  ///< advice on how to proceed if a member is unreachable over SSH
};

/// Without those that `allowed` names.
std::vector<Problem> remaining(const std::vector<Problem>& problems,
                               const std::vector<std::string>& allowed);

}  // namespace cfsgate::clients
