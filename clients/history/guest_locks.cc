// SPDX-License-Identifier: Apache-2.0
#include "clients/history/guest_locks.h"

#include <fcntl.h>
#include <sys/file.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <thread>

#include "clients/cluster/node/member_ssh.h"
#include "clients/instance/status_client.h"
#include "clients/terminal/output.h"
#include "store/base/numbers.h"
#include "store/base/quoting.h"

namespace cfsgate::clients {
namespace {

constexpr std::chrono::seconds kGuestLockWait{10};  // as in Proxmox VE
constexpr std::chrono::milliseconds kGuestLockRetry{50};
constexpr std::chrono::seconds kGuestLockSshLimit{30};
constexpr int kGuestLockBusy = 75;

/// Locks its arguments and leaves a process that holds them. Prints that process's ID, or the file
/// that is busy. Without its directory, nothing on the node uses a lock.
constexpr const char* kTakeGuestLocks =
    "for f; do test -d \"${f%/*}\" || continue; exec {fd}>>\"$f\" || exit 1; "
    "flock -w 10 -E 75 $fd || { code=$?; echo \"$f\"; exit $code; }; done; "
    "(exec -a cfsgate-guest-lock sleep 180) </dev/null >/dev/null 2>&1 & echo $!";
constexpr const char* kReleaseGuestLocks =
    "if grep -qa ^cfsgate-guest-lock /proc/$1/cmdline; then kill $1; fi";

tl::unexpected<Error> guest_is_busy(const std::string& subject, const std::string& node) {
    return fail(Errno::Busy, "cannot lock " + subject + " on " + node +
                                 ": another task is changing it; nothing was changed; try again "
                                 "when the task has finished");
}

std::string final_line(std::string text) {
    while (text.ends_with('\n')) text.pop_back();
    return text.substr(text.rfind('\n') + 1);
}

}  // namespace

GuestLocks::~GuestLocks() {
    for (const auto& [node, holder] : holders_) {
        // If this fails, the holder ends by itself.
        [[maybe_unused]] const auto released = ssh_->run(
            node, {"bash", "-c", shell_quote(kReleaseGuestLocks), "-", holder}, kGuestLockSshLimit);
    }
}

Status GuestLocks::take(const responses::Changes& changes) {
    std::map<std::string, Wanted> by_node;
    for (const responses::PlannedGuest& guest : changes.guests) {
        if (!guest.lock.empty())
            by_node[guest.node][guest.lock] = "guest " + std::to_string(guest.vmid);
    }
    for (const responses::HostLock& lock : changes.host_locks)
        by_node[lock.node][lock.file] = lock.path;
    if (by_node.empty()) return {};
    const StatusAnswer answer = ask_status(arguments_.control);
    if (!answer.status) return fail(Errno::InputOutput, answer.error.text);
    const auto members = answer.status->nodes();
    for (const auto& wanted : by_node) {
        const std::string& node = wanted.first;
        const auto member = std::ranges::find(members, node, &responses::Node::name);
        if (node == answer.status->node) {
            CFSGATE_TRY(take_here(wanted.second));
        } else if (!answer.status->shadow && (member == members.end() || !member->online)) {
            skip(node, wanted.second,
                 member == members.end() ? "it is not a member" : "it is offline");
        } else {
            CFSGATE_TRY(take_on(node, wanted.second));
        }
    }
    return {};
}

Status GuestLocks::take_here(const Wanted& wanted) {
    for (const auto& [file, subject] : wanted) {
        UniqueFd lock(::open(file.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0644));
        if (lock.get() < 0 && errno == ENOENT) continue;
        if (lock.get() < 0) return fail_posix(errno, file);
        const auto deadline = std::chrono::steady_clock::now() + kGuestLockWait;
        while (::flock(lock.get(), LOCK_EX | LOCK_NB) != 0) {
            if (errno != EWOULDBLOCK) return fail_posix(errno, file);
            if (std::chrono::steady_clock::now() >= deadline)
                return guest_is_busy(subject, "this node");
            std::this_thread::sleep_for(kGuestLockRetry);
        }
        local_.push_back(std::move(lock));
    }
    return {};
}

Status GuestLocks::take_on(const std::string& node, const Wanted& wanted) {
    if (!ssh_) ssh_ = load_member_ssh(arguments_);
    std::vector<std::string> words{"bash", "-c", shell_quote(kTakeGuestLocks), "-"};
    for (const auto& [file, subject] : wanted) words.push_back(shell_quote(file));
    const auto done = ssh_->run(node, words, kGuestLockSshLimit);
    if (const std::string why = ssh_failure(done); !why.empty()) {
        skip(node, wanted, why);
        return {};
    }
    const std::string said = final_line(done->output);
    if (done->code == kGuestLockBusy && wanted.contains(said)) {
        return guest_is_busy(wanted.at(said), node);
    }
    if (done->code == 0 && parse_number(said)) {
        holders_[node] = said;
    } else {
        skip(node, wanted, final_line(done->errors));
    }
    return {};
}

void GuestLocks::skip(const std::string& node, const Wanted& wanted, const std::string& why) {
    std::vector<std::string> subjects;
    for (const auto& lock : wanted) subjects.push_back(lock.second);
    not_taken_.push_back((subjects.size() == 1 ? "the lock of " : "the locks of ") +
                         joined(subjects) + " on " + node +
                         (subjects.size() == 1 ? " was" : " were") + " not taken: " + why);
}

}  // namespace cfsgate::clients
