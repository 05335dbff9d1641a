// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/model/plan.h"

#include "clients/cluster/formats/lists.h"

namespace cfsgate::clients {

std::vector<Problem> remaining(const std::vector<Problem>& problems,
                               const std::vector<std::string>& allowed) {
    std::vector<Problem> left;
    for (const Problem& problem : problems) {
        if (problem.name.empty() || !contains(allowed, problem.name)) left.push_back(problem);
    }
    return left;
}

const std::string* final_configuration(const Plan& plan) {
    const std::string* text = nullptr;
    for (const Step& step : plan.steps) {
        if (const auto* const change = step.action.as<ChangeConfiguration>()) text = &change->text;
    }
    return text;
}

}  // namespace cfsgate::clients
