// SPDX-License-Identifier: Apache-2.0
// The one judgment of a node's health.
//
// find_problems() is pure: it sees only the typed facts of a status response. `status`, `doctor`, the
// console, the metric cfsgate_finding and through it the alerts all show its result, and add no
// judgment of the same facts. The client runs it as well as the daemon, so that it can also judge a
// daemon of an earlier release.
//
// A check ends as passed, failed or not checked. It has failed if it adds a finding, and it has
// passed only if it says so with Report::conclude(). A check that is skipped or lacks its facts
// does neither.
//
// To add a finding, define its ID with one call of problem() or warning(), conclude its check if it
// is mailed, and describe it in docs/reference/diagnostics.md. A remedy names a command that works
// on the reporting host in this state, or says what a person must do, or that the condition ends
// automatically.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "gateway/api/responses.h"

namespace cfsgate::health {

using Finding = responses::Finding;
using Findings = std::vector<Finding>;

/// The definition of an ID.
struct Kind {
    const char* id;
    const char* check;  ///< the heading in `doctor`
    responses::Severity severity;

    constexpr Kind as_warning(bool is_minor = true) const {
        return {id, check, is_minor ? responses::Severity::Warning : severity};
    }
};

/// A problem makes `status` and `doctor` exit with 1.
constexpr Kind problem(const char* id, const char* check) {
    return {id, check, responses::Severity::Problem};
}
constexpr Kind warning(const char* id, const char* check) {
    return problem(id, check).as_warning();
}

/// The heading of every finding that only a caller on the daemon's host can make.
inline constexpr const char* kServiceCheck = "service";

/// `remedy` has each command in backquotes.
Finding make_finding(const Kind& kind, std::string summary, std::string_view remedy);

/// The lines of `doctor` for a check without a finding. They have no ID.
inline Finding passed(const char* check, std::string text) {
    return make_finding({"", check, responses::Severity::Passed}, std::move(text), "");
}
inline Finding not_checked(const char* check, std::string text) {
    return make_finding({"", check, responses::Severity::NotChecked}, std::move(text), "");
}

/// False for a member in local or shadow mode.
inline bool is_standalone(const responses::Status& status) {
    return !status.cluster && !status.has_corosync_conf;
}

/// The command that restarts the daemon, or "restart the daemon" if it does not run as a service.
std::string how_to_restart(const std::optional<std::string>& service);

/// Collects the findings of one node, and which checks have reached a verdict.
class Report {
public:
    explicit Report(std::string reporter) : reporter_(std::move(reporter)) {}

    /// `node`: the one concerned, if it is not the reporter.
    void add(Finding finding, const std::string& node = {});
    void add(const Kind& kind, std::string summary, std::string_view remedy,
             const std::string& node = {}) {
        add(make_finding(kind, std::move(summary), remedy), node);
    }
    void add(const Findings& findings) {
        for (const Finding& finding : findings) add(finding);
    }
    const Findings& findings() const { return findings_; }
    /// Keeps the verdicts.
    Findings take() { return std::exchange(findings_, {}); }

    /// The checks for these IDs had all their facts, or their subject is gone. Those without a
    /// finding have passed. `node` is as for add().
    void conclude(std::initializer_list<std::string_view> ids, const std::string& node = {});
    /// These are all the members, so every check of any other node has lost its subject.
    void set_members(std::set<std::string> names) { members_ = std::move(names); }
    bool has_verdict(const std::string& id, const std::string& node = {}) const;

private:
    std::string reporter_;
    Findings findings_;
    std::set<std::pair<std::string, std::string>> concluded_;  ///< ID and node
    std::optional<std::set<std::string>> members_;
};

/// What this node finds, about itself and about others. Ignores `status.findings`.
Report assess(const responses::Status& status);
/// Only the findings of assess().
Findings find_problems(const responses::Status& status);

/// `own`, then the findings in `status` that other nodes have published and `own` lacks.
Findings with_others(const responses::Status& status, Findings own);

/// For `doctor`, which also compares the copies while no daemon runs. `service`: see Status. `fault`:
/// why corosync would not start with the copy in /etc/pve; empty if that is not known. `cluster`: null in
/// local mode.
Finding judge_conf_mismatch(const ConfMismatch& mismatch, const std::optional<std::string>& service,
                            const responses::Cluster* cluster, const std::string& fault = "");
/// For `doctor`, which also checks the disk while no daemon runs. Empty if there is enough space.
std::optional<Finding> judge_free_space(const std::string& directory, std::uint64_t free_bytes,
                                        std::uint64_t capacity_bytes);
/// For `shadow status`.
Finding deleted_wal_finding();

}  // namespace cfsgate::health
