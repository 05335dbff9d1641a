// SPDX-License-Identifier: Apache-2.0
#include "gateway/changes/tree_writer.h"

#include <algorithm>
#include <chrono>
#include <system_error>
#include <utility>

#include "gateway/file_system/await.h"
#include "gateway/file_system/requester.h"
#include "store/base/crc32c.h"
#include "store/model/digest.h"
#include "store/model/limits.h"
#include "store/model/path.h"
#include "store/model/path_rules.h"

namespace cfsgate::gateway::daemon {
namespace {

/// The largest write that pmxcfs itself sends.
constexpr std::size_t kSaveWriteBytes = 128U << 10U;

Status require_entry(const store::ReadView& tree, const std::string& path,
                     const std::optional<store::Fingerprint>& expected) {
    std::optional<store::ListedEntry> entry;
    if (auto number = tree.resolve(path); number || number.error().code != Errno::NotFound) {
        const Inode inode = CFSGATE_TRY(tree.inode(CFSGATE_TRY(std::move(number))));
        entry = store::list_entry(inode, CFSGATE_TRY(tree.content(inode)));
    }
    if (store::fingerprint_of(entry ? &*entry : nullptr) == expected) return {};
    return fail(Errno::Busy, path + " has just been changed by another process");
}

/// No PID starts with 0. The name is the same in each attempt on one node, so the next attempt
/// removes what a killed one has left.
std::string temporary_path(const std::string& path, const std::string& node) {
    const std::string suffix = ".tmp.0" + std::to_string(Crc32c::of(node) | 1U << 31U);
    const std::size_t name = split_path(path).name.size();
    const std::size_t excess =
        std::max(name + suffix.size(), limits::kNameBytesMax) - limits::kNameBytesMax;
    return path.substr(0, path.size() - excess) + suffix;
}

Status unless_error(Errno code, Status status) {
    return !status && status.error().code == code ? Status() : std::move(status);
}

}  // namespace

TreeWriter::TreeWriter(const ChangeContext& context, const std::string& command,
                       std::stop_token stop)
    : context_(context), stop_(std::move(stop)) {
    const auto now = std::chrono::system_clock::now();
    const auto id = static_cast<std::uint64_t>(now.time_since_epoch().count());
    origin_ = {.door = store::Door::Command,
               .program = command,
               .login = requester.person.login,
               .user = requester.person.user,
               .mark = {store::OperationMark::Extent::Operation, id, id,
                        static_cast<std::uint32_t>(std::chrono::system_clock::to_time_t(now))}};
}

bool TreeWriter::exists(const std::string& path) const {
    const auto view = context_.store.read();
    return view && (*view)->resolve(path);
}

Status TreeWriter::perform(const store::Step& step) {
    if (is_stopping()) return fail(Errno::Interrupted, "the daemon is stopping");
    const std::string path = std::visit([](const auto& one) { return one.path; }, step.operation);
    if (std::holds_alternative<SetMtime>(step.operation))
        return unless_error(Errno::NotFound, submit(step.operation, {}, stop_));
    const auto* const rename = std::get_if<Rename>(&step.operation);
    const Check check = [path, expected = step.expected,
                         target = rename != nullptr ? rename->target : ""](
                            const store::ReadView& tree, const Operation&) -> Status {
        if (!target.empty()) CFSGATE_TRY(require_entry(tree, target, {}));
        return require_entry(tree, path, expected);
    };
    if (const auto* const write = std::get_if<WriteFile>(&step.operation))
        return save(*write, check);
    return submit(step.operation, check, stop_);
}

Status TreeWriter::save(const WriteFile& write, const Check& check) {
    const std::string temporary = temporary_path(write.path, context_.node);
    if (exists(temporary)) CFSGATE_TRY(submit(Delete{temporary}, {}, stop_));
    CFSGATE_TRY(submit(CreateFile{temporary}, {}, stop_));
    Status saved;
    for (std::size_t at = 0; saved && at < write.data.size(); at += kSaveWriteBytes) {
        saved = submit(WriteFile{temporary, write.data.substr(at, kSaveWriteBytes),
                                 static_cast<std::uint32_t>(at)},
                       {}, stop_);
    }
    if (saved) {
        saved = submit(
            Rename{temporary, write.path},
            [check, temporary, whole = Sha256::of(write.data)](const store::ReadView& tree,
                                                               const Operation& rename) -> Status {
                CFSGATE_TRY(require_entry(tree, temporary, whole));
                return check(tree, rename);
            },
            stop_);
    }
    if (saved || saved.error().code == Errno::TimedOut) return saved;
    // The first error is the one to report, and the next attempt removes the file otherwise.
    [[maybe_unused]] const Status removed = submit(Delete{temporary}, {}, stop_);
    return saved;
}

Status TreeWriter::submit(Operation operation, Check check, const std::stop_token& stop) {
    replication::Submission submission;
    store::Origin origin = origin_;
    const bool is_configuration = changes_configuration(operation);
    if (!is_configuration) origin.mark = {};
    const std::string note = store::encode_change_note({origin});
    if (is_configuration) submission.shared_note = note;
    submission.operation = std::move(operation);
    submission.check = std::move(check);
    submission.annotate = [note](const store::ReadView&, const store::Applied&) { return note; };
    submission.need = replication::Need::Agreed;
    const auto done = await<replication::Outcome>(
        [&](auto answer) { context_.sequencer.submit(std::move(submission), std::move(answer)); },
        context_.deadline, stop);
    if (done) return {};
    const Error& error = done.error();
    return fail(error.code, error.detail.empty()
                                ? std::generic_category().message(to_posix(error.code))
                                : error.detail);
}

Status TreeWriter::break_expired_lock(const std::string& path) {
    Digest checksum{};
    {
        const auto view = CFSGATE_TRY(context_.store.read());
        const auto number = view->resolve(path);
        if (!number) return unless_error(Errno::NotFound, tl::unexpected(number.error()));
        checksum = entry_checksum(CFSGATE_TRY(view->inode(*number)), {});
    }
    if (context_.sequencer.request_unlock(path, checksum) ||
        !context_.store.lock_leases().expired(path, checksum)) {
        return {};
    }
    return unless_error(Errno::NotFound, submit(Unlock{path, checksum}));
}

Status TreeWriter::sync() {
    const Sequence last = context_.store.journal_status().appended;
    return await<void>([&](auto done) { context_.sequencer.sync(last, std::move(done)); },
                       context_.deadline, stop_);
}

Status TreeWriter::catch_up() {
    return await<void>([this](auto done) { context_.sequencer.catch_up(std::move(done)); },
                       context_.deadline, stop_);
}

}  // namespace cfsgate::gateway::daemon
