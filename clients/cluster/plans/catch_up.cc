// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/plans/catch_up.h"

#include <algorithm>
#include <cstdint>
#include <optional>

#include "clients/cluster/formats/cluster_facts.h"
#include "clients/cluster/plans/checks.h"
#include "clients/host/corosync_settings.h"
#include "store/base/default_paths.h"

namespace cfsgate::clients {
namespace {

std::uint64_t version_of(const RingFiles& files) {
    return config_version_of(files.configuration).value_or(0);
}

/// None if all are older than this node's own.
std::optional<SurveyedConfiguration> configuration_to_fetch(const std::string& name,
                                                            const RingFiles& own,
                                                            const Survey& survey) {
    for (const SurveyedConfiguration& one : newest_first(name, own.configuration, survey)) {
        if (!one.text.empty() && one.version >= version_of(own)) return one;
    }
    return {};
}

bool tells_key(const SurveyedMember& member) {
    return member.files && member.files->quorate && !member.files->key.empty();
}

/// Whether each member that tells its key has this one too, or had it before an exchange that was cut short.
bool is_known_to_all(const std::string& key, const Survey& survey) {
    return !key.empty() && std::ranges::all_of(survey, [&](const SurveyedMember& member) {
        return !tells_key(member) || member.files->key == key || member.files->previous_key == key;
    });
}

/// The ring's key, as far as its members tell. While an exchange is unfinished some of them have two, and the ring uses
/// the one that nobody lacks.
std::string key_of_ring(const RingFiles& own, const SurveyedMember& newest, const Survey& survey) {
    if (is_known_to_all(own.key, survey)) return own.key;
    for (const SurveyedMember& member : survey) {
        if (!tells_key(member)) continue;
        for (const std::string& key : {member.files->key, member.files->previous_key}) {
            if (is_known_to_all(key, survey)) return key;
        }
    }
    return tells_key(newest) ? newest.files->key : "";
}

}  // namespace

Plan plan_catch_up(const std::string& name, const RingFiles& own, const Survey& survey) {
    Plan plan;
    plan.done = "this node has the corosync.conf and authkey of the reachable members";
    const auto newest = configuration_to_fetch(name, own, survey);
    if (!newest) return plan;
    const auto configuration = parse_corosync_conf(newest->text);
    if (find_member(members_of(*configuration), name) == nullptr) {
        plan.problems.push_back(
            {"",
             name + " has been removed from the cluster, according to " + newest->member->address,
             "to rejoin: cfsgate cluster join " + newest->member->address +
                 "; to run standalone: " + kWayToClean});
        return plan;
    }
    const std::string file = corosync_settings(*configuration).key_file;
    const auto before = parse_corosync_conf(own.configuration);
    // The member was asked for the file that this node knows.
    const bool is_its_key = before && corosync_settings(*before).key_file == file;
    const std::string key = key_of_ring(own, *newest->member, survey);
    if (is_its_key && !key.empty() && key != own.key) {
        plan.steps.push_back({WriteHostFile{file, key, 0400}, {}, true});
    }
    if (newest->version > version_of(own)) {
        const std::string path = default_paths::kCorosyncConf;
        plan.steps.push_back(
            {WriteHostFile{path, newest->text}, {WriteHostFile{path, own.configuration}}});
        plan.steps.push_back({CheckConfiguration{}});
    }
    return plan;
}

bool is_removed(const std::string& name, const RingFiles& own, const Survey& survey) {
    const auto newest = configuration_to_fetch(name, own, survey);
    return newest && newest->version > version_of(own) && has_member(own.configuration, name) &&
           !has_member(newest->text, name);
}

}  // namespace cfsgate::clients
