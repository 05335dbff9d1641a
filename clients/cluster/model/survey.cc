// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/model/survey.h"

#include <algorithm>
#include <functional>
#include <tuple>

#include "clients/cluster/formats/cluster_facts.h"
#include "store/model/corosync_conf.h"

namespace cfsgate::clients {

std::vector<SurveyedConfiguration> newest_first(const std::string& self, const std::string& own,
                                                const Survey& survey) {
    const auto is_foreign = [&](const std::string& text) {
        return !text.empty() && cluster_name_of(text) != cluster_name_of(own);
    };
    std::vector<SurveyedConfiguration> found;
    for (const SurveyedMember& member : survey) {
        if (!member.files) continue;
        const CorosyncFiles& files = *member.files;
        const auto version = config_version_of(files.stored);
        if (version && !is_foreign(files.stored) && parse_corosync_conf(files.stored))
            found.push_back({&member, *version, files.stored, false});
        if (files.running_version > 0 &&
            !is_foreign(files.running.empty() ? files.stored : files.running)) {
            found.push_back({&member, files.running_version, files.running, true});
        }
    }
    const auto is_quorate = [](const SurveyedConfiguration& one) {
        return one.member->files->quorate;
    };
    const bool has_quorate_member = std::ranges::any_of(found, is_quorate);
    for (SurveyedConfiguration& one : found) {
        if (one.text == one.member->files->stored) continue;
        if (!has_member(one.text, self) || (has_quorate_member && !is_quorate(one)))
            one.text.clear();
    }
    std::ranges::stable_sort(found, std::greater(), [&](const SurveyedConfiguration& one) {
        return std::tuple(one.version, is_quorate(one), one.is_running);
    });
    return found;
}

std::vector<std::string> survey_failures(const Survey& survey) {
    std::vector<std::string> failures;
    for (const SurveyedMember& member : survey) {
        if (!member.files) failures.push_back(member.name + ": " + member.files.error().detail);
    }
    return failures;
}

}  // namespace cfsgate::clients
