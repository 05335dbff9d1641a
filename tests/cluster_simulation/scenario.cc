// SPDX-License-Identifier: Apache-2.0
#include "tests/cluster_simulation/scenario.h"

#include <algorithm>
#include <iterator>
#include <stdexcept>
#include <utility>

#include "tests/cluster_simulation/invariants.h"

namespace cfsgate::clients::simulation {
namespace {

/// Until the administrator reacts. Longer than the watchdog waits.
constexpr std::chrono::seconds kReactionTime{70};

const std::map<std::string, FaultKind>& fault_kinds() {
    static const std::map<std::string, FaultKind> kinds{{"fail", FaultKind::FailBefore},
                                                        {"fail-after", FaultKind::FailAfter},
                                                        {"interrupt", FaultKind::Interrupt},
                                                        {"kill", FaultKind::Kill}};
    return kinds;
}

bool has_started(const Outcome& outcome) { return outcome.says("[1/"); }

/// Its error message or first problem.
std::string complaint_of(const Outcome& outcome) {
    std::size_t start = outcome.output.find("problem: ");
    if (start == std::string::npos) start = outcome.output.find("cfsgate: ");
    if (start == std::string::npos) return "exit " + std::to_string(outcome.code);
    return outcome.output.substr(start, outcome.output.find('\n', start) - start);
}

bool is_qdevice_excused(const Session& session) {
    const Outcome all{0, session.transcript};
    return all.says("Warning: optional") || all.says("Warning: the QDevice") ||
           all.says("cannot start corosync-qdevice");
}

UseCase concurrent_case(const Shape& shape, const std::string& fault) {
    for (const UseCase& other : concurrent_cases(shape)) {
        if ("with-" + other.name == fault) return other;
    }
    throw std::invalid_argument("unknown fault: " + fault);
}

}  // namespace

std::vector<std::string> fault_names() {
    std::vector<std::string> names;
    for (const auto& [name, kind] : fault_kinds()) names.push_back(name);
    for (const UseCase& other : concurrent_cases({})) names.push_back("with-" + other.name);
    return names;
}

Scenario::Scenario(const Shape& shape, UseCase use_case, World world)
    : shape_(shape), case_(std::move(use_case)), before_(std::move(world)) {}

std::optional<Scenario> Scenario::prepare(const Shape& shape, const UseCase& use_case) {
    World world = make_world(shape);
    Session session(world);
    if (use_case.prepare && !use_case.prepare(session)) return {};
    for (std::size_t i = 0; i < world.hosts.size(); ++i) {
        Host& host = world.hosts[i];
        host.must_stay_quorate =
            host.is_quorate && !use_case.may_lose_quorum && use_case.departing != i;
    }
    return Scenario(shape, use_case, std::move(world));
}

ScenarioResult Scenario::run(const std::string& fault) const {
    World world = before_;
    Session session(world);
    session.sabotage = sabotage_;
    ScenarioResult result;
    if (fault.empty()) {
        const Outcome outcome = session.run(world.hosts[case_.host], case_.line);
        result.changes = session.changes;
        result.succeeded = outcome.code == 0;
        if (case_.is_harmful) {
            check_failure(world, outcome);
            if (case_.must_work && !outcome.says("All changes were rolled back"))
                world.violate("usable", complaint_of(outcome));
        } else if (result.succeeded) {
            check_success(session, "success");
            check_preview(world, outcome);
        } else {
            check_failure(world, outcome);
            // The first step can be a member's command, which has its own preflight checks.
            const bool is_refused_by_member =
                outcome.says("cfsgate: step 1 ") &&
                Outcome{0, session.transcript}.says("Nothing was changed");
            if (has_started(outcome) && !is_refused_by_member)
                world.violate("preflight", complaint_of(outcome));
            if (case_.must_work) world.violate("usable", complaint_of(outcome));
        }
    } else {
        run_with_fault(session, fault, result);
    }
    world.advance(kReactionTime);
    result.violations = std::move(world.violations);
    result.transcript = std::move(session.transcript);
    return result;
}

void Scenario::run_with_fault(Session& session, const std::string& fault,
                              ScenarioResult& result) const {
    World& world = session.world;
    const std::string name = fault.substr(0, fault.find('@'));
    const std::size_t change = std::stoul(fault.substr(name.size() + 1));
    for (const Loss& loss : losses()) {
        if (loss.name() == name) return run_with_loss(session, loss, change, result);
    }
    std::optional<UseCase> other;
    bool other_succeeded = false;
    if (fault_kinds().contains(name)) {
        session.fault = Fault{fault_kinds().at(name), change};
    } else {
        other = concurrent_case(shape_, name);
        session.fault = Fault{FaultKind::Concurrent, change, [&] {
                                  other_succeeded =
                                      session.run(world.hosts[other->host], other->line).code == 0;
                              }};
    }

    const Outcome first = session.run(world.hosts[case_.host], case_.line);
    session.fault.reset();
    result.changes = session.changes;
    result.succeeded = first.code == 0;
    if (other_succeeded && case_.departing != 0 && !other->is_done(before_, world))
        world.violate("concurrency", "the change of '" + other->line + "' was lost");
    if (result.succeeded) return check_success(session, "success");
    if (!other) check_failure(world, first);

    world.advance(kReactionTime);
    Host& host = world.hosts[case_.host];
    Outcome second = session.run(host, case_.line);
    if (!host.daemon && !has_started(second) && second.says("systemctl start cfsgated")) {
        // The only advice that the simulated administrator follows.
        world.start_daemon(host);
        second = session.run(host, case_.line);
    }
    // `keygen` refuses to replace the file that the first run has written.
    if (second.code != 0 && (has_started(second) || !case_.is_done(before_, world)))
        return world.violate("rerun", complaint_of(second));
    check_success(session, "rerun");
    if (!other) check_against_undisturbed_run(session);
}

void Scenario::run_with_loss(Session& session, const Loss& loss, std::size_t change,
                             ScenarioResult& result) const {
    World& world = session.world;
    for (Host& host : world.hosts) host.must_stay_quorate = false;
    session.fault = Fault{loss.interrupts ? FaultKind::Aborted : FaultKind::Concurrent, change,
                          [&] { loss.apply(world); }};
    const Outcome outcome = session.run(world.hosts[case_.host], case_.line);
    session.fault.reset();
    result.changes = session.changes;
    result.succeeded = outcome.code == 0;

    const Host& host = world.hosts[case_.host];
    const Host& was = before_.hosts[case_.host];
    if (outcome.says("All changes were rolled back") && host.corosync && was.corosync &&
        host.corosync->config->settings != was.corosync->config->settings) {
        world.violate("rollback", "corosync on " + host.label + " still runs the change");
    }
    if (result.succeeded && has_second_quorum(before_, world, host))
        world.violate("split", "the command has succeeded with two quorate sides");
    // First into the partition, where they may complete a second quorum.
    const std::vector<std::size_t> booted = boot_members(session, shape_);
    world.advance(kReactionTime);
    for (Host& one : world.hosts) one.network = Network::Intact;
    world.settle();
    world.advance(kReactionTime);
    result.ending = member_states(before_, world, shape_);
    if (loss.kind != Loss::Kind::Off) return;
    const std::string stranded = stranded_member(world, booted);
    if (!stranded.empty()) world.violate("rejoin", stranded + " did not rejoin after its boot");
}

/// A goal names only what the command adds. This also finds what an interruption has lost.
void Scenario::check_against_undisturbed_run(Session& session) const {
    if (is_qdevice_excused(session)) return;
    if (!undisturbed_) {
        World world = before_;
        Session alone(world);
        alone.sabotage = sabotage_;
        alone.run(world.hosts[case_.host], case_.line);
        undisturbed_ = shared_state(world);
    }
    const auto reached = shared_state(session.world);
    std::vector<std::string> differing;
    std::ranges::set_symmetric_difference(*undisturbed_, reached, std::back_inserter(differing));
    if (!differing.empty())
        session.world.violate("rerun", "differs from an undisturbed run in: " + differing.front());
}

void Scenario::check_success(Session& session, const std::string& invariant) const {
    World& world = session.world;
    if (!case_.is_done(before_, world))
        return world.violate(invariant, "the requested state was not reached");
    const std::string defect = cluster_defect(case_, before_, world, is_qdevice_excused(session));
    if (!defect.empty()) world.violate(invariant, defect);
}

void Scenario::check_preview(World& world, const Outcome& real) const {
    const std::size_t verdict = real.output.rfind("Done: ");
    if (verdict == std::string::npos || !accepts_option(case_.line, "dry-run")) return;
    World copy = before_;
    const Outcome preview = Session(copy).run(copy.hosts[case_.host], case_.line + " --dry-run");
    const std::string said = real.output.substr(real.output.find(' ', verdict));
    if (!preview.says(said)) world.violate("preview", "it omits:" + said);
    const std::string changed = differences(before_, copy);
    if (!changed.empty()) world.violate("preview", "changed: " + changed);
}

void Scenario::check_failure(World& world, const Outcome& outcome) const {
    const bool is_refusal = !has_started(outcome);
    if (!is_refusal && !outcome.says("All changes were rolled back")) return;
    const std::string changed = differences(before_, world);
    if (!changed.empty()) world.violate(is_refusal ? "refusal" : "rollback", "changed: " + changed);
}

}  // namespace cfsgate::clients::simulation
