// SPDX-License-Identifier: Apache-2.0
// One command on one cluster, with at most one fault.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "tests/cluster_simulation/losses.h"
#include "tests/cluster_simulation/use_cases.h"

namespace cfsgate::clients::simulation {

struct ScenarioResult {
    std::vector<Violation> violations;
    std::size_t changes = 0;  ///< that the first run made or attempted
    bool succeeded = false;   ///< the first run
    std::string transcript;
    std::string ending;  ///< after a loss: the members' state once everything is repaired
};

/// "fail", "fail-after", "interrupt", "kill", and "with-NAME" for each concurrent command.
std::vector<std::string> fault_names();

/// A use case on a cluster that is prepared for it.
class Scenario {
public:
    /// None if the use case does not apply.
    static std::optional<Scenario> prepare(const Shape& shape, const UseCase& use_case);

    /// `fault`: empty, or one of fault_names() or losses() and the change that it hits, such as
    /// "kill@7". After a fault other than a loss, the command is repeated unless it succeeded.
    ScenarioResult run(const std::string& fault) const;

    std::vector<Loss> losses() const { return losses_of(shape_, case_); }
    bool is_harmful() const { return case_.is_harmful; }

    void reintroduce(Sabotage sabotage) { sabotage_ = sabotage; }

private:
    Scenario(const Shape& shape, UseCase use_case, World world);

    void run_with_fault(Session& session, const std::string& fault, ScenarioResult& result) const;
    void run_with_loss(Session& session, const Loss& loss, std::size_t change,
                       ScenarioResult& result) const;
    void check_against_undisturbed_run(Session& session) const;
    void check_preview(World& world, const Outcome& real) const;
    void check_success(Session& session, const std::string& invariant) const;
    void check_failure(World& world, const Outcome& outcome) const;

    Shape shape_;
    UseCase case_;
    World before_;
    mutable std::optional<std::multiset<std::string>> undisturbed_;  ///< computed on first use
    Sabotage sabotage_ = Sabotage::None;
};

}  // namespace cfsgate::clients::simulation
