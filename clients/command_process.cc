// SPDX-License-Identifier: Apache-2.0
#include "clients/command_process.h"

#include <fcntl.h>
#include <poll.h>
#include <spawn.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <optional>

#include "store/base/free_signals.h"
#include "store/base/unique_fd.h"

namespace cfsgate::clients {
namespace {

using Clock = std::chrono::steady_clock;

constexpr int kSignalBase = 128;  // as shells have it
constexpr std::chrono::seconds kToDie{1};

class FileActions {
public:
    FileActions() { ::posix_spawn_file_actions_init(&actions_); }
    ~FileActions() { ::posix_spawn_file_actions_destroy(&actions_); }
    FileActions(const FileActions&) = delete;
    FileActions& operator=(const FileActions&) = delete;

    void open(int descriptor, const char* path, int flags) {
        ::posix_spawn_file_actions_addopen(&actions_, descriptor, path, flags, 0);
    }
    void use(int descriptor, int as) {
        ::posix_spawn_file_actions_adddup2(&actions_, descriptor, as);
    }
    const posix_spawn_file_actions_t* get() const { return &actions_; }

private:
    posix_spawn_file_actions_t actions_{};
};

Result<pid_t> start(const std::vector<std::string>& words, const FileActions& actions,
                    const posix_spawnattr_t* attributes = nullptr) {
    std::vector<char*> arguments;
    for (const std::string& word : words) arguments.push_back(const_cast<char*>(word.c_str()));
    arguments.push_back(nullptr);
    pid_t child = 0;
    const int error =
        ::posix_spawnp(&child, arguments[0], actions.get(), attributes, arguments.data(), environ);
    if (error != 0) return fail_posix(error, words[0]);
    return child;
}

int exit_code(int status) {
    return WIFEXITED(status) ? WEXITSTATUS(status) : kSignalBase + WTERMSIG(status);
}

/// The exit code once the child has ended; nothing when the time is over.
std::optional<int> wait_for(pid_t child, std::chrono::milliseconds limit) {
    const auto end = Clock::now() + limit;
    int status = 0;
    for (;;) {
        const pid_t ended = ::waitpid(child, &status, WNOHANG);
        if (ended == child) break;
        if (Clock::now() >= end) return {};
        ::poll(nullptr, 0, 10);
    }
    return exit_code(status);
}

Result<int> run(const std::vector<std::string>& words, std::chrono::seconds limit,
                const FileActions& actions) {
    const pid_t child = CFSGATE_TRY(start(words, actions));
    const auto code = wait_for(child, limit);
    if (code) return *code;
    ::kill(child, SIGTERM);
    if (!wait_for(child, kToDie)) {
        ::kill(child, SIGKILL);
        wait_for(child, kToDie);
    }
    return fail(Errno::TimedOut,
                words[0] + ": timed out after " + std::to_string(limit.count()) + " s");
}

std::string content_of(const UniqueFd& file, std::size_t from = 0) {
    std::string content;
    std::array<char, 4096> block{};
    ssize_t got = 0;
    while ((got = ::pread(file.get(), block.data(), block.size(),
                          static_cast<off_t>(from + content.size()))) > 0) {
        content.append(block.data(), static_cast<std::size_t>(got));
    }
    return content;
}

}  // namespace

Result<UniqueFd> make_memory_file(std::string_view content) {
    UniqueFd file(::memfd_create("program", MFD_CLOEXEC));
    const bool is_written = file.valid() &&
                            ::write(file.get(), content.data(), content.size()) ==
                                static_cast<ssize_t>(content.size()) &&
                            ::lseek(file.get(), 0, SEEK_SET) == 0;
    if (!is_written) return fail_posix(errno, "cannot buffer the input or output of a subprocess");
    return file;
}

Result<int> run_program(const std::vector<std::string>& words, std::chrono::seconds limit,
                        Messages messages) {
    FileActions actions;
    if (messages == Messages::Hide) actions.open(STDERR_FILENO, "/dev/null", O_WRONLY);
    return run(words, limit, actions);
}

Result<ProgramOutput> read_program(const std::vector<std::string>& words,
                                   std::chrono::seconds limit, std::string_view input) {
    const UniqueFd given = CFSGATE_TRY(make_memory_file(input));
    const UniqueFd output = CFSGATE_TRY(make_memory_file());
    const UniqueFd errors = CFSGATE_TRY(make_memory_file());
    FileActions actions;
    actions.use(given.get(), STDIN_FILENO);
    actions.use(output.get(), STDOUT_FILENO);
    actions.use(errors.get(), STDERR_FILENO);
    const int code = CFSGATE_TRY(run(words, limit, actions));
    return ProgramOutput{code, content_of(output), content_of(errors)};
}

Result<ProgramOutput> follow_program(const std::vector<std::string>& words, std::string_view input,
                                     const std::function<void(std::string_view)>& say) {
    constexpr std::chrono::milliseconds kBetweenReads{100};
    const UniqueFd given = CFSGATE_TRY(make_memory_file(input));
    const UniqueFd printed = CFSGATE_TRY(make_memory_file());
    FileActions actions;
    actions.use(given.get(), STDIN_FILENO);
    actions.use(printed.get(), STDOUT_FILENO);
    actions.use(printed.get(), STDERR_FILENO);
    const pid_t child = CFSGATE_TRY(start(words, actions, FreeSignals().get()));
    ProgramOutput done;
    for (std::optional<int> code; !code;) {
        code = wait_for(child, kBetweenReads);
        const std::string news = content_of(printed, done.output.size());
        if (!news.empty()) say(news);
        done.output += news;
        done.code = code.value_or(0);
    }
    return done;
}

Result<int> feed_program(const std::vector<std::string>& words, std::string_view input) {
    const UniqueFd file = CFSGATE_TRY(make_memory_file(input));
    FileActions actions;
    actions.use(file.get(), STDIN_FILENO);
    const pid_t child = CFSGATE_TRY(start(words, actions));
    int status = 0;
    while (::waitpid(child, &status, 0) < 0) {
        if (errno != EINTR) return fail_posix(errno, words[0]);
    }
    return exit_code(status);
}

}  // namespace cfsgate::clients
