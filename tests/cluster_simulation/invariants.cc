// SPDX-License-Identifier: Apache-2.0
#include "tests/cluster_simulation/invariants.h"

#include <algorithm>
#include <map>
#include <sstream>

namespace cfsgate::clients::simulation {
namespace {

using Snapshot = std::map<std::string, std::string>;

std::string without_version(const std::string& path, const std::string& text) {
    const RingConfig* const config =
        path.ends_with("corosync.conf") ? RingConfig::parse(text) : nullptr;
    return config == nullptr ? text : config->settings;
}

bool is_backup_or_status(const std::string& path) {
    return path.ends_with("_status") || path.starts_with("priv/qdevice");
}

Snapshot snapshot_of(const Host& host) {
    Snapshot state{{"host name", host.name}};
    for (const auto& [path, text] : host.files) state[path] = without_version(path, text);
    for (const auto& [path, text] : *host.tree.entries) {
        if (text && !is_backup_or_status(path))
            state["/etc/pve/" + path] = without_version(path, *text);
    }
    if (host.corosync) state["corosync"] = host.corosync->config->settings + host.corosync->key;
    if (host.daemon) state["daemon"] = host.daemon->node + (host.daemon->is_clustered ? "+" : "");
    if (host.is_quorate) state["quorum"] = "yes";
    if (host.runs_qdevice) state["corosync-qdevice"] = "running";
    if (host.qdevice_certificate) state["QDevice certificate"] = *host.qdevice_certificate;
    if (host.runs_lrm) state["pve-ha-lrm"] = "running";
    if (host.runs_crm) state["pve-ha-crm"] = "running";
    return state;
}

std::string member_defect(const Host& host, const RingConfig& config, const std::string& key) {
    if (!host.corosync) return "corosync is stopped";
    if (!host.daemon || !host.daemon->is_clustered) return "the daemon is not in the cluster";
    if (host.corosync->config != &config) return "corosync runs another configuration";
    if (host.file(kConfFile) != config.text) return "corosync.conf differs";
    if (host.corosync->key != key) return "corosync uses another key";
    if (host.file(kKeyFile) != key) return "the authkey file differs";
    return "";
}

/// Whether the cluster had a working QDevice, possibly suspended, and can use one.
bool needs_qdevice(const UseCase& use_case, const World& before, const World& after) {
    const std::vector<RingConfig::Member>& members = cluster_config(after).members;
    const auto is_voting = [&](const RingConfig::Member& member) {
        return member.votes == 1 && std::ranges::any_of(after.hosts, [&](const Host& host) {
                   return host.name == member.name && host.is_in_sync();
               });
    };
    return use_case.name != "qdevice-remove" && before.hosts[0].qdevice_certificate &&
           members.size() % 2 == 0 && std::ranges::all_of(members, is_voting);
}

}  // namespace

std::string differences(const World& before, const World& after) {
    std::string names;
    for (std::size_t i = 0; i < before.hosts.size(); ++i) {
        Snapshot old = snapshot_of(before.hosts[i]);
        const Snapshot current = snapshot_of(after.hosts[i]);
        for (const auto& [name, value] : current) old.emplace(name, "(missing)");
        for (const auto& [name, value] : old) {
            if (current.contains(name) && current.at(name) == value) continue;
            names += (names.empty() ? "" : ", ") + before.hosts[i].label + " " + name;
        }
    }
    return names;
}

std::string stranded_member(const World& world, const std::vector<std::size_t>& booted) {
    for (const Host& host : world.hosts) {
        if (!host.corosync ||
            host.corosync->config->version <= world.version_before_rollback.value_or(UINT64_MAX)) {
            continue;
        }
        // After an aborted rollback, a member must follow the side that has quorum.
        if (!host.is_quorate && std::ranges::any_of(world.hosts, &Host::is_quorate)) continue;
        for (const std::size_t index : booted) {
            const Host& other = world.hosts[index];
            if (other.files.contains(kConfFile) && other.can_log_in_to(host) &&
                other.entry_in(*host.corosync->config) != nullptr &&
                (!other.corosync || other.partition != host.partition)) {
                return other.label;
            }
        }
    }
    return "";
}

bool has_second_quorum(const World& before, const World& after, const Host& host) {
    if (!host.is_quorate || !before.hosts[0].corosync) return false;
    const RingConfig& old = *before.hosts[0].corosync->config;
    // Forced quorum and two_node allow two sides under any configuration.
    if (host.corosync->expected_votes || old.two_node) return false;
    return std::ranges::any_of(after.hosts, [&](const Host& other) {
        // The corosync package's sample makes a host that is no member quorate too.
        return other.is_quorate && other.partition != host.partition &&
               other.entry_in(*host.corosync->config) != nullptr &&
               other.corosync->config->text == old.text && host.corosync->config->text != old.text;
    });
}

std::string member_states(const World& before, const World& after, const Shape& shape) {
    std::string states;
    for (std::size_t i = 0; i < shape.nodes; ++i) {
        const Host& host = after.hosts[i];
        states += host.is_quorate ? " Q" : host.corosync ? " r" : " -";
        const bool is_same =
            host.corosync && host.corosync->config->settings == cluster_config(before).settings;
        states += is_same ? '=' : '*';
    }
    return states;
}

std::multiset<std::string> shared_state(const World& world) {
    std::multiset<std::string> facts;
    std::istringstream settings(cluster_config(world).settings);
    for (std::string line; std::getline(settings, line);) facts.insert(line);
    for (const auto& [path, text] : *world.hosts[0].tree.entries) {
        if (text && !is_backup_or_status(path)) facts.insert("/etc/pve/" + path);
    }
    return facts;
}

std::string cluster_defect(const UseCase& use_case, const World& before, const World& after,
                           bool is_qdevice_excused) {
    const RingConfig& config = cluster_config(after);
    const bool expects_qdevice = after.is_qnetd_up && !is_qdevice_excused;
    for (std::size_t i = 0; i < after.hosts.size(); ++i) {
        const Host& host = after.hosts[i];
        const Host& was = before.hosts[i];
        if (host.runs_lrm != was.runs_lrm || host.runs_crm != was.runs_crm)
            return "the HA services are stopped on " + host.label;
        if (host.entry_in(config) == nullptr || !(was.corosync || host.corosync)) continue;
        const std::string defect = member_defect(host, config, after.hosts[0].file(kKeyFile));
        if (!defect.empty()) return defect + " on " + host.label;
        if (!host.is_quorate && before.hosts[0].is_quorate && !use_case.may_lose_quorum)
            return "no quorum on " + host.label;
        if (expects_qdevice && !config.algorithm.empty() && host.is_quorate &&
            !host.corosync->expected_votes && !host.has_qdevice_vote) {
            return "the QDevice does not vote for " + host.label;
        }
    }
    if (expects_qdevice && !config.members.empty() && config.algorithm.empty() &&
        needs_qdevice(use_case, before, after)) {
        return "the QDevice was not restored";
    }
    return "";
}

}  // namespace cfsgate::clients::simulation
