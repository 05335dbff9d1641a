// SPDX-License-Identifier: Apache-2.0
#include "clients/commands/cluster/options.h"

#include <algorithm>
#include <array>
#include <utility>

#include "clients/cluster/formats/links.h"

namespace cfsgate::clients {
namespace {

constexpr Option link(const char* name, const char* help) {
    return {.name = name, .value = "ADDRESS", .help = help};
}
constexpr std::array kLinks{
    link("link0", "node address on link 0"), link("link1", "node address on link 1"),
    link("link2", "node address on link 2"), link("link3", "node address on link 3"),
    link("link4", "node address on link 4"), link("link5", "node address on link 5"),
    link("link6", "node address on link 6"), link("link7", "node address on link 7"),
};
static_assert(kLinks.size() == kLinksMax);

struct RenamedProblem {
    const char* problem;
    const char* allow;
};
constexpr std::array kRenamedProblems{
    RenamedProblem{"apart", "split-brain-risk"},
    RenamedProblem{"power", "unfenced-node"},
    RenamedProblem{"gone", "unreachable-cluster"},
};

}  // namespace

std::vector<Option> change_options(std::vector<Option> own) {
    own.insert(own.end(), {kDryRun, kAllow, kCorosyncConf});
    return own;
}

std::vector<Option> restart_options(std::vector<Option> own) {
    own.push_back(kRestHa);
    return change_options(std::move(own));
}

std::vector<Option> member_options(std::vector<Option> own) {
    own.insert(own.end(), kLinks.begin(), kLinks.end());
    own.insert(own.end(), {kNodeId, kVotes});
    return change_options(std::move(own));
}

std::string allow_name(const std::string& problem) {
    for (const RenamedProblem& renamed : kRenamedProblems) {
        if (problem == renamed.problem) return renamed.allow;
    }
    return problem;
}

std::vector<std::string> allowed_problems(const Arguments& arguments) {
    std::vector<std::string> names = arguments.texts(kAllow);
    for (const RenamedProblem& renamed : kRenamedProblems) {
        std::ranges::replace(names, std::string(renamed.allow), std::string(renamed.problem));
    }
    return names;
}

Result<Links> links_of(const Arguments& arguments) {
    std::map<unsigned, std::string> given;
    for (unsigned number = 0; number < kLinks.size(); ++number) {
        if (arguments.has(kLinks[number])) given[number] = arguments.text(kLinks[number]);
    }
    return read_links(given);
}

}  // namespace cfsgate::clients
