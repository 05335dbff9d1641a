// SPDX-License-Identifier: Apache-2.0
#include "gateway/daemon/startup/apply_edits.h"

#include <chrono>
#include <cstdint>
#include <optional>
#include <utility>

#include "gateway/file_system/await.h"

namespace cfsgate::gateway::daemon {
namespace {

using store::PathEdit;

constexpr std::chrono::seconds kEditDeadline{30};
/// The largest write that pmxcfs itself sends.
constexpr std::size_t kEditWriteBytes = 128U << 10U;

enum class EditState : std::uint8_t { Applicable, InEffect, Conflict };

struct PathContent {
    bool is_present = false;
    bool is_directory = false;
    std::optional<std::uint64_t> digest;  ///< of a file
};

Result<PathContent> content_at(const store::ReadView& tree, const std::string& path) {
    const auto number = tree.resolve(path);
    if (!number && number.error().code == Errno::NotFound) return PathContent{};
    const Inode inode = CFSGATE_TRY(tree.inode(CFSGATE_TRY(Result<InodeNumber>(number))));
    if (inode.is_directory()) return PathContent{true, true, {}};
    const std::uint64_t digest = store::short_digest(CFSGATE_TRY(tree.content(inode)));
    return PathContent{true, false, digest};
}

EditState edit_state(bool is_in_effect, bool is_applicable) {
    if (is_in_effect) return EditState::InEffect;
    return is_applicable ? EditState::Applicable : EditState::Conflict;
}

Result<EditState> compare_edit(const PathEdit& edit, const store::ReadView& tree) {
    const PathContent now = CFSGATE_TRY(content_at(tree, edit.path));
    switch (edit.kind) {
        case PathEdit::Kind::RemoveFile: return edit_state(!now.digest, now.digest == edit.base);
        case PathEdit::Kind::MakeDirectory: return edit_state(now.is_directory, !now.is_present);
        case PathEdit::Kind::RemoveDirectory: return edit_state(!now.is_directory, true);
        case PathEdit::Kind::Move: {
            // A later change of the content moves along.
            const PathContent source = CFSGATE_TRY(content_at(tree, edit.source));
            return edit_state(!source.is_present && now.digest, source.digest && !now.is_present);
        }
        case PathEdit::Kind::Write: break;
    }
    return edit_state(now.digest == store::short_digest(edit.content),
                      !now.is_directory && now.digest == edit.base);
}

/// Whether the tree's rules forbid the change, as opposed to a failure that can pass.
bool is_rule_violation(Errno code) {
    switch (code) {
        case Errno::Exists:
        case Errno::NotFound:
        case Errno::NotEmpty:
        case Errno::NotDirectory:
        case Errno::IsDirectory:
        case Errno::NameTooLong:
        case Errno::NotPermitted:
        case Errno::NoAccess:
        case Errno::Invalid: return true;
        default: return false;
    }
}

class EditApplier {
public:
    EditApplier(const store::Store& store, replication::Sequencer& sequencer, std::stop_token stop)
        : store_(store), sequencer_(sequencer), stop_(std::move(stop)) {}

    /// False for a conflict.
    Result<bool> apply(const PathEdit& edit) {
        const EditState state = CFSGATE_TRY(compare_edit(edit, *CFSGATE_TRY(store_.read())));
        if (state != EditState::Applicable) return state == EditState::InEffect;
        const Status done = perform(edit);
        if (done) return true;
        // The sequencer reports missing quorum as NoAccess.
        if (done.error().code == Errno::NoAccess) CFSGATE_TRY(catch_up());
        if (is_rule_violation(done.error().code)) return false;
        return tl::unexpected(done.error());
    }

    Status catch_up() {
        return await<void>([this](auto done) { sequencer_.catch_up(std::move(done)); },
                           kEditDeadline, stop_);
    }

    Status sync() {
        const Sequence last = store_.journal_status().appended;
        return await<void>([&](auto done) { sequencer_.sync(last, std::move(done)); },
                           kEditDeadline, stop_);
    }

private:
    Status perform(const PathEdit& edit) {
        switch (edit.kind) {
            case PathEdit::Kind::RemoveFile:
            case PathEdit::Kind::RemoveDirectory: return submit(Delete{edit.path}, &edit);
            case PathEdit::Kind::MakeDirectory: return submit(MakeDirectory{edit.path}, &edit);
            case PathEdit::Kind::Move: return submit(Rename{edit.source, edit.path}, &edit);
            case PathEdit::Kind::Write: break;
        }
        // No process has ID 0, so this is the temporary file of no other save.
        const std::string temporary = edit.path + ".tmp.0";
        CFSGATE_TRY(remove_temporary(temporary));
        Status saved = save(edit, temporary);
        if (!saved) CFSGATE_TRY(remove_temporary(temporary));
        return saved;
    }

    Status save(const PathEdit& edit, const std::string& temporary) {
        CFSGATE_TRY(submit(CreateFile{temporary}));
        for (std::size_t at = 0; at < edit.content.size(); at += kEditWriteBytes) {
            CFSGATE_TRY(submit(WriteFile{temporary, edit.content.substr(at, kEditWriteBytes),
                                         static_cast<std::uint32_t>(at)}));
        }
        return submit(Rename{temporary, edit.path}, &edit);
    }

    Status remove_temporary(const std::string& path) {
        const bool is_file =
            CFSGATE_TRY(content_at(*CFSGATE_TRY(store_.read()), path)).digest.has_value();
        return is_file ? submit(Delete{path}) : Status();
    }

    /// With `guard`, the change is refused if a client has changed the file in the meantime.
    Status submit(Operation operation, const PathEdit* guard = nullptr) {
        if (stop_.stop_requested()) return fail(Errno::Interrupted, "the daemon is stopping");
        replication::Submission submission;
        submission.operation = std::move(operation);
        submission.need = replication::Need::Agreed;
        if (guard != nullptr) {
            submission.check = [edit = *guard](const store::ReadView& tree,
                                               const Operation&) -> Status {
                const EditState state = CFSGATE_TRY(compare_edit(edit, tree));
                return state == EditState::Conflict ? fail(Errno::Exists) : Status();
            };
        }
        CFSGATE_TRY(await<replication::Outcome>(
            [&](auto done) { sequencer_.submit(std::move(submission), std::move(done)); },
            kEditDeadline, stop_));
        return {};
    }

    const store::Store& store_;
    replication::Sequencer& sequencer_;
    const std::stop_token stop_;
};

}  // namespace

Result<std::vector<std::string>> apply_edits(const std::vector<PathEdit>& edits,
                                             const store::Store& store,
                                             replication::Sequencer& sequencer,
                                             const std::stop_token& stop) {
    EditApplier applier(store, sequencer, stop);
    CFSGATE_TRY(applier.catch_up());
    std::vector<std::string> conflicts;
    for (const PathEdit& edit : edits) {
        if (!CFSGATE_TRY(applier.apply(edit))) conflicts.push_back(edit.path);
    }
    CFSGATE_TRY(applier.sync());
    return conflicts;
}

}  // namespace cfsgate::gateway::daemon
