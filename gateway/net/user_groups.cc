// SPDX-License-Identifier: Apache-2.0
#include "gateway/net/user_groups.h"

#include <grp.h>
#include <pwd.h>

#include <algorithm>
#include <cerrno>
#include <string>
#include <unordered_map>
#include <utility>

#include "store/base/contain.h"
#include "store/base/mutex.h"

namespace cfsgate::gateway {
namespace {

using TimePoint = std::chrono::steady_clock::time_point;

constexpr std::size_t kGroupsMax = 65536;           // the kernel's own limit
constexpr std::size_t kPasswdBytesMax = 1UL << 20;  // of one user's entry

struct User {
    std::string name;
    gid_t gid = kNogroup;
};

/// Unknown users have no name.
Result<User> find_user(uid_t uid) {
    std::vector<char> buffer(1024);
    for (;;) {
        passwd entry{};
        passwd* found = nullptr;
        const int error = getpwuid_r(uid, &entry, buffer.data(), buffer.size(), &found);
        if (error == 0) return found != nullptr ? User{entry.pw_name, entry.pw_gid} : User{};
        if (error == EINTR) continue;
        // These are the errors that getpwuid_r(3) lists for "not found".
        if (error == ENOENT || error == ESRCH || error == EBADF || error == EPERM) return User{};
        if (error != ERANGE || buffer.size() >= kPasswdBytesMax) {
            return fail_posix(error, "user " + std::to_string(uid));
        }
        buffer.resize(buffer.size() * 2);
    }
}

}  // namespace

bool Groups::has(gid_t gid) const {
    return gid == primary || std::find(others.begin(), others.end(), gid) != others.end();
}

Result<Groups> system_groups(uid_t uid) {
    const User user = CFSGATE_TRY(find_user(uid));
    Groups groups;
    groups.primary = user.gid;
    if (user.name.empty()) return groups;
    for (std::size_t room = 64; room <= kGroupsMax; room *= 2) {
        groups.others.resize(room);
        int count = static_cast<int>(room);
        if (getgrouplist(user.name.c_str(), user.gid, groups.others.data(), &count) >= 0) {
            groups.others.resize(static_cast<std::size_t>(count));
            return groups;
        }
    }
    return fail(Errno::InputOutput, "user " + std::to_string(uid) + " is in too many groups");
}

/// Shared with the thread, which may outlive its owner.
class UserGroups::State : public std::enable_shared_from_this<State> {
public:
    explicit State(UserGroupsOptions options) : options_(std::move(options)) {}

    GroupsPtr find(uid_t uid) const CFSGATE_EXCLUDES(mutex_);
    Status request(uid_t uid, Callback done, TaskThread& thread) CFSGATE_EXCLUDES(mutex_);
    void stop() CFSGATE_EXCLUDES(mutex_);

private:
    struct Known {
        TimePoint since;
        GroupsPtr groups;
    };
    using Callbacks = std::vector<Callback>;

    void look_up(uid_t uid) CFSGATE_EXCLUDES(mutex_);
    Callbacks keep(uid_t uid, const GroupsPtr& groups) CFSGATE_EXCLUDES(mutex_);
    void make_room() CFSGATE_REQUIRES(mutex_);

    const UserGroupsOptions options_;
    mutable Mutex mutex_;
    std::unordered_map<uid_t, Known> known_ CFSGATE_GUARDED_BY(mutex_);
    std::unordered_map<uid_t, Callbacks> waiting_ CFSGATE_GUARDED_BY(mutex_);
    std::size_t waiting_count_ CFSGATE_GUARDED_BY(mutex_) = 0;
    bool stopping_ CFSGATE_GUARDED_BY(mutex_) = false;
};

GroupsPtr UserGroups::State::find(uid_t uid) const {
    const TimePoint now = options_.clock();
    const MutexLock lock(mutex_);
    const auto found = known_.find(uid);
    if (found == known_.end() || now - found->second.since > options_.valid_for) return nullptr;
    return found->second.groups;
}

Status UserGroups::State::request(uid_t uid, Callback done, TaskThread& thread) {
    const MutexLock lock(mutex_);
    if (stopping_) return fail(Errno::TryAgain, "the user lookup service is stopping");
    if (waiting_count_ >= options_.waiting_max) {
        return fail(Errno::TryAgain, "too many pending user lookups");
    }
    Callbacks& callbacks = waiting_[uid];
    // If there is one already, the user is in the queue or is being looked up.
    if (callbacks.empty()) thread.post([self = shared_from_this(), uid] { self->look_up(uid); });
    callbacks.push_back(std::move(done));
    ++waiting_count_;
    return {};
}

void UserGroups::State::look_up(uid_t uid) {
    if (const MutexLock lock(mutex_); stopping_) return;
    const Result<Groups> found =
        contain("looking up a user's groups", [&] { return options_.look_up(uid); });
    const GroupsPtr groups = found ? std::make_shared<const Groups>(*found) : nullptr;
    for (const Callback& done : keep(uid, groups)) {
        contain("reporting a user's groups", [&] { done(groups); });
    }
}

/// Callbacks for the answer.
UserGroups::State::Callbacks UserGroups::State::keep(uid_t uid, const GroupsPtr& groups) {
    const TimePoint now = options_.clock();
    const MutexLock lock(mutex_);
    if (stopping_) return {};
    if (groups) {
        known_.erase(uid);
        make_room();
        known_.emplace(uid, Known{now, groups});
    }
    Callbacks callbacks = std::move(waiting_.extract(uid).mapped());
    waiting_count_ -= callbacks.size();
    return callbacks;
}

void UserGroups::State::make_room() {
    if (known_.size() < options_.users_max) return;
    known_.erase(std::min_element(known_.begin(), known_.end(), [](const auto& a, const auto& b) {
        return a.second.since < b.second.since;
    }));
}

void UserGroups::State::stop() {
    std::unordered_map<uid_t, Callbacks> dropped;  // ends without the lock
    const MutexLock lock(mutex_);
    stopping_ = true;
    dropped.swap(waiting_);
}

UserGroups::UserGroups(UserGroupsOptions options)
    : thread_("nfs-users", options.stop_max), state_(std::make_shared<State>(std::move(options))) {}

UserGroups::~UserGroups() { stop(); }

GroupsPtr UserGroups::find(uid_t uid) const { return state_->find(uid); }

Status UserGroups::request(uid_t uid, Callback done) {
    return state_->request(uid, std::move(done), thread_);
}

void UserGroups::stop() {
    state_->stop();
    thread_.stop();
}

}  // namespace cfsgate::gateway
