// SPDX-License-Identifier: Apache-2.0
#include "gateway/changes/trial_file.h"

#include <algorithm>
#include <array>
#include <set>
#include <utility>

#include "gateway/changes/tree_writer.h"
#include "store/base/display.h"
#include "store/base/numbers.h"
#include "store/base/text.h"
#include "store/model/digest.h"
#include "store/model/path.h"
#include "store/model/path_rules.h"
#include "store/tree/file_text.h"

namespace cfsgate::gateway::daemon {
namespace {

constexpr std::string_view kTrialMagic = "cfsgate trial 1";
constexpr std::string_view kTrialFieldEnd{"\0", 1};
constexpr std::string_view kTrialNoticeMagic = "cfsgate trial notice 1";
constexpr std::array<std::string_view, 3> kTrialStates{"pending", "confirmed", "rolled-back"};

std::string encode_trial_notice(const TrialNotice& notice) {
    std::vector<std::string> fields{
        std::string(kTrialNoticeMagic),
        std::string(kTrialStates.at(static_cast<std::size_t>(notice.state))),
        std::to_string(notice.version.value()), std::to_string(notice.notes.size())};
    fields.insert(fields.end(), notice.notes.begin(), notice.notes.end());
    return joined(fields, kTrialFieldEnd) + '\0' + encode_trial(notice.record);
}

}  // namespace

std::string encode_trial(const TrialRecord& trial) {
    std::vector<std::string> fields{std::string(kTrialMagic), trial.snapshot,
                                    std::to_string(trial.seconds), std::to_string(trial.deadline)};
    fields.insert(fields.end(), trial.paths.begin(), trial.paths.end());
    return joined(fields, kTrialFieldEnd) + '\0';
}

Result<TrialRecord> decode_trial(std::string_view bytes) {
    const auto fields = split_fields(bytes, '\0');
    const auto corrupt = fail(Errno::Corrupt, "the record of the trial is corrupt");
    if (!fields.back().empty() || fields.size() < 6 || fields[0] != kTrialMagic) return corrupt;
    const auto seconds = parse_number<std::uint32_t>(fields[2]);
    const auto deadline = parse_number(fields[3]);
    auto paths = trial_paths(std::vector<std::string>(fields.begin() + 4, fields.end() - 1));
    if (!seconds || !deadline || !paths) return corrupt;
    return TrialRecord{std::string(fields[1]), *seconds, *deadline, std::move(*paths)};
}

Result<TrialNotice> decode_trial_notice(std::string_view bytes) {
    const auto next = [&] { return take_until(bytes, '\0'); };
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

Result<std::map<std::string, TrialNotice>> read_trial_notices(const store::Store& store) {
    const SplitPath prefix = split_path(kTrialNoticePrefix);
    const auto view = CFSGATE_TRY(store.read());
    std::map<std::string, TrialNotice> notices;
    const auto directory = view->resolve(prefix.directory);
    if (!directory && directory.error().code == Errno::NotFound) return notices;
    if (!CFSGATE_TRY(view->inode(CFSGATE_TRY(Result<InodeNumber>(directory)))).is_directory())
        return notices;
    for (const Inode& file : CFSGATE_TRY(view->children_by_name(*directory))) {
        if (!file.name.starts_with(prefix.name) || is_temporary_name(file.name)) continue;
        if (auto notice = decode_trial_notice(CFSGATE_TRY(view->content(file))))
            notices.emplace(file.name.substr(prefix.name.size()), std::move(*notice));
    }
    return notices;
}

std::vector<std::string> paths_on_trial(const store::PathListing& fork,
                                        const store::PathListing& cluster) {
    std::vector<std::string> paths;
    for (const auto& [path, entry] : fork) {
        if (!path.starts_with(kTrialNoticePrefix) ||
            entry.content == store::content_at(cluster, path))
            continue;
        const auto notice = decode_trial_notice(entry.content);
        if (notice && notice->state != TrialNotice::State::Confirmed)
            paths.insert(paths.end(), notice->record.paths.begin(), notice->record.paths.end());
    }
    return paths;
}

Status write_trial_notice(const store::Store& store, TreeWriter& writer, const std::string& node,
                          const std::optional<TrialNotice>& notice) {
    const std::string path = std::string(kTrialNoticePrefix) + node;
    const store::FileText text = CFSGATE_TRY(store::file_text(*CFSGATE_TRY(store.read()), path));
    const auto present = text ? std::optional(Sha256::of(*text)) : std::nullopt;
    if (!notice) return text ? writer.perform({Delete{path}, present}) : Status();
    if (const std::string directory(split_path(path).directory); !writer.exists(directory))
        CFSGATE_TRY(writer.perform({MakeDirectory{directory}}));
    CFSGATE_TRY(writer.perform({WriteFile{path, encode_trial_notice(*notice), 0, true}, present}));
    return writer.sync();
}

}  // namespace cfsgate::gateway::daemon
