// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <cmath>
#include <cstdint>
#include <map>

#include "gateway/health/areas.h"
#include "gateway/health/cluster_text.h"
#include "store/base/display.h"

namespace cfsgate::health {
namespace {

constexpr Kind kReloadRejected = problem("reload-rejected", "reload");

/// After corosync.conf changes, corosync reloads it, links connect and the QDevice registers.
constexpr double kSettleSeconds = 10;

/// Null while a change may still be in progress, and if the daemon does not report the file.
const responses::CorosyncConf* settled_conf(const responses::Status& status) {
    const auto& conf = status.cluster->corosync_conf;
    if (!conf || !status.time) return nullptr;
    const double age = *status.time - static_cast<double>(conf->modified);
    return std::abs(age) > kSettleSeconds ? &*conf : nullptr;
}

void check_links(const responses::Cluster& cluster, Report& report) {
    // A link to an offline node has not failed, but it is not known to work either.
    const auto is_in_doubt = [&](const responses::Link& link) {
        const responses::Node* const node = cluster.find_node(link.node);
        return !link.connected && link.node != cluster.node_id && node != nullptr &&
               !node->may_be_off;
    };
    if (cluster.links && std::ranges::none_of(*cluster.links, is_in_doubt))
        report.conclude({"link-down"});
    std::map<std::uint32_t, std::vector<std::string>> unreachable;
    for (const responses::Link& link : cluster.links.value_or(std::vector<responses::Link>())) {
        const responses::Node* const node = cluster.find_node(link.node);
        if (link.failed && node != nullptr && node->online)
            unreachable[link.link].push_back(node->name);
    }
    for (const auto& [link, nodes] : unreachable) {
        report.add(problem("link-down", "link state"),
                   "Link " + std::to_string(link) + " to " + joined(nodes) + " is disconnected",
                   "The cluster is using its other links. Check this link's cable, switch "
                   "and firewall; `corosync-cfgtool -n` shows its addresses");
    }
}

/// A restart of a node costs each link one flap and the ring one token, and a burst of load causes some
/// retransmits. The limits are numbers of readings, of which five minutes have 60.
void check_network(const responses::Cluster& cluster, Report& report) {
    constexpr std::uint32_t kFlapsMax = 3;
    constexpr std::uint32_t kRetransmitsMax = 11;
    std::vector<std::string> faults;
    for (const responses::Link& link : cluster.links.value_or(std::vector<responses::Link>())) {
        if (link.flaps.recent <= kFlapsMax) continue;
        faults.push_back("link " + std::to_string(link.link) + " to " +
                         member_text(cluster, link.node) + " went down repeatedly");
    }
    const auto ring = cluster.ring.value_or(replication::RingCounters());
    // Each node may have restarted once.
    if (ring.lost_tokens.recent > kFlapsMax + cluster.nodes.size())
        faults.emplace_back("the token was lost repeatedly");
    if (ring.retransmits.recent > kRetransmitsMax)
        faults.emplace_back("messages were retransmitted for a minute or more");
    if (faults.empty()) return;
    report.add(warning("network-unstable", "link state"),
               "corosync's network was unstable in the last five minutes: " + joined(faults, "; "),
               "HA fences a node that loses quorum. Check the cables, switches, MTU and load of "
               "the links; `journalctl -u corosync` has the events");
}

void check_qdevice(const responses::Cluster& cluster, const std::string& host, Report& report) {
    if (!is_connected(cluster) || !cluster.votes) return;
    const bool is_alive = cluster.qdevice().value_or(responses::QDeviceFlags{}).alive;
    if (is_alive) report.conclude({"qdevice-stopped"});
    if (cluster.has_qdevice_vote()) return report.conclude({"qdevice-not-voting"});
    // Forced quorum can give this node extra votes, with which corosync-qdevice exits.
    if (!is_alive && !is_forced_here(cluster)) {
        return report.add(
            problem("qdevice-stopped", "QDevice"),
            "The QDevice does not vote: corosync-qdevice is not running on this node",
            "Find the cause with `journalctl -u corosync-qdevice`, then run: `systemctl "
            "enable corosync-qdevice; systemctl reset-failed corosync-qdevice; systemctl "
            "restart corosync-qdevice`");
    }
    if (!cluster.quorate || !cluster.qdevice()) return;
    report.add(problem("qdevice-not-voting", "QDevice"),
               "The QDevice does not vote for this node (" + qdevice_text(*cluster.qdevice()) + ")",
               "Check that corosync-qdevice runs here, and that corosync-qnetd runs on " + host +
                   " and is reachable; see `cfsgate cluster qdevice-status`");
}

/// The file may be part of a change that was cut off, and count on the votes of the offline members.
std::string reload_remedy(const responses::Cluster& cluster) {
    std::vector<std::string> offline;
    for (const responses::Node& node : cluster.nodes) {
        if (!node.online) offline.push_back(node.name);
    }
    if (offline.empty())
        return "Reload it with `corosync-cfgtool -R`; if that does not help, run `cfsgate doctor`";
    return "Start " + joined(offline) +
           " or repair the network first, because a reload can change the votes. To see whether "
           "a reload keeps quorum: `cfsgate doctor --fix --dry-run`";
}

void check_reload(const responses::Cluster& cluster, const responses::CorosyncConf* conf,
                  Report& report) {
    // Without a connection, the daemon knows only what corosync used to run.
    if (!is_connected(cluster)) return;
    const std::string running = "config version " + std::to_string(cluster.config_version);
    if (cluster.reload_rejected) {
        return report.add(
            kReloadRejected,
            "corosync rejected the last reload of corosync.conf and still runs " + running,
            "Find the reason with `journalctl -u corosync`. If the file is wrong, do not "
            "restart corosync; return to the running version with `cfsgate doctor --fix`. If "
            "it changes what corosync cannot reload, such as a link's addresses, stop HA "
            "and restart corosync on all nodes. Otherwise: " +
                reload_remedy(cluster));
    }
    if (conf == nullptr || cluster.config_version == 0) return;
    if (!conf->cluster_name.empty() && conf->cluster_name != cluster.name) {
        return report.add(kReloadRejected,
                          "corosync.conf names the cluster '" + conf->cluster_name +
                              "', but corosync still runs as '" + cluster.name + "'",
                          "A node that restarts corosync cannot rejoin the others. Change "
                          "the name back, or stop HA and restart corosync on all nodes");
    }
    report.conclude({"reload-rejected"});
    if (conf->config_version == cluster.config_version && cluster.is_in_sync())
        report.conclude({"reload-missing"});
    // Both copies go back to a lower version when this node's edit is discarded.
    const bool runs_discarded = conf->config_version < cluster.config_version &&
                                !cluster.conf_mismatch && cluster.is_in_sync();
    if (conf->config_version <= cluster.config_version && !runs_discarded) return;
    report.add(problem("reload-missing", "reload"),
               "corosync runs " + running + ", but corosync.conf has version " +
                   std::to_string(conf->config_version),
               reload_remedy(cluster));
}

std::string remedy_for_differing_copies(const ConfMismatch& mismatch, const std::string& restart,
                                        const responses::Cluster* cluster,
                                        const std::string& fault) {
    if (mismatch.local_version < mismatch.stored_version && fault.empty()) {
        return "The local file was replaced, or the daemon could not update it; check the daemon's "
               "log. To update it: " +
               restart;
    }
    const bool can_edit = cluster != nullptr && cluster->quorate && cluster->is_in_sync();
    const bool runs_local = can_edit && cluster->config_version == mismatch.local_version;
    if (runs_local && mismatch.local_version > mismatch.stored_version)
        return "corosync has loaded the local file. To distribute it: `cfsgate doctor --fix`";
    const std::string edit = "`cfsgate cluster edit --file " + mismatch.path + "`";
    if (!fault.empty()) {
        return "corosync cannot start on this node with the copy in /etc/pve (" + fault +
               "); to distribute the local file: " +
               (can_edit && !runs_local ? edit : "`cfsgate doctor --fix`");
    }
    if (cluster != nullptr && !can_edit) {
        return cluster->configuration.state == responses::GroupState::Disconnected
                   ? "To start corosync and make the copies match: `cfsgate doctor --fix`"
                   : "The copy in /etc/pve may be outdated until this node has quorum and is in "
                     "sync; keep both copies until then";
    }
    if (mismatch.local_version == mismatch.stored_version) {
        return "The local file was edited. To distribute it: " + edit +
               "; to discard the edit: " + restart;
    }
    return "The daemon does not overwrite a newer local file. To distribute it: " + edit +
           "; to discard it: `cp /etc/pve/corosync.conf " + mismatch.path + "`";
}

}  // namespace

Finding judge_conf_mismatch(const ConfMismatch& mismatch, const std::optional<std::string>& service,
                            const responses::Cluster* cluster, const std::string& fault) {
    const std::string& path = mismatch.path;
    if (mismatch.is_stored_empty || (mismatch.stored_version == 0 && mismatch.local_version > 0)) {
        return make_finding(
            problem("corosync-conf-lost", "corosync.conf"),
            std::string("/etc/pve/corosync.conf ") +
                (mismatch.is_stored_empty ? "is empty or missing" : "has no config_version"),
            "To restore it from " + path + ": `cfsgate doctor --fix`");
    }
    if (mismatch.error) {
        return make_finding(problem("corosync-conf-unreadable", "corosync.conf"),
                            "Cannot read corosync's configuration: " + *mismatch.error,
                            "To recreate it: " + how_to_restart(service));
    }
    if (!mismatch.stored_cluster.empty() && !mismatch.local_cluster.empty() &&
        mismatch.local_cluster != mismatch.stored_cluster) {
        return make_finding(
            problem("corosync-conf-foreign", "corosync.conf"),
            path + " names the cluster '" + mismatch.local_cluster +
                "', but /etc/pve/corosync.conf names '" + mismatch.stored_cluster + "'",
            "Do not restart corosync until both match. To discard the local file: `cp "
            "/etc/pve/corosync.conf " +
                path + "`");
    }
    return make_finding(
        problem("corosync-conf-differs", "corosync.conf"),
        "The copies of corosync.conf differ: version " + std::to_string(mismatch.local_version) +
            " in " + path + ", " + std::to_string(mismatch.stored_version) + " in /etc/pve",
        remedy_for_differing_copies(mismatch, how_to_restart(service), cluster, fault));
}

void check_corosync(const responses::Status& status, Report& report) {
    const responses::Cluster& cluster = *status.cluster;
    const responses::CorosyncConf* const conf = settled_conf(status);
    // Until the state sync ends, the copy in /etc/pve may be outdated.
    if (const auto& mismatch = cluster.conf_mismatch; mismatch && cluster.is_in_sync()) {
        const bool is_behind =
            mismatch->local_version > 0 && mismatch->local_version < mismatch->stored_version;
        if (!is_behind || conf != nullptr)
            report.add(judge_conf_mismatch(*mismatch, status.service, &cluster));
    }
    if (!cluster.conf_mismatch && cluster.is_in_sync()) {
        report.conclude({"corosync-conf-lost", "corosync-conf-unreadable", "corosync-conf-foreign",
                         "corosync-conf-differs"});
    }
    check_network(cluster, report);
    check_reload(cluster, conf, report);
    if (conf == nullptr) return;
    if (conf->qdevice_host) {
        check_qdevice(cluster, *conf->qdevice_host, report);
    } else {
        report.conclude({"qdevice-stopped", "qdevice-not-voting"});
    }
    check_links(cluster, report);
}

}  // namespace cfsgate::health
