// SPDX-License-Identifier: Apache-2.0
#include "gateway/shadow/mount_writer.h"

#include <fcntl.h>
#include <linux/magic.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <cerrno>
#include <chrono>
#include <cstdio>
#include <functional>
#include <future>
#include <utility>

#include "gateway/shadow/view_check.h"
#include "replication/apply/prepare.h"
#include "store/base/chores.h"
#include "store/base/files.h"
#include "store/files/file_io.h"
#include "store/model/path.h"

namespace cfsgate::gateway::shadow {
namespace {

using replication::Completion;
using replication::Outcome;
using replication::Submission;

constexpr std::chrono::seconds kViewCheckTimeout{30};
constexpr std::size_t kVirtualFileBytesMax = 64U << 20U;

/// Performs an operation with system calls, relative to the mount's root.
class MountCalls {
public:
    explicit MountCalls(int root) : root_(root) {}

    Status operator()(const CreateFile& op) const { return write(op.path, O_CREAT | O_EXCL, {}); }
    /// As Proxmox VE saves: in place, readers would see an empty or partial file.
    Status operator()(const WriteFile& op) const {
        if (is_temporary_name(split_path(op.path).name))
            return write(op.path, op.truncate && op.offset == 0 ? O_TRUNC : 0, op.data, op.offset);
        if (op.offset != 0 || !op.truncate) {
            return fail(Errno::NotSupported, "shadow mode writes only whole files");
        }
        const std::string temporary = op.path + ".tmp." + std::to_string(::getpid());
        Status saved = write(temporary, O_CREAT | O_TRUNC, op.data);
        if (saved) saved = (*this)(Rename{temporary, op.path});
        // The first error is the one to report.
        if (!saved) ::unlinkat(root_, temporary.c_str(), 0);
        return saved;
    }
    Status operator()(const MakeDirectory& op) const {
        return check(::mkdirat(root_, op.path.c_str(), 0755));
    }
    Status operator()(const Delete& op) const {
        if (::unlinkat(root_, op.path.c_str(), 0) == 0) return {};
        return check(errno == EISDIR ? ::unlinkat(root_, op.path.c_str(), AT_REMOVEDIR) : -1);
    }
    Status operator()(const Rename& op) const {
        return check(::renameat(root_, op.path.c_str(), root_, op.target.c_str()));
    }
    /// Time 0 asks pmxcfs to remove a lock whose lease has expired.
    Status operator()(const SetMtime& op) const {
        const std::array<timespec, 2> times{{{op.mtime, 0}, {op.mtime, 0}}};
        return check(::utimensat(root_, op.path.c_str(), times.data(), AT_SYMLINK_NOFOLLOW));
    }
    Status operator()(const Unlock& op) const { return (*this)(SetMtime{op.path, 0}); }

private:
    static Status check(int result) {
        if (result == 0) return {};
        const int error = errno;
        return fail_posix(error, error == EACCES ? "refused by pmxcfs, which may have no quorum"
                                                 : "refused by pmxcfs");
    }

    Status write(const std::string& path, int flags, std::string_view content,
                 std::uint32_t offset = 0) const {
        UniqueFd file(::openat(root_, path.c_str(), O_WRONLY | O_CLOEXEC | flags, 0640));
        if (!file.valid()) return check(-1);
        CFSGATE_TRY(store::write_all(file.get(), content, offset, path));
        return check(::close(file.release()));
    }

    int root_;
};

/// Files in the bare directory would keep pmxcfs from mounting.
Result<UniqueFd> open_pmxcfs_mount(const std::string& mount_point) {
    UniqueFd root(::open(mount_point.c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC));
    struct statfs info{};
    if (!root.valid() || ::fstatfs(root.get(), &info) != 0 || info.f_type != FUSE_SUPER_MAGIC) {
        return fail(Errno::Busy,
                    "pmxcfs is not serving " + mount_point + "; start pve-cluster.service");
    }
    return root;
}

/// The path of the entry that the operation leaves, or removes.
const std::string& subject_of(const Operation& operation) {
    if (const auto* rename = std::get_if<Rename>(&operation)) return rename->target;
    return std::visit([](const auto& one) -> const std::string& { return one.path; }, operation);
}

class MountWriter final : public ShadowSequencer {
public:
    MountWriter(std::string mount_point, store::Store& store, Follower& follower)
        : mount_point_(std::move(mount_point)), store_(store), follower_(follower) {}

    /// Only pmxcfs knows, and it refuses changes by itself.
    bool quorate() const override { return true; }

    void submit(Submission submission, Completion done) override {
        ++submitted_;
        writer_.post([this, submission = std::move(submission), done = std::move(done)]() mutable {
            Result<Outcome> outcome = perform(submission);
            follower_.announce(std::nullopt);
            ++completed_;
            done(std::move(outcome));
        });
    }
    Status check_plan(const std::vector<Operation>& operations) override {
        for (const Operation& operation : operations) {
            CFSGATE_TRY(on_own_thread<void>([this, operation]() -> Status {
                CFSGATE_TRY(open_checked_mount(operation));
                return {};
            }));
        }
        return {};
    }
    Result<std::string> read_virtual(const std::string& name) override {
        return on_own_thread<std::string>([this, name]() -> Result<std::string> {
            CFSGATE_TRY(open_pmxcfs_mount(mount_point_));
            return read_small_file(mount_point_ + "/" + name, kVirtualFileBytesMax);
        });
    }
    /// pmxcfs offers no durability.
    void sync(Sequence, replication::SyncCompletion done) override { done({}); }
    void catch_up(replication::SyncCompletion done) override { done(follower_.catch_up()); }
    /// pmxcfs fails the call whether or not it removes the lock, and the caller checks which.
    bool request_unlock(std::string_view path, const Digest& checksum) override {
        Submission request;
        request.operation = Unlock{std::string(path), checksum};
        submit(std::move(request), [](const Result<Outcome>&) {});
        return true;
    }
    void observe_changes(replication::ChangeObserver observer) override {
        follower_.observe_changes(std::move(observer));
    }
    replication::SequencerStatus status() const override {
        return {.submitted = submitted_, .completed = completed_};
    }
    void stop() override {
        writer_.stop();
        follower_.stop();
    }

private:
    template <class T>
    Result<T> on_own_thread(std::function<Result<T>()> task) {
        const auto done = std::make_shared<std::promise<Result<T>>>();
        std::future<Result<T>> result = done->get_future();
        writer_.post([task = std::move(task), done] { done->set_value(task()); });
        if (result.wait_for(kViewCheckTimeout) == std::future_status::ready) return result.get();
        return fail(Errno::TimedOut, "pmxcfs does not respond on " + mount_point_);
    }

    Result<UniqueFd> open_checked_mount(const Operation& operation) {
        UniqueFd root = CFSGATE_TRY(open_pmxcfs_mount(mount_point_));
        CFSGATE_TRY(check_view(root.get(), store_, follower_, operation));
        return root;
    }

    Result<Outcome> perform(Submission& submission) {
        CFSGATE_TRY(follower_.catch_up());
        const Operation& operation = submission.operation;
        InodeNumber inode;
        {
            const auto before = CFSGATE_TRY(store_.read());
            CFSGATE_TRY(replication::prepare(*before, submission));
            inode = before->resolve(subject_of(operation)).value_or(InodeNumber());
        }
        const UniqueFd root = CFSGATE_TRY(open_checked_mount(operation));
        // A file is written under a temporary name, so a write to its own name is another process's.
        if (!std::holds_alternative<WriteFile>(operation))
            follower_.announce(AnnouncedChange{operation, submission.shared_note});
        CFSGATE_TRY(std::visit(MountCalls(root.get()), operation));
        if (const Status recorded = follower_.catch_up(); !recorded) {
            return fail(Errno::TimedOut,
                        "pmxcfs has made the change, but " + recorded.error().detail);
        }
        const auto after = CFSGATE_TRY(store_.read());
        const auto* const write = std::get_if<WriteFile>(&operation);
        return Outcome{write != nullptr ? static_cast<std::uint32_t>(write->data.size()) : 0,
                       after->resolve(subject_of(operation)).value_or(inode), after->head().version,
                       after->journal()};
    }

    const std::string mount_point_;
    store::Store& store_;
    Follower& follower_;
    std::atomic<std::uint64_t> submitted_{0};
    std::atomic<std::uint64_t> completed_{0};
    /// Last: its thread uses the other members.
    Chores writer_{"shadow-writer", "writing through pmxcfs"};
};

}  // namespace

std::unique_ptr<ShadowSequencer> make_mount_writer(std::string mount_point, store::Store& store,
                                                   Follower& follower) {
    return std::make_unique<MountWriter>(std::move(mount_point), store, follower);
}

}  // namespace cfsgate::gateway::shadow
