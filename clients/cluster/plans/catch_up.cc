// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/plans/catch_up.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "clients/cluster/formats/cluster_facts.h"
#include "clients/cluster/plans/checks.h"
#include "clients/host/corosync_settings.h"
#include "store/base/default_paths.h"

namespace cfsgate::clients {
namespace {

std::uint64_t version_of(const RingFiles& files) {
    return config_version_of(files.configuration).value_or(0);
}

/// The newest of them, of this node's cluster and not older than its own; one with a key before others. Null: none.
const RingFiles* newest_of(const RingFiles& own, const std::vector<RingFiles>& others) {
    const auto cluster = cluster_name_of(own.configuration);
    const auto rank = [](const RingFiles& one) {
        return std::pair(version_of(one), !one.key.empty());
    };
    const RingFiles* newest = nullptr;
    for (const RingFiles& other : others) {
        const bool counts = parse_corosync_conf(other.configuration).has_value() &&
                            cluster_name_of(other.configuration) == cluster &&
                            version_of(other) >= version_of(own);
        if (counts && (newest == nullptr || rank(other) > rank(*newest))) newest = &other;
    }
    return newest;
}

/// Whether each member that tells its key has this one too, or had it before an exchange that was cut short.
bool is_known_to_all(const std::string& key, const std::vector<RingFiles>& others) {
    const auto is_known_to = [&](const RingFiles& member) {
        return std::any_of(others.begin(), others.end(), [&](const RingFiles& one) {
            return one.host == member.host && one.key == key;
        });
    };
    return !key.empty() && std::all_of(others.begin(), others.end(), [&](const RingFiles& one) {
        return one.key.empty() || is_known_to(one);
    });
}

/// The ring's key, as far as its members tell. While an exchange is unfinished some of them have two, and the ring uses
/// the one that nobody lacks.
std::string key_of_ring(const RingFiles& own, const RingFiles& newest,
                        const std::vector<RingFiles>& others) {
    if (is_known_to_all(own.key, others)) return own.key;
    const auto used = std::find_if(others.begin(), others.end(), [&](const RingFiles& one) {
        return is_known_to_all(one.key, others);
    });
    return used == others.end() ? newest.key : used->key;
}

}  // namespace

Plan plan_catch_up(const std::string& name, const RingFiles& own,
                   const std::vector<RingFiles>& others) {
    Plan plan;
    plan.done = "this node has the corosync.conf and authkey of the reachable members";
    const RingFiles* const newest = newest_of(own, others);
    if (newest == nullptr) return plan;
    const auto configuration = parse_corosync_conf(newest->configuration);
    if (find_member(members_of(*configuration), name) == nullptr) {
        plan.problems.push_back(
            {"", name + " has been removed from the cluster, according to " + newest->host,
             "to rejoin: cfsgate cluster join " + newest->host +
                 "; to run standalone: " + kWayToClean});
        return plan;
    }
    const std::string file = corosync_settings(*configuration).key_file;
    const auto before = parse_corosync_conf(own.configuration);
    // The member was asked for the file that this node knows.
    const bool is_its_key = before && corosync_settings(*before).key_file == file;
    const std::string key = key_of_ring(own, *newest, others);
    if (is_its_key && !key.empty() && key != own.key) {
        plan.steps.push_back({WriteHostFile{file, key, 0400}, {}, true});
    }
    if (version_of(*newest) > version_of(own)) {
        const std::string path = default_paths::kCorosyncConf;
        plan.steps.push_back(
            {WriteHostFile{path, newest->configuration}, {WriteHostFile{path, own.configuration}}});
        plan.steps.push_back({CheckConfiguration{}});
    }
    return plan;
}

bool is_removed(const std::string& name, const RingFiles& own,
                const std::vector<RingFiles>& others) {
    const RingFiles* const newest = newest_of(own, others);
    return newest != nullptr && version_of(*newest) > version_of(own) &&
           has_member(own.configuration, name) && !has_member(newest->configuration, name);
}

}  // namespace cfsgate::clients
