// SPDX-License-Identifier: Apache-2.0
#include "store/recovery/leftovers.h"

#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <ctime>
#include <utility>

#include "store/base/list_files.h"
#include "store/files/exchange.h"
#include "store/files/file_io.h"
#include "store/files/layout.h"
#include "store/files/new_store.h"
#include "store/files/segment.h"
#include "store/files/snapshot.h"
#include "store/files/state_file.h"
#include "store/recovery/unpack_survey.h"

namespace cfsgate::store {
namespace {

constexpr const char* kLeftoverFolderPrefix = "store-leftovers-";
constexpr const char* kChooseCommand = "cfsgate choose";

/// Replaces `state` and moves `files` aside as one crash-safe step.
Result<std::string> move_leftovers(const std::string& directory, StateFile state,
                                   const std::vector<std::string>& files,
                                   const std::function<Status()>& before_step) {
    std::vector<std::string> kept = CFSGATE_TRY(history_files(directory));
    std::erase_if(kept, [&](const auto& name) { return std::ranges::count(files, name) > 0; });
    state.manifest = std::move(kept);
    // An archive of a running store contains an inconsistent tree.mdb.
    state.boot_id.clear();
    // Inode numbers will be reused, so existing NFS handles must become stale.
    state.ids.file_system = random_id();
    state.former.clear();
    if (files.empty()) {
        CFSGATE_TRY(write_state_file(directory, state));
        return std::string();
    }
    std::string report =
        "An archive was unpacked over the state directory. These files were not part of it. They "
        "can contain newer changes, and they contain secrets.\n";
    for (const std::string& name : files) report += name + "\n";
    const std::string folder = CFSGATE_TRY(begin_new_store(directory));
    CFSGATE_TRY(replace_file(folder_for_old_files(folder), "report", report));
    CFSGATE_TRY(write_state_file(folder, state));
    return exchange_files(directory,
                          {.out = files,
                           .aside = kLeftoverFolderPrefix + folder_time(std::time(nullptr)),
                           .before_step = before_step,
                           .keeps_old_state = false});
}

/// Extends `state` to the newest segment with records. Returns the files of other stores.
Result<std::vector<std::string>> adopt_newer_files(const std::string& directory, StateFile& state,
                                                   const std::vector<std::string>& files) {
    std::vector<std::string> foreign;
    state.word = StateFile::Word::InUse;
    for (const std::string& name : files) {
        const auto number = parse_segment_name(name);
        if (!number) {
            const auto header = read_snapshot_header(directory + "/" + name);
            if (header && header->store_id != state.ids.store) foreign.push_back(name);
            continue;
        }
        const auto header = read_segment_header(directory, *number);
        if (!header) continue;  // the next start reports it if it is needed
        if (header->store_id != state.ids.store) {
            foreign.push_back(name);
        } else if (*number > state.journal.segment && header->number == *number &&
                   CFSGATE_TRY(scan_segment(directory, *number, state.ids.store, nullptr)).records >
                       0) {
            state.journal = {*number, Sequence(header->first.value() - 1)};
        }
    }
    return foreign;
}

}  // namespace

Result<LeftoverPlan> inspect_leftovers(const std::string& directory) {
    return plan_leftovers(CFSGATE_TRY(survey_unpack(directory)));
}

Error leftover_refusal(const std::string& directory, const LeftoverPlan& plan) {
    std::string files = plan.files.empty() ? "" : plan.files.front();
    if (plan.files.size() > 1) files += " and " + std::to_string(plan.files.size() - 1) + " more";
    const std::string command = kChooseCommand;
    return {Errno::Busy, "cannot open the store in " + directory +
                             ": it seems to mix an unpacked archive with newer files (" + files +
                             "), but " + plan.reason + "; no file was modified. Run '" + command +
                             " archive' to set the newer files aside, or '" + command +
                             " newest' to keep them"};
}

Result<std::string> resolve_leftovers(const std::string& directory, Keep keep,
                                      const std::function<Status()>& before_step) {
    LeftoverPlan plan = CFSGATE_TRY(inspect_leftovers(directory));
    if (plan.action == LeftoverAction::None) return std::string();
    StateFile state = CFSGATE_TRY(read_state_file(directory));
    if (keep == Keep::Newest) {
        plan.files = CFSGATE_TRY(adopt_newer_files(directory, state, plan.files));
    }
    auto folder = move_leftovers(directory, std::move(state), plan.files, before_step);
    if (!folder && !exchange_is_under_way(directory)) drop_new_store(directory);
    return folder;
}

Status set_leftover_aside(const std::string& directory, const std::string& name) {
    const std::string folder =
        directory + "/" +
        CFSGATE_TRY(free_name(directory, kLeftoverFolderPrefix + folder_time(std::time(nullptr))));
    if (::mkdir(folder.c_str(), 0700) != 0) return fail_posix(errno, "cannot create " + folder);
    CFSGATE_TRY(sync_directory(directory));
    const std::string file = directory + "/" + name;
    if (std::rename(file.c_str(), (folder + "/" + name).c_str()) != 0) {
        return fail_posix(errno, "cannot move " + file + " to " + folder);
    }
    CFSGATE_TRY(sync_directory(folder));
    return sync_directory(directory);
}

Result<std::vector<std::string>> leftover_folders(const std::string& directory) {
    return list_files(directory, kLeftoverFolderPrefix);
}

}  // namespace cfsgate::store
