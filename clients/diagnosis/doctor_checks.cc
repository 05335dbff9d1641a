// SPDX-License-Identifier: Apache-2.0
#include "clients/diagnosis/doctor_checks.h"

#include <fcntl.h>
#include <sys/mount.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <filesystem>
#include <set>
#include <system_error>
#include <utility>

#include "clients/cli/settings.h"
#include "clients/cluster/formats/certificates.h"
#include "clients/cluster/formats/corosync_lint.h"
#include "clients/cluster/formats/lists.h"
#include "clients/host/host_names.h"
#include "clients/host/sendmail.h"
#include "clients/terminal/cluster.h"
#include "clients/terminal/output.h"
#include "gateway/health/proxmox_features.h"
#include "store/base/config_file.h"
#include "store/base/files.h"
#include "store/base/instance_file.h"
#include "store/base/mount_table.h"
#include "store/base/process.h"
#include "store/base/text.h"
#include "store/base/unique_fd.h"

namespace cfsgate::clients {
namespace {

constexpr health::Kind kNameLoopback = health::problem("name-loopback", "node name");
constexpr health::Kind kLinkAddressMissing = health::problem("link-address-missing", "links");
constexpr health::Kind kKeyExposed = health::warning("authkey-exposed", "key");
constexpr health::Kind kKeyUnusable = health::problem("authkey-unusable", "key");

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

// --- Files under a mount ---

constexpr const char* kMountPointCheck = "mount point";
constexpr std::size_t kHiddenNamesShown = 3;

bool is_export_mount(const MountEntry& mount, const std::string& p9_socket) {
    if (mount.type == "nfs") return mount.source.ends_with(":/etc/pve");
    return mount.type == "9p" && mount.source == p9_socket;
}

/// The sorted names in the directory under a mount. A missing directory has none, nor has a file.
Result<std::vector<std::string>> list_under_mount(const std::filesystem::path& place) {
    std::vector<std::string> names;
    // A copy of the parent's mount lacks the mounts below it.
    const UniqueFd parent(
        ::open_tree(AT_FDCWD, place.parent_path().c_str(), OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC));
    if (!parent.valid()) return fail_posix(errno, "open_tree");
    const auto directory =
        std::filesystem::path("/proc/self/fd") / std::to_string(parent.get()) / place.filename();
    std::error_code error;
    for (std::filesystem::directory_iterator entry(directory, error), end; !error && entry != end;
         entry.increment(error)) {
        names.push_back(entry->path().filename());
    }
    if (error && error.value() != ENOENT && error.value() != ENOTDIR) {
        return fail_posix(error.value(), "readdir");
    }
    std::erase(names, "lost+found");
    std::sort(names.begin(), names.end());
    return names;
}

health::Finding report_hidden_names(const std::string& place, std::vector<std::string> names) {
    std::string more;
    if (names.size() > kHiddenNamesShown) {
        more = " and " + std::to_string(names.size() - kHiddenNamesShown) + " more";
        names.resize(kHiddenNamesShown);
    }
    return make_finding(health::warning("files-hidden", kMountPointCheck),
                        "the mount at " + place + " hides " + joined(names) + more +
                            "; such files are on the local disk, not in the cluster file system",
                        "To list them, run: `unshare --mount sh -c 'umount -cl " + place +
                            "; ls -lAR " + place + "'`");
}

health::Finding report_not_inspected(const std::string& place, const Error& error) {
    return health::not_checked(
        kMountPointCheck, "cannot check for files hidden under " + place + ": " + error.detail);
}

// --- The audit log ---

/// Whether it prints anything.
Result<bool> run_journalctl(std::vector<std::string> words) {
    words.insert(words.begin(), {"journalctl", "--quiet", "--output=cat"});
    const auto done = CFSGATE_TRY(read_program(words, std::chrono::seconds(10)));
    if (done.code == 0) return !done.output.empty();
    return fail(Errno::InputOutput, "journalctl failed: " + done.errors);
}

Result<health::Finding> find_audit_entry(const std::string& version, const std::string& time) {
    CFSGATE_TRY(run_journalctl({"--sync"}));
    if (CFSGATE_TRY(
            run_journalctl({"--lines=1", "CFSGATE_VERSION=" + version, "CFSGATE_TIME=" + time})))
        return health::passed("audit log", "the systemd journal has edit " + version);
    // An empty journal has not rotated: it stores nothing.
    if (!CFSGATE_TRY(run_journalctl({"--lines=1", "--until=@" + time + ".999"})) &&
        CFSGATE_TRY(run_journalctl({"--lines=1"})))
        return fail(Errno::NotFound, "the systemd journal does not reach back to edit " + version);
    return make_finding(health::warning("audit-log-discarded", "audit log"),
                        "journald has discarded the entry of edit " + version,
                        "Check MaxLevelStore and Storage with `systemd-analyze cat-config "
                        "systemd/journald.conf`. The next stored entry clears this");
}

}  // namespace

health::Finding check_node_name(const std::string& name,
                                const Result<std::vector<std::string>>& addresses) {
    const char* const remedy = "Map it to the node's address in /etc/hosts on every node";
    if (!addresses) {
        return make_finding(health::problem("name-unresolved", "node name"),
                            "cannot resolve " + name + " (" + addresses.error().detail + ")",
                            remedy);
    }
    const std::string found = name + " resolves to " + joined(*addresses);
    if (std::ranges::all_of(*addresses, is_loopback))
        return make_finding(kNameLoopback, found + ", which other nodes cannot reach", remedy);
    if (std::ranges::none_of(*addresses, is_loopback)) return health::passed("node name", found);
    return make_finding(kNameLoopback.as_warning(), found,
                        "Remove the loopback address from /etc/hosts");
}

health::Finding check_node_list(const std::string& name, const CorosyncSettings& settings) {
    const auto& names = settings.node_names;
    if (contains(names, name)) {
        return health::passed("node list", name + " is one of " + std::to_string(names.size()) +
                                               " nodes in cluster " + settings.cluster_name);
    }
    return make_finding(health::problem("name-not-listed", "node list"),
                        name + " is not in the node list of corosync.conf (" + joined(names) + ")",
                        "Node names must match the host names");
}

health::Finding check_links(const std::string& name, const std::vector<OwnLink>& links,
                            const std::vector<std::string>& interfaces) {
    std::vector<std::string> found;
    for (const OwnLink& link : links) {
        const std::string where = "link " + std::to_string(link.number) + ": ";
        if (!link.is) {
            return make_finding(kLinkAddressMissing,
                                where + "cannot resolve " + link.address + " (" +
                                    link.is.error().detail + "), so corosync cannot start",
                                "Use an IP address in corosync.conf");
        }
        if (std::ranges::find_first_of(*link.is, interfaces) == link.is->end()) {
            return make_finding(kLinkAddressMissing,
                                where + "no interface of this host has " + link.address +
                                    ", so corosync cannot reach the other nodes",
                                "Restore the address, or change it from another member: `cfsgate "
                                "cluster link-address " +
                                    std::to_string(link.number) + " " + name + "=ADDRESS`");
        }
        found.push_back(link.address);
    }
    return health::passed("links", found.empty() ? "none" : "this host has " + joined(found));
}

health::Finding check_conf_copies(const std::string& path, std::string_view in_file,
                                  const std::optional<std::string>& in_tree,
                                  const std::string& fault,
                                  const std::optional<std::string>& service,
                                  const responses::Cluster* cluster) {
    if (!in_tree) {
        return health::not_checked(
            "corosync.conf",
            "cannot compare with /etc/pve/corosync.conf: the daemon is not responding");
    }
    const auto mismatch = find_conf_mismatch(path, std::string(in_file), *in_tree);
    if (!mismatch) return health::passed("corosync.conf", "both copies are identical");
    return health::judge_conf_mismatch(*mismatch, service, cluster, fault);
}

health::Finding check_key(const CorosyncSettings& settings, const Result<KeyFile>& key) {
    const std::string& path = settings.key_file;
    if (!settings.encrypted) {
        return make_finding(
            kKeyExposed,
            "corosync.conf does not enable encryption, so any host on the network can join", "");
    }
    if (settings.key_in_text) {
        return make_finding(kKeyExposed,
                            "the key is stored in corosync.conf, which other users can read",
                            "Use a keyfile");
    }
    const char* const copy = "Copy it from another member (0400, root)";
    if (!key) return make_finding(kKeyUnusable, key.error().detail, copy);
    if (key->bytes < kKeyBytesMin) {
        return make_finding(kKeyUnusable,
                            path + " has " + std::to_string(key->bytes) +
                                " bytes, but corosync requires " + std::to_string(kKeyBytesMin),
                            copy);
    }
    if (key->owner != 0 || is_open_to_others(key->mode)) {
        return make_finding(
            kKeyExposed,
            path + " has mode " + octal(key->mode) + " and owner " + std::to_string(key->owner),
            "Give it the owner root and the mode 0400");
    }
    return health::passed(
        "key", path + " has fingerprint " + key->fingerprint +
                   ", which must match the output of 'cfsgate doctor' on every other node");
}

health::Finding check_space(const std::string& directory,
                            const std::optional<store::DiskSpace>& space) {
    if (!space) return health::not_checked("disk", "cannot determine the size of " + directory);
    return health::judge_free_space(directory, space->available, space->capacity)
        .value_or(health::passed(
            "disk", std::to_string(space->available / kMebibyte) + " MiB free in " + directory));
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

health::Finding check_corosync(bool listens, responses::GroupState state) {
    if (!listens) {
        return make_finding(
            health::problem("corosync-stopped", "corosync"), "not running",
            "See `journalctl -u corosync`. If corosync.conf is the cause: `cfsgate doctor --fix`");
    }
    if (state == responses::GroupState::Disconnected) {
        return make_finding(health::problem("corosync-disconnected", "corosync"),
                            "running, but the daemon is not connected", "Check the daemon's log");
    }
    const bool has_daemon = state != responses::GroupState::Unknown;
    return health::passed("corosync",
                          has_daemon ? "running, and the daemon is connected" : "running");
}

health::Finding check_clock(const ClockState& clock) {
    const char* const remedy = "Run an NTP service on every node";
    if (clock.newest > clock.now + kSkewSeconds) {
        return make_finding(
            health::warning("clock-skewed", "clock"),
            clock.newest_in + " has a modification time " +
                std::to_string(clock.newest - clock.now) +
                " s in the future: this node's clock is behind, or another node's is ahead",
            remedy);
    }
    if (clock.synchronised)
        return health::passed("clock", "synchronized; no modification times in the future");
    return make_finding(health::warning("clock-unsynchronized", "clock"), "not synchronized",
                        remedy);
}

health::Finding check_pve_cluster(const std::string& version, bool is_newer) {
    const std::string found =
        "version " + version + " is installed, and cfsgate implements " + kImplementedPveCluster;
    if (!is_newer) return health::passed("pve-cluster", found);
    const auto major_of = [](std::string_view text) { return take_until(text, '.'); };
    return make_finding(health::warning("pve-cluster-newer", "pve-cluster"),
                        found + ", so newer features of Proxmox VE may fail",
                        major_of(version) == major_of(kImplementedPveCluster)
                            ? "Upgrade cfsgate when a newer release is available"
                            : "Upgrade cfsgate, or revert to pmxcfs: `apt remove cfsgate-pmxcfs`");
}

health::Findings check_proxmox_features(const std::string& root) {
    constexpr health::Kind kOperation = health::warning("ipc-operation-missing", "IPC operations");
    constexpr health::Kind kSchema = health::warning("rrd-schema-missing", "RRD schemas");
    const auto operations = health::missing_ipc_operations(root + health::kIpcConstantsFile);
    const auto schemas = health::missing_rrd_schemas(root + health::kStatusDaemonFile);
    const auto is_absent = [](const auto& list) {
        return !list && list.error().code == Errno::NotFound;
    };
    if (is_absent(operations) && is_absent(schemas)) return {};
    const auto judge = [](const health::Kind& kind, const auto& missing, const auto& describe) {
        if (!missing) return health::not_checked(kind.check, missing.error().detail);
        if (missing->empty())
            return health::passed(kind.check, "cfsgate has all that Proxmox VE names");
        std::vector<std::string> texts;
        for (const auto& one : *missing) texts.push_back(describe(one));
        return make_finding(kind, joined(texts, "; "), "Upgrade cfsgate");
    };
    return {judge(kOperation, operations,
                  [](const health::IpcOperation& one) { return "cfsgate lacks " + one.name; }),
            judge(kSchema, schemas, [](const std::string& name) {
                return "cfsgate does not write " + name + ", so its graphs can stay empty";
            })};
}

std::optional<health::Finding> check_nfs_port(const responses::Status& status,
                                              const std::string& root) {
    // The status has no port while the export is waiting for it; the instance file always does.
    const auto instance = read_config_file(status.store.directory + "/" + kInstanceFile, false);
    const auto is_standard_port = [](const ConfigEntry& entry) {
        return entry.key == "nfs-port" && entry.value == "2049";
    };
    std::error_code unreadable;
    if (!instance || std::ranges::none_of(*instance, is_standard_port) ||
        !std::filesystem::exists(
            root + "/etc/systemd/system/multi-user.target.wants/nfs-server.service", unreadable))
        return {};
    const std::string effect = status.nfs.on ? "the export holds it, which blocks that server"
                                             : "the export is unavailable";
    return make_finding(
        health::warning("nfs-port-conflict", "NFS port"),
        "the cfsgate export and the host's nfs-server.service both use TCP port 2049; " + effect,
        "Set nfs-port = 12049 or nfs = off in /etc/cfsgate/cfsgate.conf, then restart the daemon "
        "and nfs-server");
}

health::Findings check_hidden_files(const std::string& mount_point, const std::string& p9_socket) {
    const auto table = read_mount_table();
    if (!table) return {report_not_inspected(mount_point, table.error())};
    health::Findings findings;
    std::set<std::string> places;
    if (const auto own =
            mount_point.empty() ? fail(Errno::NotFound) : to_mount_point(mount_point)) {
        places.insert(*own);
    } else if (own.error().code != Errno::NotFound) {
        findings.push_back(report_not_inspected(mount_point, own.error()));
    }
    for (const MountEntry& mount : *table) {
        if (is_export_mount(mount, p9_socket)) places.insert(mount.mount_point);
    }
    for (const std::string& place : places) {
        auto names = list_under_mount(place);
        if (!names) {
            findings.push_back(report_not_inspected(place, names.error()));
        } else if (!names->empty()) {
            findings.push_back(report_hidden_names(place, std::move(*names)));
        }
    }
    return findings;
}

health::Finding read_back_audit_log(const responses::AuditLog& audit) {
    if (!audit.last_version || !audit.last_time)
        return health::passed("audit log", "no entry to read back since the daemon started");
    const auto found =
        find_audit_entry(std::to_string(*audit.last_version), std::to_string(*audit.last_time));
    return found ? *found : health::not_checked("audit log", found.error().detail);
}

health::Findings check_conf_text(std::string_view text) {
    health::Findings found;
    for (const Misreading& misreading : find_misreadings(text)) {
        found.push_back(make_finding(health::warning("setting-misread", "settings"),
                                     "corosync.conf " + located_text(misreading),
                                     "With `cfsgate cluster edit`, " + misreading.remedy));
    }
    return found;
}

health::Findings list_daemon_checks(const responses::Status& status,
                                    const health::Findings& findings) {
    health::Findings found{health::passed("store", "writable")};
    if (status.cluster && !status.cluster->is_removed() && !status.cluster->stays_out()) {
        const responses::Cluster& cluster = *status.cluster;
        const auto online = std::ranges::count(cluster.nodes, true, &responses::Node::online);
        const std::string total = std::to_string(cluster.nodes.size()) + " are online";
        // Without quorum, its finding names the missing nodes.
        const bool is_complete = online > 0 && online == std::ssize(cluster.nodes);
        found.insert(
            found.end(),
            {health::passed("quorum", quorum_text(cluster)),
             is_complete ? health::passed("members", "all " + total)
                         : health::not_checked("members", std::to_string(online) + " of " + total),
             health::passed("synchronisation", "in sync with the cluster"),
             health::passed("protocol", "no incompatible member detected"),
             cluster.last_verification
                 ? health::passed("verification", "checksums matched at the last verification")
                 : health::not_checked("verification", "none since the daemon started")});
    }
    std::erase_if(found, [&](const health::Finding& line) {
        return std::ranges::count(findings, line.check, &health::Finding::check) > 0;
    });
    append(found, findings);
    return found;
}

health::Finding check_tls_key(const std::string& stem, const Result<std::string>& certificate,
                              const Result<std::string>& key) {
    if (!certificate || !key)
        return health::not_checked("TLS key", (key ? certificate : key).error().detail);
    if (is_key_of(*key, *certificate))
        return health::passed("TLS key", stem + ".key matches its certificate");
    return make_finding(
        health::problem("tls-key-mismatch", "TLS key"),
        stem + ".key is not the key of " + stem + ".pem",
        "Install a matching pair, or restore the file that was changed; see `cfsgate history " +
            stem + ".key`");
}

health::Finding check_mail(const std::string& config) {
    const auto settings = configured_settings(config);
    if (!settings) return health::not_checked("mail", settings.error().detail);
    const std::string recipient = setting_text(*settings, kMailTo);
    if (recipient == kMailOff) return health::passed("mail", "turned off by mail-to");
    const auto program = find_sendmail();
    if (!program)
        return health::not_checked("mail", "problems are not mailed: " + program.error().detail);
    return health::passed("mail", "sendmail is installed; to test the delivery to " + recipient +
                                      ": cfsgate notify --test");
}

}  // namespace cfsgate::clients
