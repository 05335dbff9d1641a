// SPDX-License-Identifier: Apache-2.0
// What each path holds on a Proxmox VE host, which lock guards it, and which files belong together.
//
// This is the only table of special paths. History, replication and the change-set engine all ask it.
// It is built in, because the nodes must agree on which changes make a fork. Paths are relative to the
// root of the tree, and extra slashes are ignored.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "store/model/operation.h"

namespace cfsgate {

enum class PathClass : std::uint8_t {
    /// Everything that is in no other class.
    Configuration,
    /// The private directories, and the keys and certificates outside them.
    Credentials,
    /// Follows the running system, as IP address allocations do. History keeps it, but only a command
    /// that names it rewinds it.
    State,
    /// HA status, locks and temporary files. An old copy of it is of no use.
    Runtime,
};

/// Runtime takes precedence: `priv/token.cfg.tmp.7` is runtime state. Access rights do not depend on
/// the class; see is_private_path().
PathClass classify_path(std::string_view path);
/// Credentials, and any other private path. Its contents stay out of exports and notifications.
bool is_secret_path(std::string_view path);
/// Whether the operation affects anything but runtime state.
bool changes_configuration(const Operation& operation);
/// Whether it affects only locks and paths with the trait Heartbeat, or their temporary files. Such a
/// change causes no flush: a power failure may bring back an older state.
bool is_volatile(const Operation& operation);
/// Whether it acquires a cluster-wide lock.
bool takes_lock(const Operation& operation);

enum class PathTrait : std::uint16_t {
    Routine = 1,      ///< services rewrite it by themselves, so a difference is no fork
    OnlyByName = 2,   ///< not changed as part of its directory, whatever the options
    Fixed = 4,        ///< no command changes it
    OnlyGrows = 8,    ///< a list of numbers from which none may be removed
    OfCluster = 16,   ///< identifies the cluster, so a node that leaves drops it
    Lasting = 32,     ///< a directory that services expect; below nodes/, for members only
    Issued = 64,      ///< valid only with the current kAuthorityKeyFile
    Heartbeat = 128,  ///< rewritten every few seconds from what its writer knows anyway
    HaStatus = 256,   ///< the HA services must be able to write it, even in a full tree
    /// Proxmox VE saves it while it has locked a guest.
    UnderGuestLock = 512,
};
bool has_trait(std::string_view path, PathTrait trait);
/// Runtime state, and the paths with the trait Routine.
bool is_routine_path(std::string_view path);

inline constexpr const char* kLockDirectory = "priv/lock";
inline constexpr const char* kAuthorityKeyFile = "priv/pve-root-ca.key";
inline constexpr const char* kSecondFactorFile = "priv/tfa.cfg";
inline constexpr const char* kPasswordFile = "priv/shadow.cfg";
inline constexpr const char* kUsedGuestIdsFile = "virtual-guest/used-guest-ids";
/// Followed by the name of the node that has started a trial.
inline constexpr std::string_view kTrialNoticePrefix = "priv/.cfsgate-trial.";

/// Exactly one member is set.
struct PathLock {
    std::string cluster;  ///< the name of a directory in priv/lock
    std::string local;    ///< a file to flock() on the node that the path names
};
/// The lock that Proxmox VE holds while it changes this file.
PathLock lock_of(std::string_view path);

/// The other half of a pair that works only together, such as a key and its certificate.
std::optional<std::string> partner_of(std::string_view path);
/// The file under whose lock Proxmox VE changes this one, such as storage.cfg for a storage's password.
std::optional<std::string> owner_of(std::string_view path);
/// The guest whose configuration or firewall rules are at this path.
std::optional<std::uint32_t> guest_of(std::string_view path);

/// For the temporary file of a save, or an editor's swap or backup file: the name of the file that it
/// stands for. Both are names without a directory.
std::optional<std::string_view> original_name(std::string_view name);
/// Under pmxcfs, libfuse gives such a name to a file that is deleted or replaced while it is open.
bool is_hidden_by_fuse(std::string_view name);
/// Whether `path` is such a file of the normalized path `original`. A guest's configuration has
/// copies under every node, because it migrates.
bool is_copy_of(std::string_view path, std::string_view original);

/// What makes an unattended rollback of `path` unsafe; empty if nothing does.
std::string_view obstacle_to_trial(std::string_view path);
/// The paths that a trial of `path` covers too. The firewall has files outside its directory.
std::vector<std::string> companions_in_trial(std::string_view path,
                                             const std::vector<std::string>& nodes);

}  // namespace cfsgate
