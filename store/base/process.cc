// SPDX-License-Identifier: Apache-2.0
#include "store/base/process.h"

#include <fcntl.h>
#include <poll.h>
#include <spawn.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <utility>

namespace cfsgate {
namespace {

int redirect_stream(posix_spawn_file_actions_t& actions, int source, int stream) {
    if (source == ProcessOptions::kInherit) return 0;
    if (source == ProcessOptions::kDevNull) {
        return ::posix_spawn_file_actions_addopen(&actions, stream, "/dev/null", O_RDWR, 0);
    }
    return ::posix_spawn_file_actions_adddup2(&actions, source, stream);
}

/// Returns 0 or an errno.
int spawn_with(const char* program, char* const* arguments, const ProcessOptions& options,
               pid_t& child) {
    posix_spawnattr_t attributes{};
    ::posix_spawnattr_init(&attributes);
    if (options.reset_signals) {
        sigset_t signals;
        sigemptyset(&signals);
        ::posix_spawnattr_setsigmask(&attributes, &signals);
        sigaddset(&signals, SIGPIPE);
        ::posix_spawnattr_setsigdefault(&attributes, &signals);
        ::posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF);
    }
    posix_spawn_file_actions_t actions{};
    ::posix_spawn_file_actions_init(&actions);
    int error = redirect_stream(actions, options.input, STDIN_FILENO);
    if (error == 0) error = redirect_stream(actions, options.output, STDOUT_FILENO);
    if (error == 0) error = redirect_stream(actions, options.errors, STDERR_FILENO);
    if (error == 0 && options.close_descriptors) {
        error = ::posix_spawn_file_actions_addclosefrom_np(&actions, STDERR_FILENO + 1);
    }
    if (error == 0)
        error = ::posix_spawnp(&child, program, &actions, &attributes, arguments, environ);
    ::posix_spawn_file_actions_destroy(&actions);
    ::posix_spawnattr_destroy(&attributes);
    return error;
}

bool is_still_running(const Result<int>& code) {
    return !code && code.error().code == Errno::TimedOut;
}

}  // namespace

ChildProcess::ChildProcess(std::string name, pid_t id)
    : name_(std::move(name)),
      id_(id),
      handle_(static_cast<int>(::syscall(SYS_pidfd_open, id, 0U))) {}

Result<ChildProcess> ChildProcess::start(std::vector<std::string> arguments,
                                         const ProcessOptions& options) {
    std::string program = options.program.empty() ? arguments.at(0) : options.program;
    const std::vector<char*> pointers = pointers_to(arguments);
    pid_t child = 0;
    const int error = spawn_with(program.c_str(), pointers.data(), options, child);
    if (error != 0) return fail_posix(error, program);
    return ChildProcess(std::move(program), child);
}

Result<int> ChildProcess::wait_for(std::chrono::milliseconds timeout) {
    using std::chrono::milliseconds;
    constexpr int kSignalBase = 128;
    const milliseconds poll_max(handle_.valid() ? 60'000 : 10);
    const auto deadline = std::chrono::steady_clock::now() + timeout;
    while (!exited_) {
        int status = 0;
        const pid_t reaped = ::waitpid(id_, &status, WNOHANG);
        if (reaped < 0) return fail_posix(errno, "cannot wait for " + name_);
        if (reaped == id_) {
            exited_ = true;
            code_ = WIFEXITED(status) ? WEXITSTATUS(status) : kSignalBase + WTERMSIG(status);
            break;
        }
        const auto left =
            std::chrono::ceil<milliseconds>(deadline - std::chrono::steady_clock::now());
        if (left.count() <= 0) return fail(Errno::TimedOut, name_ + " is still running");
        pollfd entry{.fd = handle_.get(), .events = POLLIN, .revents = 0};
        ::poll(&entry, 1, static_cast<int>(std::min(left, poll_max).count()));
    }
    return code_;
}

Result<int> ChildProcess::wait() {
    while (true) {
        auto code = wait_for(std::chrono::hours(1));
        if (!is_still_running(code)) return code;
    }
}

Result<int> ChildProcess::kill(int signal, std::chrono::milliseconds timeout) {
    // Once it has been reaped, its ID may belong to another process.
    if (is_still_running(wait_for({}))) ::kill(id_, signal);
    return wait_for(timeout);
}

Result<int> ChildProcess::finish_within(std::chrono::seconds timeout) {
    constexpr std::chrono::seconds kGrace{1};
    auto code = wait_for(timeout);
    if (!is_still_running(code)) return code;
    const bool survives =
        is_still_running(kill(SIGTERM, kGrace)) && is_still_running(kill(SIGKILL, kGrace));
    return fail(Errno::TimedOut, name_ + ": timed out after " + std::to_string(timeout.count()) +
                                     " s" + (survives ? " and cannot be killed" : ""));
}

std::vector<char*> pointers_to(std::vector<std::string>& words) {
    std::vector<char*> pointers;
    pointers.reserve(words.size() + 1);
    for (std::string& word : words) pointers.push_back(word.data());
    pointers.push_back(nullptr);
    return pointers;
}

Result<UniqueFd> make_memory_file(std::string_view content) {
    UniqueFd file(::memfd_create("program", MFD_CLOEXEC));
    const bool is_written = file.valid() &&
                            ::write(file.get(), content.data(), content.size()) ==
                                static_cast<ssize_t>(content.size()) &&
                            ::lseek(file.get(), 0, SEEK_SET) == 0;
    if (!is_written) return fail_posix(errno, "cannot buffer the input or output of a subprocess");
    return file;
}

std::string read_memory_file(const UniqueFd& file, std::size_t from) {
    std::string content;
    std::array<char, 4096> block{};
    while (true) {
        const ssize_t count = ::pread(file.get(), block.data(), block.size(),
                                      static_cast<off_t>(from + content.size()));
        if (count <= 0) return content;
        content.append(block.data(), static_cast<std::size_t>(count));
    }
}

Result<ProgramOutput> read_program(const std::vector<std::string>& arguments,
                                   std::chrono::seconds timeout, std::string_view input,
                                   ProcessOptions options) {
    const UniqueFd given = CFSGATE_TRY(make_memory_file(input));
    const UniqueFd output = CFSGATE_TRY(make_memory_file());
    const UniqueFd errors = CFSGATE_TRY(make_memory_file());
    options.input = given.get();
    options.output = output.get();
    options.errors = errors.get();
    ChildProcess child = CFSGATE_TRY(ChildProcess::start(arguments, options));
    const int code = CFSGATE_TRY(child.finish_within(timeout));
    return ProgramOutput{code, read_memory_file(output), read_memory_file(errors)};
}

}  // namespace cfsgate
