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

#include "tests/cluster_simulation/known_defects.h"
#include "tests/cluster_simulation/scenario.h"

namespace cfsgate::clients::simulation {
namespace {

struct Selection {
    unsigned seed = 1;
    std::size_t shapes = 6;
    std::size_t faults = 8;
    bool is_complete = false;
    std::string filter;
};

std::string finding_text(const std::string& scenario, const Violation& violation) {
    return scenario + " " + violation.invariant + ": " + violation.detail;
}

/// Counts the scenarios, and prints the violations that are not known defects.
class Tally {
public:
    Tally() {
        for (const KnownDefect& defect : known_defects()) patterns_.emplace_back(defect.pattern);
    }

    void add(const std::string& scenario, const ScenarioResult& result) {
        ++scenarios_;
        for (const Violation& violation : result.violations) {
            const std::string text = finding_text(scenario, violation);
            const auto matches = [&](const std::regex& one) {
                return std::regex_search(text, one);
            };
            if (std::ranges::any_of(patterns_, matches)) {
                ++known_;
            } else {
                ++failures_;
                std::cout << "FAILED " << text << '\n' << std::flush;
            }
        }
    }

    int finish() const {
        std::cout << scenarios_ << " scenarios, " << failures_ << " violations, " << known_
                  << " of known defects\n";
        if (failures_ > 0) std::cout << "To reproduce one: simulate_cluster --replay SCENARIO\n";
        return failures_ == 0 && scenarios_ > 0 ? 0 : 1;
    }

private:
    std::vector<std::regex> patterns_;
    std::size_t scenarios_ = 0;
    std::size_t failures_ = 0;
    std::size_t known_ = 0;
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

void explore_faults(const std::string& name, const Scenario& scenario, const Selection& selection,
                    std::mt19937& random, Tally& tally) {
    const ScenarioResult plain = scenario.run("");
    tally.add(name, plain);
    if (!plain.succeeded || !plain.violations.empty()) return;
    std::vector<std::string> faults;
    for (const std::string& fault : fault_names()) {
        for (std::size_t i = 0; i < plain.changes; ++i)
            faults.push_back(fault + "@" + std::to_string(i));
    }
    if (!selection.is_complete) {
        std::ranges::shuffle(faults, random);
        faults.resize(std::min(faults.size(), selection.faults));
    }
    for (const std::string& fault : faults) tally.add(name + "/" + fault, scenario.run(fault));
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
    Tally tally;
    for (auto& [name, variants] : by_case) {
        if (!selection.is_complete) {
            std::ranges::shuffle(variants, random);
            // The most common clusters are always included.
            std::stable_partition(variants.begin(), variants.end(), [](const auto& variant) {
                const std::string shape = variant.first.name();
                return shape == "3" || shape == "2-qdevice" || shape == "2-qdevice-offline";
            });
            variants.resize(std::min(variants.size(), selection.shapes));
        }
        for (const auto& [shape, use_case] : variants) {
            if (const auto scenario = Scenario::prepare(shape, use_case))
                explore_faults(name + "/" + shape.name(), *scenario, selection, random, tally);
        }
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

bool reproduces(const KnownDefect& defect) {
    const std::regex pattern(defect.pattern);
    const auto [scenario, fault] = find_scenario(defect.example);
    const std::size_t changes = fault.empty() ? 1 : scenario.run("").changes;
    for (std::size_t i = 0; i < changes; ++i) {
        const std::string at = fault.empty() ? "" : "@" + std::to_string(i);
        for (const Violation& violation : scenario.run(fault + at).violations) {
            if (std::regex_search(finding_text(defect.example + at, violation), pattern))
                return true;
        }
    }
    return false;
}

int check_known_defects() {
    int status = 0;
    for (const KnownDefect& defect : known_defects()) {
        if (reproduces(defect)) continue;
        std::cout << "FAILED " << defect.example << " passes; delete it from known_defects.h\n";
        status = 1;
    }
    return status;
}

/// A member that adds a node with zero votes beside a QDevice must be caught.
int check_qdevice_failure_is_found() {
    int status = 0;
    for (const auto& [name, invariant] :
         {std::pair{"join/2-qdevice", "qdevice"}, std::pair{"join/4-qdevice", "qdevice"}}) {
        Scenario scenario = find_scenario(name).first;
        const bool passed = scenario.run("").violations.empty();
        scenario.reintroduce_qdevice_failure();
        const std::vector<Violation> found = scenario.run("").violations;
        for (const Violation& one : found) std::cout << "found " << finding_text(name, one) << '\n';
        if (passed && std::ranges::count(found, invariant, &Violation::invariant) == 1) continue;
        std::cout << "FAILED " << name << " must fail with the fault, and only with it\n";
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
    add("faults", po::value(&selection.faults), "faults to sample on each cluster");
    add("all", po::bool_switch(&selection.is_complete), "run every scenario");
    add("only", po::value(&selection.filter), "regular expression for CASE/SHAPE");
    add("replay", po::value<std::string>(), "run one scenario and print its transcript");
    add("known-defects", "check that each known defect still occurs");
    add("self-test", "check that the QDevice failure is found when it is reintroduced");
    po::variables_map values;
    po::store(po::parse_command_line(count, words, options), values);
    po::notify(values);
    if (values.count("help") > 0) {
        std::cout << options;
        return 0;
    }
    if (values.count("replay") > 0) return replay(values["replay"].as<std::string>());
    if (values.count("known-defects") > 0) return check_known_defects();
    if (values.count("self-test") > 0) return check_qdevice_failure_is_found();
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
