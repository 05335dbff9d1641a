// SPDX-License-Identifier: Apache-2.0
#include "gateway/control/restore/trial_file.h"

#include <algorithm>
#include <set>

#include "store/base/numbers.h"
#include "store/history/saves/save.h"
#include "store/model/path.h"
#include "store/model/path_class.h"

namespace cfsgate::gateway::daemon {
namespace {

constexpr std::string_view kTrialMagic = "cfsgate trial 1";

/// What makes an unattended rollback of `path` unsafe; empty if nothing does.
std::string_view unsafe_for_trial(const std::string& path) {
    const auto names = path_components(path);
    const bool in_guest_directory =
        names.size() >= 3 &&
        (names[2] == "qemu-server" || names[2] == "lxc" || names[2] == "openvz");
    if (names.empty() || (names[0] == "nodes" && (names.size() < 3 || in_guest_directory))) {
        return "guest configurations, which must match the guests' disks";
    }
    if (names[0] == "ha") return "HA files, which the HA manager acts on at once";
    if (path == "corosync.conf") {
        return "corosync.conf, because an error in it can break the quorum that a rollback needs; "
               "use cfsgate cluster edit";
    }
    if (path == "priv/lock" || classify_path(path) == PathClass::Runtime) return "runtime state";
    return {};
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
    for (auto end = bytes.find('\0'); end != std::string_view::npos; end = bytes.find('\0')) {
        fields.emplace_back(bytes.substr(0, end));
        bytes.remove_prefix(end + 1);
    }
    const auto corrupt = fail(Errno::Corrupt, "the record of the trial is corrupt");
    if (!bytes.empty() || fields.size() < 5 || fields[0] != kTrialMagic) return corrupt;
    const auto seconds = parse_number(fields[2]);
    const auto deadline = parse_number(fields[3]);
    auto paths = trial_paths({fields.begin() + 4, fields.end()});
    if (!seconds || *seconds > UINT32_MAX || !deadline || !paths) return corrupt;
    return TrialRecord{fields[1], static_cast<std::uint32_t>(*seconds), *deadline,
                       std::move(*paths)};
}

Result<std::vector<std::string>> trial_paths(const std::vector<std::string>& paths) {
    std::set<std::string> sorted;
    for (const std::string& path : paths) sorted.insert(store::normalized_path(path));
    std::vector<std::string> distinct;
    for (const std::string& path : sorted) {
        const auto names = path_components(path);
        if (path.find('\0') != std::string::npos ||
            std::any_of(names.begin(), names.end(),
                        [](auto name) { return name == "." || name == ".."; })) {
            return fail(Errno::Invalid, "'" + path + "': invalid path");
        }
        if (const std::string_view why = unsafe_for_trial(path); !why.empty()) {
            return fail(Errno::Invalid,
                        "cannot try '/" + path + "': a trial must not include " + std::string(why));
        }
        if (std::none_of(distinct.begin(), distinct.end(),
                         [&](const std::string& above) { return store::is_within(path, above); })) {
            distinct.push_back(path);
        }
    }
    if (distinct.empty()) return fail(Errno::Invalid, "a trial needs at least one path");
    return distinct;
}

}  // namespace cfsgate::gateway::daemon
