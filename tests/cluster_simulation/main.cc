// SPDX-License-Identifier: Apache-2.0
// The cluster manager's simulator; see docs/internals/cluster-manager.md.

#include <algorithm>
#include <iostream>
#include <map>
#include <random>
#include <regex>
#include <sstream>
#include <stdexcept>

#include <boost/program_options.hpp>

#include "tests/cluster_simulation/scenario.h"

namespace cfsgate::clients::simulation {
namespace {

constexpr unsigned kOtherFaultsOneIn = 6;

struct Selection {
    unsigned seed = 1;
    std::size_t shapes = 6;
    bool is_complete = false;
    bool has_only_losses = false;
    bool prints_endings = false;
    std::string filter;
};

std::string finding_text(const std::string& scenario, const Violation& violation) {
    return scenario + " " + violation.invariant + ": " + violation.detail;
}

/// Counts the scenarios, and prints their violations.
class Tally {
public:
    explicit Tally(bool prints_endings) : prints_endings_(prints_endings) {}

    void add(const std::string& scenario, const ScenarioResult& result) {
        ++scenarios_;
        if (prints_endings_ && !result.ending.empty())
            std::cout << scenario << result.ending << '\n';
        for (const Violation& violation : result.violations) {
            ++failures_;
            std::cout << "FAILED " << finding_text(scenario, violation) << '\n' << std::flush;
        }
    }

    int finish() const {
        std::cout << scenarios_ << " scenarios, " << failures_ << " violations\n";
        if (failures_ > 0) std::cout << "To reproduce one: simulate_cluster --replay SCENARIO\n";
        return failures_ == 0 && scenarios_ > 0 ? 0 : 1;
    }

private:
    bool prints_endings_;
    std::size_t scenarios_ = 0;
    std::size_t failures_ = 0;
};

/// `name`: "CASE/SHAPE", possibly followed by "/FAULT", which is returned too.
std::pair<Scenario, std::string> find_scenario(const std::string& name) {
    for (const Shape& shape : all_shapes()) {
        if ((name + "/").find("/" + shape.name() + "/") == std::string::npos) continue;
        for (const UseCase& use_case : use_cases(shape)) {
            const std::string prefix = use_case.name + "/" + shape.name() + "/";
            if (!(name + "/").starts_with(prefix)) continue;
            if (auto scenario = Scenario::prepare(shape, use_case))
                return {std::move(*scenario), name.substr(std::min(name.size(), prefix.size()))};
        }
    }
    throw std::invalid_argument("unknown scenario: " + name);
}

/// A cluster on which a use case does what it should without a fault.
struct Workable {
    std::string name;
    Scenario scenario;
    std::size_t changes = 0;
};

void try_fault(const Workable& one, const std::string& kind, std::size_t change, Tally& tally) {
    const std::string fault = kind + "@" + std::to_string(change);
    tally.add(one.name + "/" + fault, one.scenario.run(fault));
}

/// A sample still fails and kills the command at every change, on one of the clusters that have it.
void explore_faults(const std::vector<Workable>& clusters, const Selection& selection,
                    std::mt19937& random, Tally& tally) {
    for (const std::string& kind : fault_names()) {
        for (std::size_t change = 0;; ++change) {
            std::vector<const Workable*> chosen;
            for (const Workable& one : clusters) {
                if (change < one.changes) chosen.push_back(&one);
            }
            if (chosen.empty()) break;
            if (!selection.is_complete) {
                if (kind != "fail" && kind != "kill" && random() % kOtherFaultsOneIn != 0) continue;
                chosen = {chosen[random() % chosen.size()]};
            }
            for (const Workable* const one : chosen) try_fault(*one, kind, change, tally);
        }
    }
}

/// A sample loses a member at every change, in one way and on one of the clusters that have it.
void explore_losses(const std::vector<Workable>& clusters, const Selection& selection,
                    std::mt19937& random, Tally& tally) {
    for (std::size_t change = 0;; ++change) {
        std::vector<std::pair<const Workable*, Loss>> chosen;
        for (const Workable& one : clusters) {
            if (change >= one.changes) continue;
            for (const Loss& loss : one.scenario.losses()) chosen.emplace_back(&one, loss);
        }
        if (chosen.empty()) break;
        if (!selection.is_complete) chosen = {chosen[random() % chosen.size()]};
        for (const auto& [one, loss] : chosen) try_fault(*one, loss.name(), change, tally);
    }
}

int explore(const Selection& selection) {
    const std::regex filter(selection.filter);
    std::map<std::string, std::vector<std::pair<Shape, UseCase>>> by_case;
    for (const Shape& shape : all_shapes()) {
        for (const UseCase& use_case : use_cases(shape)) {
            if (std::regex_search(use_case.name + "/" + shape.name(), filter))
                by_case[use_case.name].emplace_back(shape, use_case);
        }
    }
    std::mt19937 random(selection.seed);
    Tally tally(selection.prints_endings);
    for (auto& [name, variants] : by_case) {
        std::ranges::shuffle(variants, random);
        // The most common clusters are always included.
        std::stable_partition(variants.begin(), variants.end(), [](const auto& variant) {
            const std::string shape = variant.first.name();
            return shape == "3" || shape == "2-qdevice" || shape == "2-qdevice-offline";
        });
        std::vector<Workable> clusters;
        for (const auto& [shape, use_case] : variants) {
            if (!selection.is_complete && clusters.size() == selection.shapes) break;
            auto scenario = Scenario::prepare(shape, use_case);
            if (!scenario) continue;
            const std::string label = name + "/" + shape.name();
            const ScenarioResult plain = scenario->run("");
            tally.add(label, plain);
            if ((plain.succeeded || use_case.is_harmful) && plain.violations.empty())
                clusters.push_back({label, std::move(*scenario), plain.changes});
        }
        explore_losses(clusters, selection, random, tally);
        // The other faults end with a repeated command, which must succeed.
        std::erase_if(clusters, [](const Workable& one) { return one.scenario.is_harmful(); });
        if (!selection.has_only_losses) explore_faults(clusters, selection, random, tally);
    }
    return tally.finish();
}

int replay(const std::string& name) {
    const auto [scenario, fault] = find_scenario(name);
    const ScenarioResult result = scenario.run(fault);
    std::cout << result.transcript;
    for (const Violation& violation : result.violations)
        std::cout << "FAILED " << finding_text(name, violation) << '\n';
    return result.violations.empty() ? 0 : 1;
}

/// Each sabotage must violate an invariant in a scenario that passes without it.
int check_sabotages_are_found() {
    struct Expectation {
        Sabotage sabotage;
        std::string scenario;
        std::string invariant;
    };
    const std::vector<Expectation> expectations{
        {Sabotage::IgnoreQDevice, "join/2-qdevice", "qdevice"},
        {Sabotage::IgnoreQDevice, "join/4-qdevice", "qdevice"},
        {Sabotage::VoteAtOnce, "join/1", "quorum"},
        {Sabotage::KeepMember, "join/3/interrupt@8", "rollback"}};
    int status = 0;
    for (const auto& [sabotage, name, invariant] : expectations) {
        auto [scenario, fault] = find_scenario(name);
        const bool passed = scenario.run(fault).violations.empty();
        scenario.reintroduce(sabotage);
        const std::vector<Violation> found = scenario.run(fault).violations;
        for (const Violation& one : found) std::cout << "found " << finding_text(name, one) << '\n';
        if (passed && std::ranges::count(found, invariant, &Violation::invariant) == 1) continue;
        std::cout << "FAILED " << name << " must fail with the sabotage, and only with it\n";
        status = 1;
    }
    return status;
}

int run_simulator(int count, char** words) {
    namespace po = boost::program_options;
    Selection selection;
    po::options_description options("Usage: simulate_cluster [OPTION...]");
    auto add = options.add_options();
    add("help", "print this help");
    add("seed", po::value(&selection.seed), "seed of the sample");
    add("shapes", po::value(&selection.shapes), "clusters to sample for each use case");
    add("all", po::bool_switch(&selection.is_complete), "run every scenario");
    add("only", po::value(&selection.filter), "regular expression for CASE/SHAPE");
    add("losses", po::bool_switch(&selection.has_only_losses), "inject no fault but lost members");
    add("endings", po::bool_switch(&selection.prints_endings),
        "print the members' state after each loss, to compare two builds");
    add("replay", po::value<std::string>(), "run one scenario and print its transcript");
    add("self-test", "check that QDevice, quorum and rollback defects are found");
    po::variables_map values;
    po::store(po::parse_command_line(count, words, options), values);
    po::notify(values);
    if (values.count("help") > 0) {
        std::cout << options;
        return 0;
    }
    if (values.count("replay") > 0) return replay(values["replay"].as<std::string>());
    if (values.count("self-test") > 0) return check_sabotages_are_found();
    return explore(selection);
}

}  // namespace
}  // namespace cfsgate::clients::simulation

int main(int count, char** words) {
    try {
        return cfsgate::clients::simulation::run_simulator(count, words);
    } catch (const std::exception& error) {
        std::cerr << "simulate_cluster: " << error.what() << '\n';
        return 2;
    }
}
