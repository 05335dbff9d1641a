// SPDX-License-Identifier: Apache-2.0
// Child processes with deadlines. Exit codes are as in a shell: 128 plus the number of a fatal signal.
#pragma once

#include <sys/types.h>

#include <chrono>
#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "store/base/result.h"
#include "store/base/unique_fd.h"

namespace cfsgate {

struct ProcessOptions {
    static constexpr int kInherit = -1;
    static constexpr int kDevNull = -2;

    std::string program = {};  ///< the default is the first argument, looked up in PATH
    /// The standard streams: a descriptor of this process, or one of the constants above.
    int input = kInherit;
    int output = kInherit;
    int errors = kInherit;
    /// Unblocks all signals and stops ignoring SIGPIPE.
    bool reset_signals = false;
    /// Closes all other descriptors. An inherited /dev/fuse would keep a dead mount alive.
    bool close_descriptors = false;
};

/// The destructor neither kills nor waits. Threads: one at a time.
class ChildProcess {
public:
    /// Errors: system errors, with the program in the detail.
    static Result<ChildProcess> start(std::vector<std::string> arguments,
                                      const ProcessOptions& options);

    /// Returns the exit code, again on later calls. Errors: TimedOut if it still runs; system errors.
    Result<int> wait_for(std::chrono::milliseconds timeout);
    Result<int> wait();
    /// Sends the signal unless the process has been waited for, then waits as wait_for() does. A
    /// process that is blocked in the kernel can outlast even SIGKILL.
    Result<int> kill(int signal, std::chrono::milliseconds timeout);
    /// As wait_for(), but terminates the process after the timeout.
    Result<int> finish_within(std::chrono::seconds timeout);

private:
    ChildProcess(std::string name, pid_t id);

    std::string name_;
    pid_t id_;
    UniqueFd handle_;  ///< a pidfd, if the kernel provides one
    bool exited_ = false;
    int code_ = 0;
};

/// The form that execve(2) takes. The pointers lead into `words`.
std::vector<char*> pointers_to(std::vector<std::string>& words);

/// An unnamed file for a program's input or output, so that neither side blocks.
Result<UniqueFd> make_memory_file(std::string_view content = {});
/// Its content from byte `from` on.
std::string read_memory_file(const UniqueFd& file, std::size_t from = 0);

struct ProgramOutput {
    int code = 0;
    std::string output;
    std::string errors;
};

/// Runs a program to its end and captures what it prints. The streams in `options` are ignored.
/// Errors: TimedOut, after terminating it; system errors.
Result<ProgramOutput> read_program(const std::vector<std::string>& arguments,
                                   std::chrono::seconds timeout, std::string_view input = {},
                                   ProcessOptions options = {});

}  // namespace cfsgate
