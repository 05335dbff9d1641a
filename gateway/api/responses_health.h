// SPDX-License-Identifier: Apache-2.0
// The findings in the status response. responses.h describes the conventions.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "store/base/fields.h"

namespace cfsgate::responses {

/// Only `doctor` uses the last two, for checks without a finding. They are never sent.
enum class Severity : std::uint8_t { Unknown, Warning, Problem, Passed, NotChecked };

constexpr std::string_view identifier(Severity severity) {
    switch (severity) {
        case Severity::Unknown: return "unknown";
        case Severity::Warning: return "warning";
        case Severity::Problem: return "problem";
        case Severity::Passed: return "ok";
        case Severity::NotChecked: return "not checked";
    }
    return {};
}

struct Finding {
    std::string id;  ///< such as "node-offline"; never changes
    Severity severity = Severity::Unknown;
    std::string summary;        ///< for display: a sentence without its full stop
    std::string remedy;         ///< the same: the next step, or what happens automatically
    std::string node = {};      ///< that it concerns
    std::string reporter = {};  ///< the node that has found it
    std::string check = {};     ///< under which `doctor` lists it
    std::vector<std::string> commands = {};  ///< those that `remedy` names, in its order
    std::optional<std::int64_t> time = {};   ///< of a mass deletion, by the reporter's clock

    /// An unknown severity is not taken as harmless.
    bool is_problem() const {
        return severity == Severity::Problem || severity == Severity::Unknown;
    }
    std::string text() const { return remedy.empty() ? summary : summary + ". " + remedy; }

    CFSGATE_FIELDS(id, severity, summary, remedy, node, reporter, check, commands, if_set(time));
};

/// What a node tells the others about itself.
struct NodeHealth {
    std::string version;
    std::vector<Finding> findings;
    bool sends_mail = false;

    CFSGATE_FIELDS(version, findings, sends_mail);
};

/// The result of a job's last run; see gateway/health/host_record.h.
struct FindingRecord {
    /// In seconds since the boot, so that setting the clock does not age it.
    std::int64_t time = 0;
    std::string context;  ///< what the result depends on; empty: it applies in any case
    std::vector<Finding> findings;
    /// Release 129cd1c5 wrote only `findings`, which is a valid record of format 1.
    std::uint32_t format = 1;

    CFSGATE_FIELDS(format, time, context, findings);
};

}  // namespace cfsgate::responses
