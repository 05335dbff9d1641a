// SPDX-License-Identifier: Apache-2.0
#include "clients/diagnosis/doctor_checks.h"

#include <algorithm>

#include "clients/cluster/formats/corosync_lint.h"
#include "clients/host/host_names.h"
#include "clients/terminal/cluster.h"
#include "clients/terminal/output.h"
#include "store/base/files.h"

namespace cfsgate::clients {
namespace {

constexpr std::uint64_t kMebibyte = 1ULL << 20;
constexpr std::uint64_t kKeyBytesMin = 128;  // corosync refuses a shorter one
constexpr std::uint32_t kSkewSeconds = 5;

/// Whether anybody but its owner may read or change it.
bool is_open_to_others(mode_t mode) { return (mode & 077) != 0; }

std::string octal(mode_t mode) {
    std::string text = "0000";
    for (std::size_t i = 4; i-- > 1; mode >>= 3) text[i] = static_cast<char>('0' + (mode & 7));
    return text;
}

}  // namespace

Diagnosis check_node_name(const std::string& name,
                          const Result<std::vector<std::string>>& addresses) {
    const std::string cure = "; map it to the node's address in /etc/hosts on every node";
    if (!addresses) {
        return {Level::Problem, "node name",
                "cannot resolve " + name + " (" + addresses.error().detail + ")" + cure,
                "name-unresolved"};
    }
    const auto loopbacks = std::count_if(addresses->begin(), addresses->end(), is_loopback);
    const std::string found = name + " resolves to " + joined(*addresses);
    if (loopbacks == std::ssize(*addresses)) {
        return {Level::Problem, "node name", found + ", which other nodes cannot reach" + cure,
                "name-loopback"};
    }
    if (loopbacks > 0) {
        return {Level::Warning, "node name",
                found + "; remove the loopback address from /etc/hosts", "name-loopback"};
    }
    return {Level::Ok, "node name", found};
}

Diagnosis check_node_list(const std::string& name, const CorosyncSettings& settings) {
    const auto& names = settings.node_names;
    if (std::find(names.begin(), names.end(), name) != names.end()) {
        return {Level::Ok, "node list",
                name + " is one of " + std::to_string(names.size()) + " nodes in cluster " +
                    settings.cluster_name};
    }
    return {Level::Problem, "node list",
            name + " is not in the node list of corosync.conf (" + joined(names) +
                "); node names must match the host names",
            "name-not-listed"};
}

Diagnosis check_links(const std::string& name, const std::vector<OwnLink>& links,
                      const std::vector<std::string>& interfaces) {
    std::string found;
    for (const OwnLink& link : links) {
        const std::string where = "link " + std::to_string(link.number) + ": ";
        if (!link.is) {
            return {Level::Problem, "links",
                    where + "cannot resolve " + link.address + " (" + link.is.error().detail +
                        "), so corosync cannot start; use an IP address in corosync.conf",
                    "link-address-missing"};
        }
        const bool is_here =
            std::any_of(link.is->begin(), link.is->end(), [&](const std::string& one) {
                return std::find(interfaces.begin(), interfaces.end(), one) != interfaces.end();
            });
        if (!is_here) {
            return {Level::Problem, "links",
                    where + "no interface of this host has " + link.address +
                        ", so corosync cannot reach the other nodes; restore the address, or "
                        "change it from another member: cfsgate cluster link-address " +
                        std::to_string(link.number) + " " + name + "=ADDRESS",
                    "link-address-missing"};
        }
        found += (found.empty() ? "" : ", ") + link.address;
    }
    return {Level::Ok, "links", found.empty() ? "none" : "this host has " + found};
}

Diagnosis check_conf_copies(const std::string& path, std::string_view in_file,
                            const std::optional<std::string>& in_tree, const std::string& fault,
                            const std::optional<std::string>& service,
                            const responses::Cluster* cluster) {
    if (!in_tree) {
        return {Level::NotChecked, "corosync.conf",
                "cannot compare with /etc/pve/corosync.conf: the daemon is not responding"};
    }
    const auto mismatch = find_conf_mismatch(path, std::string(in_file), *in_tree);
    if (!mismatch) return {Level::Ok, "corosync.conf", "both copies are identical"};
    return to_diagnosis("corosync.conf",
                        health::judge_conf_mismatch(*mismatch, service, cluster, fault));
}

Diagnosis check_key(const CorosyncSettings& settings, const Result<KeyFile>& key) {
    const std::string& path = settings.key_file;
    if (!settings.encrypted) {
        return {Level::Warning, "key",
                "corosync.conf does not enable encryption, so any host on the network can join",
                "authkey-exposed"};
    }
    if (settings.key_in_text) {
        return {Level::Warning, "key",
                "the key is stored in corosync.conf, which other users can read; use a keyfile",
                "authkey-exposed"};
    }
    if (!key) {
        return {Level::Problem, "key",
                key.error().detail + "; copy it from another member (0400, root)",
                "authkey-unusable"};
    }
    if (key->bytes < kKeyBytesMin) {
        return {Level::Problem, "key",
                path + " has " + std::to_string(key->bytes) + " bytes, but corosync requires " +
                    std::to_string(kKeyBytesMin) + "; copy it from another member",
                "authkey-unusable"};
    }
    if (key->owner != 0 || is_open_to_others(key->mode)) {
        return {Level::Warning, "key",
                path + " has mode " + octal(key->mode) + " and owner " +
                    std::to_string(key->owner) + "; chown root and chmod 0400",
                "authkey-exposed"};
    }
    return {Level::Ok, "key",
            path + " has fingerprint " + key->fingerprint +
                ", which must match the output of 'cfsgate doctor' on every other node"};
}

Diagnosis check_space(const std::string& directory, const std::optional<store::DiskSpace>& space) {
    if (!space) return {Level::NotChecked, "disk", "cannot determine the size of " + directory};
    if (const auto finding = health::judge_free_space(directory, space->available, space->capacity))
        return to_diagnosis("disk", *finding);
    return {Level::Ok, "disk",
            std::to_string(space->available / kMebibyte) + " MiB free in " + directory};
}

bool corosync_listens(std::string_view sockets) {
    // Abstract names begin with "@"; libqb fills them up with zeros, which show as "@" too.
    for (auto at = sockets.find("cpg"); at != std::string_view::npos;
         at = sockets.find("cpg", at + 1)) {
        const bool begins = at > 0 && (sockets[at - 1] == '@' || sockets[at - 1] == '/');
        const auto behind = sockets.substr(at + 3, 1);
        if (begins && (behind.empty() || behind == "\n" || behind == "@")) return true;
    }
    return false;
}

bool is_corosync_running() {
    constexpr std::size_t kSocketTableMax = 16UL << 20;
    return corosync_listens(read_small_file("/proc/net/unix", kSocketTableMax).value_or(""));
}

Diagnosis check_corosync(bool listens, responses::GroupState state) {
    if (!listens) {
        return {Level::Problem, "corosync",
                "not running; see 'journalctl -u corosync'. If corosync.conf is the cause: cfsgate "
                "doctor --fix",
                "corosync-stopped"};
    }
    if (state == responses::GroupState::Disconnected) {
        return {Level::Problem, "corosync",
                "running, but the daemon is not connected; check the daemon's log",
                "corosync-disconnected"};
    }
    return {Level::Ok, "corosync",
            state == responses::GroupState::Unknown ? "running"
                                                    : "running, and the daemon is connected"};
}

Diagnosis check_clock(const ClockState& clock) {
    if (clock.newest > clock.now + kSkewSeconds) {
        return {Level::Warning, "clock",
                clock.newest_in + " has a modification time " +
                    std::to_string(clock.newest - clock.now) +
                    " s in the future: this node's clock is behind, or another node's is ahead; "
                    "run an NTP "
                    "service on every node",
                "clock-skewed"};
    }
    if (!clock.synchronised) {
        return {Level::Warning, "clock", "not synchronized; run an NTP service on every node",
                "clock-unsynchronized"};
    }
    return {Level::Ok, "clock", "synchronized; no modification times in the future"};
}

Diagnosis check_pve_cluster(const std::string& version, bool is_newer) {
    const std::string found =
        "version " + version + " is installed, and cfsgate implements " + kImplementedPveCluster;
    if (!is_newer) return {Level::Ok, "pve-cluster", found};
    return {Level::Warning, "pve-cluster",
            found +
                ", so newer features of Proxmox VE may fail; upgrade cfsgate, or revert to "
                "pmxcfs: apt remove cfsgate-pmxcfs",
            "pve-cluster-newer"};
}

Diagnosis to_diagnosis(const std::string& check, const health::Finding& finding) {
    return {finding.is_problem() ? Level::Problem : Level::Warning, check, finding.text(),
            finding.id};
}

std::vector<Diagnosis> check_conf_text(std::string_view text) {
    std::vector<Diagnosis> found;
    for (const Misreading& misreading : find_misreadings(text)) {
        found.push_back({Level::Warning, "settings",
                         "corosync.conf " + located_text(misreading) +
                             "; with 'cfsgate cluster edit', " + misreading.remedy,
                         "setting-misread"});
    }
    return found;
}

std::vector<Diagnosis> list_daemon_checks(const responses::Status& status,
                                          const health::Findings& findings) {
    std::vector<Diagnosis> found{{Level::Ok, "store", "writable"}};
    if (status.cluster && !status.cluster->is_removed() && !status.cluster->stays_out()) {
        const responses::Cluster& cluster = *status.cluster;
        const auto online = std::ranges::count(cluster.nodes, true, &responses::Node::online);
        // Without quorum, its finding names the missing nodes.
        const bool is_complete = online > 0 && online == std::ssize(cluster.nodes);
        found.insert(found.end(),
                     {{Level::Ok, "quorum", quorum_text(cluster)},
                      {is_complete ? Level::Ok : Level::NotChecked, "members",
                       (is_complete ? "all " : std::to_string(online) + " of ") +
                           std::to_string(cluster.nodes.size()) + " are online"},
                      {Level::Ok, "synchronisation", "in sync with the cluster"},
                      {Level::Ok, "protocol", "no incompatible member detected"},
                      {Level::Ok, "verification",
                       cluster.last_verification ? "checksums matched at the last verification"
                                                 : "none yet"}});
    }
    std::erase_if(found, [&](const Diagnosis& passed) {
        return std::ranges::count(findings, passed.check, &health::Finding::check) > 0;
    });
    for (const health::Finding& finding : findings)
        found.push_back(to_diagnosis(finding.check, finding));
    return found;
}

}  // namespace cfsgate::clients
