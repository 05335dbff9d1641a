// SPDX-License-Identifier: Apache-2.0
#include "clients/git/outcomes.h"

#include <map>
#include <utility>

#include "clients/git/repository.h"
#include "clients/terminal/json_fields.h"
#include "gateway/health/host_record.h"
#include "store/base/files.h"
#include "store/base/fnv1a.h"
#include "store/base/json.h"
#include "store/base/json_bytes.h"
#include "store/base/list_files.h"
#include "store/base/numbers.h"
#include "store/base/quoting.h"

namespace cfsgate::clients::git {
namespace {

std::string job_of(const std::string& directory, Run run) {
    return (run == Run::Push ? "git-push-" : "git-update-") + std::to_string(fnv1a(directory));
}

health::Findings judge_run(const std::string& directory, Run run, const std::string& problem) {
    if (problem.empty()) return {};
    const bool is_push = run == Run::Push;
    return {make_finding(health::warning("git-export-failed", "Git export"),
                         "The Git export " + directory +
                             (is_push ? " was not pushed to " : " was not updated: ") + problem,
                         std::string("Fix the cause, then run: `cfsgate git-export ") +
                             (is_push ? "--push " : "") + shell_quote(directory) + "`")};
}

/// Release 129cd1c5 kept both results in one file. Each stands until its job has run again.
void add_released_outcome(const std::string& path,
                          std::map<std::string, responses::FindingRecord>& records) {
    auto outcome = parse_json(read_small_file(path).value_or(""));
    decode_byte_strings(outcome);
    if (number_field(outcome, {"format"}) != 1U) {
        records[path] = health::unreadable_record(path, "unknown format");
        return;
    }
    const std::string directory = text_field(outcome, {"directory"});
    for (const auto& [run, key] :
         {std::pair(Run::Update, "update_problem"), std::pair(Run::Push, "push_problem")}) {
        records.insert({job_of(directory, run),
                        {0, directory, judge_run(directory, run, text_field(outcome, {key}))}});
    }
}

}  // namespace

Status record_outcome(const std::string& control, const std::string& directory, Run run,
                      const std::string& problem) {
    return health::record_findings(control, job_of(directory, run),
                                   judge_run(directory, run, problem), directory);
}

std::vector<responses::FindingRecord> read_outcomes(const std::string& control) {
    auto records = health::read_records(control, "git-");
    const std::string released = control + ".git-exports/";
    for (const std::string& name : list_files(released, "").value_or(std::vector<std::string>())) {
        if (parse_number(name))
            add_released_outcome(released + name, records);  // others are temporary
    }
    std::vector<responses::FindingRecord> outcomes;
    for (auto& [job, record] : records) {
        if (record.context.empty() || is_export(record.context))
            outcomes.push_back(std::move(record));
    }
    return outcomes;
}

}  // namespace cfsgate::clients::git
