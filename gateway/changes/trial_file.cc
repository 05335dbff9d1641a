// SPDX-License-Identifier: Apache-2.0
#include "gateway/changes/trial_file.h"

#include <algorithm>
#include <array>
#include <optional>
#include <set>
#include <utility>

#include "store/base/numbers.h"
#include "store/model/path.h"
#include "store/model/path_rules.h"

namespace cfsgate::gateway::daemon {
namespace {

constexpr std::string_view kTrialMagic = "cfsgate trial 1";

constexpr std::string_view kTrialNoticeMagic = "cfsgate trial notice 1";
constexpr std::array<std::string_view, 3> kTrialStates{"pending", "confirmed", "rolled-back"};

/// None if no NUL follows.
std::optional<std::string_view> take_trial_field(std::string_view& bytes) {
    const std::size_t end = bytes.find('\0');
    if (end == std::string_view::npos) return {};
    const std::string_view field = bytes.substr(0, end);
    bytes.remove_prefix(end + 1);
    return field;
}

}  // namespace

std::string encode_trial(const TrialRecord& trial) {
    std::vector<std::string> fields{std::string(kTrialMagic), trial.snapshot,
                                    std::to_string(trial.seconds), std::to_string(trial.deadline)};
    fields.insert(fields.end(), trial.paths.begin(), trial.paths.end());
    std::string bytes;
    for (const std::string& field : fields) bytes += field + '\0';
    return bytes;
}

Result<TrialRecord> decode_trial(std::string_view bytes) {
    std::vector<std::string> fields;
    while (const auto field = take_trial_field(bytes)) fields.emplace_back(*field);
    const auto corrupt = fail(Errno::Corrupt, "the record of the trial is corrupt");
    if (!bytes.empty() || fields.size() < 5 || fields[0] != kTrialMagic) return corrupt;
    const auto seconds = parse_number(fields[2]);
    const auto deadline = parse_number(fields[3]);
    auto paths = trial_paths({fields.begin() + 4, fields.end()});
    if (!seconds || *seconds > UINT32_MAX || !deadline || !paths) return corrupt;
    return TrialRecord{fields[1], static_cast<std::uint32_t>(*seconds), *deadline,
                       std::move(*paths)};
}

std::string encode_trial_notice(const TrialNotice& notice) {
    std::vector<std::string> fields{
        std::string(kTrialNoticeMagic),
        std::string(kTrialStates.at(static_cast<std::size_t>(notice.state))),
        std::to_string(notice.version.value()), std::to_string(notice.notes.size())};
    fields.insert(fields.end(), notice.notes.begin(), notice.notes.end());
    std::string bytes;
    for (const std::string& field : fields) bytes += field + '\0';
    return bytes + encode_trial(notice.record);
}

Result<TrialNotice> decode_trial_notice(std::string_view bytes) {
    const auto next = [&] { return take_trial_field(bytes).value_or(""); };
    const bool has_magic = next() == kTrialNoticeMagic;
    const auto* const state = std::ranges::find(kTrialStates, next());
    const auto version = parse_number(next());
    const auto count = parse_number(next());
    if (!has_magic || state == kTrialStates.end() || !version || !count || *count > bytes.size())
        return fail(Errno::Corrupt, "the notice of the trial is corrupt");
    TrialNotice notice{
        {}, Version(*version), static_cast<TrialNotice::State>(state - kTrialStates.begin())};
    while (notice.notes.size() < *count) notice.notes.emplace_back(next());
    notice.record = CFSGATE_TRY(decode_trial(bytes));
    return notice;
}

Result<std::vector<std::string>> trial_paths(const std::vector<std::string>& paths) {
    std::set<std::string> sorted;
    for (const std::string& path : paths) sorted.insert(normalized_path(path));
    std::vector<std::string> distinct;
    for (const std::string& path : sorted) {
        const auto names = path_components(path);
        if (path.find('\0') != std::string::npos ||
            std::any_of(names.begin(), names.end(),
                        [](auto name) { return name == "." || name == ".."; })) {
            return fail(Errno::Invalid, "'" + path + "': invalid path");
        }
        if (const std::string_view why = obstacle_to_trial(path); !why.empty()) {
            return fail(Errno::Invalid,
                        "cannot try '/" + path + "': a trial must not include " + std::string(why));
        }
        if (std::none_of(distinct.begin(), distinct.end(),
                         [&](const std::string& above) { return is_within(path, above); })) {
            distinct.push_back(path);
        }
    }
    if (distinct.empty()) return fail(Errno::Invalid, "a trial needs at least one path");
    return distinct;
}

}  // namespace cfsgate::gateway::daemon
