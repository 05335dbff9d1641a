// SPDX-License-Identifier: Apache-2.0
#include "clients/git/outcomes.h"

#include <utility>

#include "clients/git/repository.h"
#include "clients/terminal/json_fields.h"
#include "store/base/directories.h"
#include "store/base/files.h"
#include "store/base/fnv1a.h"
#include "store/base/json_bytes.h"
#include "store/base/numbers.h"
#include "store/files/file_io.h"

namespace cfsgate::clients::git {
namespace {

constexpr std::uint64_t kOutcomeFormat = 1;

std::string outcome_directory(const std::string& control) { return control + ".git-exports"; }

Result<Outcome> read_outcome(const std::string& path) {
    auto record = nlohmann::json::parse(CFSGATE_TRY(read_small_file(path)), nullptr, false);
    decode_byte_strings(record);
    if (number_field(record, {"format"}) != kOutcomeFormat)
        return fail(Errno::Corrupt, path + " is corrupt, or from a newer cfsgate");
    return Outcome{text_field(record, {"directory"}), text_field(record, {"update_problem"}),
                   text_field(record, {"push_problem"})};
}

}  // namespace

Status record_outcome(const std::string& control, const std::string& directory,
                      const std::string& update_problem,
                      const std::optional<std::string>& push_problem) {
    CFSGATE_TRY(make_directory(outcome_directory(control), 0700));
    const std::string path = outcome_directory(control) + "/" + std::to_string(fnv1a(directory));
    // A record that is missing or unreadable is replaced.
    const Outcome last = read_outcome(path).value_or(Outcome());
    nlohmann::json record{{"format", kOutcomeFormat},
                          {"directory", directory},
                          {"update_problem", update_problem},
                          {"push_problem", push_problem.value_or(last.push_problem)}};
    encode_byte_strings(record);
    return write_file_atomically(path, record.dump(), 0600, Flush::No);
}

Result<std::vector<Outcome>> read_outcomes(const std::string& control) {
    std::vector<Outcome> outcomes;
    const std::string directory = outcome_directory(control);
    if (!exists(directory)) return outcomes;
    for (const std::string& name : CFSGATE_TRY(store::list_files(directory, ""))) {
        if (!parse_number(name)) continue;  // a temporary file
        Outcome outcome = CFSGATE_TRY(read_outcome(directory + "/" + name));
        if (is_export(outcome.directory)) outcomes.push_back(std::move(outcome));
    }
    return outcomes;
}

}  // namespace cfsgate::clients::git
