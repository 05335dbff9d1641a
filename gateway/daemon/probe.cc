// SPDX-License-Identifier: Apache-2.0
#include "gateway/daemon/probe.h"

#include <dirent.h>
#include <fcntl.h>
#include <poll.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <memory>
#include <utility>

namespace cfsgate::gateway::daemon {
namespace {

constexpr const char* kProbeDirectory = "--probe-directory";

Probe from_errno(int error) {
    if (error == ENOTCONN || error == ECONNABORTED) return Probe::Dead;
    return error == ENOENT ? Probe::Missing : Probe::Failed;
}

/// On a busy host, loading the program can take longer than the deadline. That says nothing about the
/// mount, so the parent first waits for the child to close its output.
void await_start(const UniqueFd& output) {
    constexpr int kStartMsMax = 30'000;
    pollfd entry{.fd = output.get(), .events = 0, .revents = 0};
    while (::poll(&entry, 1, kStartMsMax) < 0 && errno == EINTR) {
    }
}

Probe to_probe(int exit_code) {
    switch (exit_code) {
        case 0: return Probe::Answers;
        case 2: return Probe::NotEmpty;
        case 3: return Probe::Dead;
        case 4: return Probe::Missing;
        default: return Probe::Failed;
    }
}

}  // namespace

Probe probe_directory(const std::string& path) {
    const std::unique_ptr<DIR, int (*)(DIR*)> directory(::opendir(path.c_str()), &::closedir);
    if (!directory) return from_errno(errno);
    errno = 0;
    while (const dirent* entry = ::readdir(directory.get())) {
        const std::string name(&entry->d_name[0]);
        if (name != "." && name != ".." && name != "lost+found") return Probe::NotEmpty;
    }
    return errno == 0 ? Probe::Answers : from_errno(errno);
}

std::optional<int> run_as_probe(const std::vector<std::string>& arguments) {
    if (arguments.size() != 3 || arguments[1] != kProbeDirectory) return {};
    ::close(STDOUT_FILENO);  // the parent's deadline starts now
    return static_cast<int>(probe_directory(arguments[2]));
}

Prober::~Prober() { reap(); }

bool Prober::reap() {
    if (child_) {
        const auto code = child_->wait_for({});
        if (!code && code.error().code == Errno::TimedOut) return false;
    }
    child_.reset();
    return true;
}

Probe Prober::list(const std::string& path, std::chrono::milliseconds deadline) {
    if (!reap()) return Probe::NoAnswer;
    std::array<int, 2> ends{};
    if (::pipe2(ends.data(), O_CLOEXEC) != 0) return Probe::NoAnswer;
    const UniqueFd output(ends[0]);
    UniqueFd childs_end(ends[1]);
    auto child =
        ChildProcess::start({"cfsgated", kProbeDirectory, path}, {.program = "/proc/self/exe",
                                                                  .output = childs_end.get(),
                                                                  .reset_signals = true,
                                                                  .close_descriptors = true});
    childs_end.reset();
    if (!child) return Probe::NoAnswer;
    await_start(output);
    return finish(std::move(*child), deadline);
}

/// The watchdog repeats this, and loading the daemon's own program would cost ten times as much.
bool Prober::answers(const std::string& mount_point, std::chrono::milliseconds deadline) {
    if (!reap()) return false;
    auto child = ChildProcess::start({"stat", "--file-system", "--printf=", "--", mount_point},
                                     {.reset_signals = true, .close_descriptors = true});
    return child && finish(std::move(*child), deadline) == Probe::Answers;
}

Probe Prober::finish(ChildProcess child, std::chrono::milliseconds deadline) {
    constexpr std::chrono::milliseconds kKillTime{100};
    if (const auto code = child.wait_for(deadline)) return to_probe(*code);
    if (!child.kill(SIGKILL, kKillTime)) child_ = std::move(child);
    return Probe::NoAnswer;
}

}  // namespace cfsgate::gateway::daemon
