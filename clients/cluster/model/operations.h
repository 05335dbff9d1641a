// SPDX-License-Identifier: Apache-2.0
// The operations that one node performs (node/node.h). Each can be repeated after an interruption.
//
// To add one: define it here and list it in NodeOperation, describe it in action.cc, give it an effect
// in effects.cc if it changes what the validator checks, and perform it in node/host_operations.cc
// (any node), node/system_node.cc (this node only) or node/tree_actions.cc (cluster file system).
#pragma once

#include <sys/types.h>

#include <cstddef>
#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include "clients/cluster/formats/certificates.h"
#include "store/pve/references.h"

namespace cfsgate::clients {

// Services.

enum class Service : std::uint8_t { Corosync, Daemon, QDevice, HaLrm, HaCrm };

/// Also enables corosync-qdevice at boot.
struct StartService {
    Service service = Service::Corosync;
};
/// Also disables corosync-qdevice at boot.
struct StopService {
    Service service = Service::Corosync;
};
/// Starts a stopped service too. Also enables corosync-qdevice at boot.
struct RestartService {
    Service service = Service::Corosync;
};
/// Makes pvedaemon and pveproxy load the current certificates. Skips services that are not running.
struct ReloadProxmoxApi {};
/// Restarts the running Proxmox VE services that cache the host name, except HA. Guests keep running.
struct RestartProxmoxServices {};
/// Restarts pve-ha-lrm and pve-ha-crm if they are running.
struct RestartHaServices {};

// Host files and settings.

/// Replaces the file atomically, and creates its directory.
struct WriteHostFile {
    std::string path;
    std::string content;
    mode_t mode = 0644;
};
/// Succeeds if the file is missing.
struct RemoveFile {
    std::string path;
};
/// Sets the kernel's host name; /etc/hostname is not changed.
struct SetHostName {
    std::string name;
};
/// See pve::rename_in_hosts().
struct RenameInHostsFile {
    std::string from;
    std::string to;
    std::vector<std::string> addresses = {};  ///< of the renamed node
};
/// Moves the metrics of a node and its storages. Never replaces files of the new name.
struct RenameRrdFiles {
    std::string from;
    std::string to;
};
/// Deletes every entry with this key from root's authorized_keys, following a symbolic link.
struct RevokeSshKey {
    std::string key;    ///< the base64 field of the public key
    std::string owner;  ///< for display
};

// corosync.

/// The size of the keys that corosync-keygen generates.
inline constexpr std::size_t kAuthkeyBytes = 256;
/// Writes a random authkey. This node only.
struct MakeKey {
    std::string path;
};
/// Replaces the authkey, and checks that corosync accepts it. corosync uses `previous` until the
/// next reload, so that key is left in PATH.before, where `cluster catch-up` on other nodes finds it.
struct InstallKey {
    std::string path;
    std::string key;
    std::string previous;
};
/// Undoes InstallKey.
struct RestoreKey {
    std::string path;
    std::string key;
};
/// Deletes PATH.before, and temporary files of interrupted rotations.
struct DiscardPreviousKey {
    std::string path;
};
/// Fails if corosync rejects the node's corosync.conf or authkey.
struct CheckConfiguration {};
/// Makes every connected node reload its corosync.conf and authkey. Ends forced quorum.
struct ReloadCorosync {};
/// Makes corosync on another node exit.
struct ExpelNode {
    std::string name;
    std::uint32_t id = 0;
};
struct SetExpectedVotes {
    unsigned votes = 1;
};

// QDevice. All nodes of a cluster share one certificate.

/// On the QNetd server: creates its CA if necessary. Returns the CA certificate.
struct PrepareQnetd {};
/// Replaces the node's certificate database. Returns a certificate request.
struct RequestQDeviceCertificate {
    std::string cluster;
    std::string authority;
};
/// On the QNetd server. Returns the certificate.
struct SignQDeviceRequest {
    std::string cluster;
    std::string request;
};
/// Imports the certificate that answers RequestQDeviceCertificate.
struct AcceptQDeviceCertificate {
    std::string certificate;
};
/// Returns the QNetd server's CA certificate from the node's database.
struct ExportQDeviceAuthority {};
/// Returns the cluster's certificate and key as PKCS#12 without a password.
struct ExportQDeviceKeys {};
/// Replaces the node's certificate database.
struct InstallQDeviceCertificate {
    std::string authority;
    std::string keys;  ///< PKCS#12
};
struct DeleteQDeviceCertificate {};

// Other cluster commands. Each takes its own locks and validates its own plan.

/// `cluster updatecerts`, or `pvecm updatecerts` on a pmxcfs node.
struct UpdateCertificates {
    bool force = false;
};
/// `cluster votes`.
struct AssignVotes {
    std::string node;
    std::uint32_t votes = 1;
};
/// `cluster votes --when-there`, in the background.
struct AssignVotesWhenOnline {
    std::string node;
    std::uint32_t votes = 1;
};
/// `cluster delnode` for a node that is leaving and has already dealt with HA.
struct DelistNode {
    std::string node;
};
/// `cluster remove` for a node that has left with its guests.
struct PurgeNode {
    std::string node;
};
/// `cluster invite --revoke`.
struct RevokeJoinToken {
    std::string node;
};

// The daemon and its store. This node only.

/// Saves a snapshot, and ignores the missing nodes for a limited time.
struct ForceQuorum {
    unsigned minutes = 0;
};
struct EndForcedQuorum {};
/// Moves the store to the directory `backup` beside it, unless it is empty. The daemon must be stopped.
struct EmptyStore {
    std::string backup;
    std::vector<std::string> files = {};  ///< that it contains, for display
};
/// Replaces the store with one that has only this node's data, without the cluster's keys and
/// history. The previous store is moved to the directory `backup`. The daemon must be stopped.
struct SeparateStore {
    std::string backup;
    std::string node;
};
/// The prefix of SeparateStore::backup. Such a directory marks an unfinished `leave` or `clean`.
inline constexpr const char* kClusterStorePrefix = "store-of-cluster-";
/// Undoes EmptyStore or SeparateStore.
struct RestoreStore {
    std::string backup;
};
/// Deletes the backups of SeparateStore.
struct ForgetStore {};

// The cluster file system. This node only; paths are relative to its root.

/// Writes corosync.conf without waiting for corosync to load it. Its lock is the command's concern.
struct StoreConfiguration {
    std::string text;
};
/// Deletes corosync.conf. The daemon must be in local mode.
struct DropConfiguration {};
struct MakeTreeDirectory {
    std::string path;
};
struct WriteTreeFile {
    std::string path;
    std::string content;
};
/// Succeeds if the file is missing.
struct RemoveTreeFile {
    std::string path;
};
struct MoveTreeFile {
    std::string from;
    std::string to;
};
/// Moves a directory recursively, merging it into an existing one.
struct MoveTreeDirectory {
    std::string from;
    std::string to;
};
/// Deletes a directory recursively.
struct RemoveTreeDirectory {
    std::string path;
    std::string guestless_node = {};  ///< fails if this node has a guest by then
};
/// Succeeds if a snapshot of this name exists.
struct KeepSnapshot {
    std::string name;
};
/// Applies pve::edit_references() to the file's current content, under the file's lock.
struct EditReferences {
    std::string path;
    pve::ReferenceEdit edit;
};
/// Applies pve::merge_addition() to the file's current content, under the file's lock.
struct ImportEntries {
    std::string path;
    std::string text;  ///< may be a credential
    std::string node;
};
/// Adds a public key to priv/authorized_keys unless it is there.
struct AuthorizeSshKey {
    std::string line;
};
/// RevokeSshKey for priv/authorized_keys.
struct RevokeSharedSshKey {
    std::string key;
    std::string owner;
};
struct MakeTreeKey {
    std::string path;
    int bits = 0;
};
struct PublishTreeKey {
    std::string key;
    std::string to;
};
/// Replaces the ticket signing key and deletes its predecessor, under Proxmox VE's `authkey` lock.
struct RotateTicketKey {};
/// Creates the cluster CA's certificate, or renews it for the same key.
struct SignAuthority {};
struct SignNode {
    NodeNames names;
};

// clang-format off
using NodeOperation = std::variant<
    StartService, StopService, RestartService, ReloadProxmoxApi, RestartProxmoxServices,
    RestartHaServices,
    WriteHostFile, RemoveFile, SetHostName, RenameInHostsFile, RevokeSshKey,
    MakeKey, InstallKey, RestoreKey, DiscardPreviousKey, CheckConfiguration, ReloadCorosync,
    ExpelNode, SetExpectedVotes,
    PrepareQnetd, RequestQDeviceCertificate, SignQDeviceRequest, AcceptQDeviceCertificate,
    ExportQDeviceAuthority, ExportQDeviceKeys, InstallQDeviceCertificate, DeleteQDeviceCertificate,
    UpdateCertificates, AssignVotes, AssignVotesWhenOnline, DelistNode, PurgeNode, RevokeJoinToken,
    ForceQuorum, EndForcedQuorum, EmptyStore, SeparateStore, RestoreStore, ForgetStore,
    StoreConfiguration, DropConfiguration, MakeTreeDirectory, WriteTreeFile, RemoveTreeFile,
    MoveTreeFile, MoveTreeDirectory, RemoveTreeDirectory, KeepSnapshot,
    EditReferences, ImportEntries, RenameRrdFiles,
    AuthorizeSshKey, RevokeSharedSshKey,
    MakeTreeKey, PublishTreeKey, RotateTicketKey, SignAuthority, SignNode>;
// clang-format on

}  // namespace cfsgate::clients
