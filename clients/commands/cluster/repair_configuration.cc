// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/plans/repair_configuration.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "clients/cluster/executor/inspection.h"
#include "clients/cluster/executor/member_survey.h"
#include "clients/cluster/formats/reload_rules.h"
#include "clients/commands/cluster/cluster_commands.h"
#include "clients/commands/cluster/run.h"
#include "store/base/default_paths.h"

namespace cfsgate::clients {
namespace {

constexpr std::size_t kPastConfigurationsMax = 20;

/// Asks corosync, which alone knows the valid values, and adds its objections to the faults.
std::vector<SavedConfiguration>::iterator first_accepted(LocalNode& local,
                                                         std::vector<SavedConfiguration>& saved) {
    for (auto one = saved.begin(); one != saved.end(); ++one) {
        if (!one->faults.empty()) continue;
        const auto test = local.test_configuration(one->text);
        if (test && test->rejection.empty()) return one;
        one->faults.push_back(test ? "corosync rejects it: " + test->rejection
                                   : "corosync cannot test it: " + test.error().detail);
    }
    return saved.end();
}

SavedConfiguration judged(LocalNode& local, const ClusterState& state, SavedConfiguration one) {
    one.faults = faults_at_start(state.local.name, state.own_facts().interfaces, one.text,
                                 [&](const std::string& name) { return local.resolve_name(name); });
    return one;
}

Survey survey_members_of(Environment& environment, const ClusterState& state,
                         const std::string& text) {
    // Both current files may be unparsable, or list other addresses than this version.
    environment.reload_host_keys(text);
    return survey_members(environment, other_members_in(text, state.local.name));
}

/// Puts the texts of members that are newer than the best one of this host before `saved`, and
/// rules out those that must not be used. Returns the survey of the chosen text's members.
Survey add_newer_texts(Environment& environment, const ClusterState& state,
                       std::vector<SavedConfiguration>& saved) {
    LocalNode& local = environment.local();
    std::vector<SavedConfiguration> own = saved;
    refuse_other_members(own);
    const auto good = first_accepted(local, own);
    const auto listing =
        std::ranges::find_if(own, [](const auto& one) { return !members_in(one.text).empty(); });
    const std::string best = good != own.end()      ? good->text
                             : listing != own.end() ? listing->text
                                                    : "";
    Survey survey = survey_members_of(environment, state, best);
    for (const SurveyedConfiguration& one : newest_first(state.local.name, best, survey)) {
        const auto is_listed = [&](const auto& known) {
            return known.is_of_member && known.text == one.text;
        };
        if (one.text.empty() || std::ranges::any_of(saved, is_listed) ||
            (good != own.end() && one.version <= config_version_of(best))) {
            continue;
        }
        const std::string path =
            one.is_running ? default_paths::kCorosyncConf : "/etc/pve/corosync.conf";
        saved.push_back(
            judged(local, state, {path + " of " + one.member->name, one.text, {}, true}));
    }
    refuse_other_members(saved);
    std::ranges::stable_partition(saved, &SavedConfiguration::is_of_member);
    const auto chosen = first_accepted(local, saved);
    if (chosen == saved.end() || link_addresses_of(chosen->text) == link_addresses_of(best))
        return survey;
    return survey_members_of(environment, state, chosen->text);
}

/// A member that reports no version may have a corosync that is stopped, or only busy.
void inspect_silent_members(Environment& environment, const Survey& survey, ClusterState& state) {
    std::vector<Target> silent;
    for (const SurveyedMember& member : survey) {
        if (member.files && member.files->running_version == 0 && !state.is_online(member.name))
            silent.push_back({Target::Kind::Ssh, member.name, {{0, member.address}}});
    }
    inspect_hosts(environment, silent, state);
}

/// The members that are offline, or that announce no version because they run pmxcfs.
std::vector<ListedNode> unconfirmed_members(LocalNode& local, const ClusterState& state) {
    const std::string text =
        state.members().empty() ? state.local.file.value_or("") : *state.configuration;
    std::vector<ListedNode> members = other_members_in(text, state.local.name);
    const auto announced = local.announced_versions();
    std::erase_if(members, [&](const ListedNode& member) {
        return state.is_online(member.name) && announced.contains(member.name);
    });
    return members;
}

}  // namespace

Result<int> run_doctor_fix(const Arguments& arguments, Environment& environment) {
    LocalNode& local = environment.local();
    ClusterState state = inspect_cluster(environment);
    std::vector<SavedConfiguration> saved{
        {default_paths::kCorosyncConf, state.local.file.value_or(""), {}}};
    if (state.configuration) saved.push_back({"/etc/pve/corosync.conf", *state.configuration, {}});
    const bool is_unloaded =
        state.configuration && state.local.file == state.configuration && !state.config_applied;
    if (!state.in_sync || is_unloaded) {
        for (PastConfiguration& past : local.past_configurations(kPastConfigurationsMax)) {
            saved.push_back({"/etc/pve/corosync.conf@" + past.position, std::move(past.text), {}});
        }
    }
    for (SavedConfiguration& one : saved) one = judged(local, state, std::move(one));
    Survey survey;
    if (state.in_sync) {
        if (is_unloaded) first_accepted(local, saved);
        survey = survey_members(environment, unconfirmed_members(local, state));
    } else {
        survey = add_newer_texts(environment, state, saved);
        inspect_silent_members(environment, survey, state);
    }
    return run_plan(arguments, environment, state, plan_repair(state, saved, survey));
}

}  // namespace cfsgate::clients
