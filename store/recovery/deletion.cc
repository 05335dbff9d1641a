// SPDX-License-Identifier: Apache-2.0
#include "store/recovery/deletion.h"

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include <cerrno>
#include <optional>
#include <utility>

#include "store/base/list_files.h"
#include "store/files/file_io.h"
#include "store/files/segment.h"
#include "store/recovery/rebuild.h"

namespace cfsgate::store {
namespace {

/// Locks the oldest segments, so that no pin appears until the descriptors are closed. None if a
/// pin exists. Nobody can pin a segment that cannot be opened.
Result<std::optional<std::vector<UniqueFd>>> exclude_pins(const std::string& directory,
                                                          std::uint64_t last_deleted) {
    std::vector<UniqueFd> locks;
    for (const std::uint64_t number : CFSGATE_TRY(segment_numbers(directory))) {
        if (number > last_deleted && !locks.empty()) break;
        const std::string path = segment_path(directory, number);
        auto segment = open_file(path, O_RDONLY);
        if (!segment) continue;
        if (::flock(segment->get(), LOCK_EX | LOCK_NB) != 0) {
            if (errno == EWOULDBLOCK) return std::optional<std::vector<UniqueFd>>();
            return fail_posix(errno, path + ": cannot lock");
        }
        locks.push_back(std::move(*segment));
    }
    return std::optional(std::move(locks));
}

Status approve_deletion(const PastSource& source, Sequence current,
                        const DeletionProposal& proposal) {
    std::vector<std::string> names = proposal.snapshots;
    names.insert(names.end(), proposal.saves.begin(), proposal.saves.end());
    for (const std::uint64_t number : proposal.segments) names.push_back(segment_name(number));
    for (const std::string& name : names) {
        if (!may_delete(proposal.by, name)) {
            return fail(Errno::Invalid, "cannot delete " + name + ": it is protected or unknown");
        }
    }
    Survey rest = CFSGATE_TRY(survey_store(source, names));
    const auto& kept = rest.journal.segments;
    if (!proposal.segments.empty() &&
        (kept.empty() || kept.front().number < proposal.segments.back())) {
        return fail(Errno::Invalid, "cannot delete " + names.back() +
                                        ": only the oldest segments expire, and never the last");
    }
    const Status sufficient = verify_rebuild(source, std::move(rest), current);
    if (sufficient) return {};
    return fail(sufficient.error().code,
                "cannot delete " + names.front() + ": " + sufficient.error().detail +
                    "; run cfsgate snapshot to write a new snapshot first");
}

/// Earlier releases reconstructed trees in such directories.
Status delete_past_folder(const std::string& folder) {
    for (const char* file : {"/tree.mdb", "/tree.mdb-lock"}) {
        Status removed = remove_file(folder + file);
        if (!removed && removed.error().code != Errno::NotDirectory) return removed;
    }
    ::rmdir(folder.c_str());  // fails if it has other content, which is not ours
    return {};
}

}  // namespace

Result<DeletionResult> delete_history_files(const PastSource& source, Sequence current,
                                            const DeletionProposal& proposal) {
    if (proposal.empty()) return DeletionResult::Deleted;
    CFSGATE_TRY(approve_deletion(source, current, proposal));
    std::optional<std::vector<UniqueFd>> locks;
    if (proposal.by == Deleter::Retention) {
        const std::uint64_t last = proposal.segments.empty() ? 0 : proposal.segments.back();
        locks = CFSGATE_TRY(exclude_pins(source.directory, last));
        if (!locks) return DeletionResult::Deferred;
    }
    for (const std::string& name : proposal.saves) {
        CFSGATE_TRY(remove_file(source.directory + "/" + name));
    }
    // Snapshots first: after a crash, the oldest snapshot must still have its journal.
    for (const std::string& name : proposal.snapshots) {
        CFSGATE_TRY(remove_file(source.directory + "/" + name));
    }
    for (const std::uint64_t number : proposal.segments) {
        CFSGATE_TRY(remove_file(segment_path(source.directory, number)));
    }
    return DeletionResult::Deleted;
}

Result<HistoryPin> HistoryPin::take(const std::string& directory) {
    HistoryPin pin;
    for (const std::uint64_t number : CFSGATE_TRY(segment_numbers(directory))) {
        const std::string path = segment_path(directory, number);
        auto segment = open_file(path, O_RDONLY);
        if (!segment) continue;
        while (::flock(segment->get(), LOCK_SH) != 0) {
            if (errno != EINTR) return fail_posix(errno, path + ": cannot lock");
        }
        if (!file_identity(path)) continue;  // deleted while this call waited
        pin.segment_ = std::move(*segment);
        break;
    }
    return pin;
}

Status delete_temporary_files(const std::string& directory) {
    for (const std::string& name : CFSGATE_TRY(list_files(directory, ""))) {
        const std::string path = directory + "/" + name;
        if (may_delete(Deleter::Startup, name)) CFSGATE_TRY(remove_file(path));
        if (name.starts_with("past.")) CFSGATE_TRY(delete_past_folder(path));
    }
    return {};
}

}  // namespace cfsgate::store
