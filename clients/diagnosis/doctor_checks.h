// SPDX-License-Identifier: Apache-2.0
// The checks of the host that only `doctor` makes. Each returns a finding, or a line that says that it
// has passed. commands/doctor.cc selects them, and collects most of their facts.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "clients/host/corosync_settings.h"
#include "gateway/health/findings.h"
#include "store/base/result.h"
#include "store/files/disk_space.h"

namespace cfsgate::clients {

/// `addresses`: what the name resolves to, numeric.
health::Finding check_node_name(const std::string& name,
                                const Result<std::vector<std::string>>& addresses);

/// This node's name must be in the node list.
health::Finding check_node_list(const std::string& name, const CorosyncSettings& settings);

/// The address of this node on one of the cluster's links.
struct OwnLink {
    unsigned number = 0;
    std::string address;                       ///< as corosync.conf has it, also a name
    Result<std::vector<std::string>> is = {};  ///< what that resolves to, numeric
};
/// Without each of them corosync does not start, or runs alone. `interfaces`: the addresses of this host.
health::Finding check_links(const std::string& name, const std::vector<OwnLink>& links,
                            const std::vector<std::string>& interfaces);

/// corosync's own file against the tree's. `in_tree`: nothing where the tree cannot be read. `fault`: why corosync,
/// which starts with the file, would not start with the tree's text; empty: it would.
health::Finding check_conf_copies(const std::string& path, std::string_view in_file,
                                  const std::optional<std::string>& in_tree,
                                  const std::string& fault = "",
                                  const std::optional<std::string>& service = {},
                                  const responses::Cluster* cluster = nullptr);

struct KeyFile {
    mode_t mode = 0;
    uid_t owner = 0;
    std::uint64_t bytes = 0;
    std::string fingerprint;  ///< the start of its SHA-256, in hex
};
/// `key`: why it cannot be read, otherwise.
health::Finding check_key(const CorosyncSettings& settings, const Result<KeyFile>& key);

health::Finding check_space(const std::string& directory,
                            const std::optional<store::DiskSpace>& space);

/// Whether corosync's sockets are in `sockets`, the text of /proc/net/unix.
bool corosync_listens(std::string_view sockets);
/// The same for this host.
bool is_corosync_running();
/// `state`: the daemon's state in the configuration group; Unknown if no daemon reports one.
health::Finding check_corosync(bool listens, responses::GroupState state);

struct ClockState {
    bool synchronised = false;  ///< by NTP or the like, as the kernel says
    std::uint32_t now = 0;      ///< seconds since 1970
    std::uint32_t newest = 0;   ///< the highest modification time seen in the tree; 0: none
    std::string newest_in;      ///< where
};
health::Finding check_clock(const ClockState& clock);

/// `version`: that of the installed pve-cluster package. Newer programs may send unknown requests.
health::Finding check_pve_cluster(const std::string& version, bool is_newer);
/// The release of pve-cluster whose behavior the daemon implements.
inline constexpr const char* kImplementedPveCluster = "9.1.15";

/// Compares the IPC operations and RRD schemas of the installed Proxmox VE with cfsgate's. Returns
/// nothing on a host that has neither list. `root` is prepended to their paths.
health::Findings check_proxmox_features(const std::string& root = "");

/// Whether the export competes with the host's own NFS server. `root` is prepended to the paths of
/// systemd's configuration.
std::optional<health::Finding> check_nfs_port(const responses::Status& status,
                                              const std::string& root = "");

/// Looks for files that were written to `mount_point`, or to that of an NFS or 9P export, while it was
/// unmounted. `p9_socket` is empty if the daemon has none. Accesses no mount, so a hung one does not block
/// it. Returns one line for each directory that has entries or cannot be inspected.
health::Findings check_hidden_files(const std::string& mount_point, const std::string& p9_socket);

/// Looks for the entry that the daemon has sent last. journald accepts every entry, and tells no sender
/// that it has discarded one.
health::Finding read_back_audit_log(const responses::AuditLog& audit);

/// A warning for each setting that corosync or Proxmox VE misreads.
health::Findings check_conf_text(std::string_view text);

/// The findings, and an "ok" for each of the daemon's main checks that has none.
health::Findings list_daemon_checks(const responses::Status& status,
                                    const health::Findings& findings);

/// `stem`: the path of both files without ".pem" and ".key".
health::Finding check_tls_key(const std::string& stem, const Result<std::string>& certificate,
                              const Result<std::string>& key);

/// Whether problems can be mailed. `config`: see Arguments.
health::Finding check_mail(const std::string& config);

}  // namespace cfsgate::clients
