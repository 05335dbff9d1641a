// SPDX-License-Identifier: Apache-2.0
#include "clients/text/cluster_problems.h"

#include <cmath>
#include <cstdint>
#include <map>

#include "clients/text/cluster.h"
#include "clients/text/output.h"

namespace cfsgate::clients {
namespace {

/// After corosync.conf changes, corosync reloads it, links connect and the QDevice registers.
constexpr double kSettleSeconds = 10;

/// Null while a change may still be in progress, and if the daemon does not report the file.
const responses::CorosyncConf* settled_conf(const responses::Status& status) {
    if (!status.cluster || !status.cluster->corosync_conf || !status.time) return nullptr;
    const responses::CorosyncConf& conf = *status.cluster->corosync_conf;
    const double age = *status.time - static_cast<double>(conf.modified);
    return std::abs(age) > kSettleSeconds && conf.lists_this_node ? &conf : nullptr;
}

}  // namespace

std::vector<Trouble> link_troubles(const responses::Status& status) {
    if (settled_conf(status) == nullptr || !status.cluster->links) return {};
    std::map<std::uint32_t, std::vector<std::string>> unreachable;
    for (const responses::Link& link : *status.cluster->links) {
        const responses::Node* const node = status.cluster->find_node(link.node);
        if (link.failed && node != nullptr && node->online) {
            unreachable[link.link].push_back(node->name);
        }
    }
    std::vector<Trouble> found;
    found.reserve(unreachable.size());
    for (const auto& [link, nodes] : unreachable) {
        found.push_back(
            {"Link " + std::to_string(link) + " to " + joined(nodes) + " is disconnected",
             "The cluster is using its other links. Check this link's cable, switch "
             "and firewall; corosync-cfgtool -n shows its addresses"});
    }
    return found;
}

std::vector<Trouble> qdevice_troubles(const responses::Status& status) {
    const responses::CorosyncConf* const conf = settled_conf(status);
    if (conf == nullptr || !conf->qdevice_host) return {};
    const responses::Cluster& cluster = *status.cluster;
    if (!cluster.quorate || !cluster.votes || cluster.has_qdevice_vote()) return {};
    if (!cluster.qdevice()) {
        return {{"The QDevice does not vote: corosync-qdevice is not running on this node",
                 "Find the cause with journalctl -u corosync-qdevice, then run: systemctl "
                 "reset-failed corosync-qdevice; systemctl start corosync-qdevice"}};
    }
    return {{"The QDevice does not vote for this node (" + qdevice_text(*cluster.qdevice()) + ")",
             "Check that corosync-qdevice runs here, and that corosync-qnetd runs on " +
                 *conf->qdevice_host + " and is reachable; see cfsgate cluster qdevice-status"}};
}

std::vector<Trouble> reload_troubles(const responses::Status& status) {
    if (!status.cluster || !membership_troubles(status).empty()) return {};
    const responses::Cluster& cluster = *status.cluster;
    // Without a connection, the daemon knows only what corosync used to run.
    if (cluster.configuration.state == responses::GroupState::Disconnected) return {};
    const std::string running = "config version " + std::to_string(cluster.config_version);
    if (cluster.reload_rejected) {
        return {
            {"corosync rejected the last reload of corosync.conf and still runs " + running,
             "Do not restart corosync. Find the reason with journalctl -u corosync, and correct "
             "the file with cfsgate cluster edit; if it is already correct, run "
             "corosync-cfgtool -R"}};
    }
    const responses::CorosyncConf* const conf = settled_conf(status);
    if (conf == nullptr || cluster.config_version == 0) return {};
    // Both copies go back to a lower version when this node's edit is discarded.
    const bool runs_discarded = conf->config_version < cluster.config_version &&
                                !cluster.conf_mismatch && cluster.is_in_sync();
    if (conf->config_version <= cluster.config_version && !runs_discarded) return {};
    return {{"corosync runs " + running + ", but corosync.conf has version " +
                 std::to_string(conf->config_version),
             "Reload it with corosync-cfgtool -R; if that does not help, run cfsgate doctor"}};
}

Trouble conf_mismatch_trouble(const ConfMismatch& mismatch, const std::string& fault) {
    const std::string& path = mismatch.path;
    if (mismatch.is_stored_empty || (mismatch.stored_version == 0 && mismatch.local_version > 0)) {
        return {std::string("/etc/pve/corosync.conf ") +
                    (mismatch.is_stored_empty ? "is empty or missing" : "has no config_version"),
                "To restore it from " + path + ": cfsgate doctor --fix"};
    }
    const std::string restart = "systemctl restart cfsgated";
    if (mismatch.error) {
        return {"Cannot read corosync's configuration: " + *mismatch.error,
                "To recreate it: " + restart};
    }
    const bool is_newer = mismatch.local_version > mismatch.stored_version;
    if (!mismatch.stored_cluster.empty() && !mismatch.local_cluster.empty() &&
        mismatch.local_cluster != mismatch.stored_cluster) {
        return {path + " names the cluster '" + printable(mismatch.local_cluster) +
                    "', but /etc/pve/corosync.conf names '" + printable(mismatch.stored_cluster) +
                    "'",
                "Do not restart corosync until both match. To discard the local file: cp "
                "/etc/pve/corosync.conf " +
                    path};
    }
    const std::string what = "The copies of corosync.conf differ: version " +
                             std::to_string(mismatch.local_version) + " in " + path + ", " +
                             std::to_string(mismatch.stored_version) + " in /etc/pve";
    if (is_newer) {
        return {what,
                "The daemon does not overwrite a newer local file; save the correct "
                "configuration as /etc/pve/corosync.conf with a higher config_version"};
    }
    if (mismatch.local_version < mismatch.stored_version) {
        return {what,
                "The local file was replaced, or the daemon could not update it; check the "
                "daemon's log, then restart it"};
    }
    if (!fault.empty()) {
        return {what, "corosync cannot start on this node with the copy in /etc/pve (" + fault +
                          "); to distribute the local file: cfsgate doctor --fix"};
    }
    return {what, "The local file was edited. To distribute it: cfsgate cluster edit --file " +
                      path + "; to discard the edit: " + restart};
}

std::vector<Trouble> conf_troubles(const responses::Status& status) {
    // Until the state sync ends, the copy in /etc/pve may be outdated.
    if (!status.cluster || !status.cluster->conf_mismatch || !status.cluster->is_in_sync() ||
        !membership_troubles(status).empty()) {
        return {};
    }
    const ConfMismatch& mismatch = *status.cluster->conf_mismatch;
    const bool is_behind =
        mismatch.local_version > 0 && mismatch.local_version < mismatch.stored_version;
    if (is_behind && settled_conf(status) == nullptr) return {};
    return {conf_mismatch_trouble(mismatch)};
}

std::vector<Trouble> membership_troubles(const responses::Status& status) {
    if (!status.cluster || !status.cluster->corosync_conf) return {};
    if (status.cluster->corosync_conf->lists_this_node) return {};
    return {{status.node + " is not in the node list: it was removed from the cluster, or its host "
                           "name has changed",
             "To rejoin: cfsgate cluster join HOST; to use it standalone: cfsgate cluster clean; "
             "if the host name was changed by mistake, change it back"}};
}

std::vector<Trouble> guest_troubles(const responses::Status& status) {
    std::vector<Trouble> found;
    // The remedies are cluster commands, which pmxcfs hosts cannot use.
    if (status.shadow) return found;
    for (const responses::UnownedGuests& guests : status.unowned_guests) {
        const std::string what = std::to_string(guests.count) +
                                 (guests.count == 1 ? " guest is" : " guests are") +
                                 " stored under nodes/" + guests.node;
        if (status.cluster) {
            found.push_back(
                {what + ", which is not a member of the cluster",
                 "If that host is permanently off or was renamed: cfsgate guests recover " +
                     guests.node,
                 true});
            continue;
        }
        // A host that has guests of its own more likely kept these from a cluster that it has left.
        found.push_back({what + ", but this host is named " + status.node,
                         "If the host was renamed: cfsgate cluster rename-node " + guests.node +
                             " " + status.node +
                             "; if they belong to another host, delete that "
                             "directory",
                         status.own_guests > 0});
    }
    return found;
}

}  // namespace cfsgate::clients
