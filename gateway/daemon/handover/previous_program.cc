// SPDX-License-Identifier: Apache-2.0
#include "gateway/daemon/handover/previous_program.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <system_error>

#include "gateway/daemon/exit_codes.h"
#include "gateway/daemon/stop_signals.h"
#include "store/base/process.h"

namespace cfsgate::gateway::daemon {
namespace {

constexpr std::chrono::seconds kRefusalPatience{10};

std::string path_of(const UniqueFd& program) {
    return "/proc/self/fd/" + std::to_string(program.get());
}

/// Whether a program cannot run any more, or does not accept these options, as one of before if the configuration file has a
/// new key. It would end the service for good (RestartPreventExitStatus= in the unit).
bool refuses(const UniqueFd& program, std::vector<std::string> arguments) {
    arguments.front() = "cfsgated";  // as pmxcfs it would not know the question
    arguments.emplace_back("--check-start");
    const auto checked =
        read_program(arguments, kRefusalPatience, {}, {.program = path_of(program)});
    if (!checked) return checked.error().code != Errno::TimedOut;
    // A start that only this moment would fail, as without an address, is no refusal.
    return checked->code != 0 && checked->code != kExitStartFailed;
}

bool is_same_file(const UniqueFd& one, const UniqueFd& other) {
    struct stat first{};
    struct stat second{};
    return ::fstat(one.get(), &first) == 0 && ::fstat(other.get(), &second) == 0 &&
           first.st_dev == second.st_dev && first.st_ino == second.st_ino;
}

}  // namespace

PreviousProgram::PreviousProgram(DescriptorStore& store, const std::vector<std::string>& arguments)
    : file_(store.take(kProgramDescriptor)) {
    const bool is_usable =
        file_.valid() && !is_same_file(file_, open_own_program()) && !refuses(file_, arguments);
    if (!is_usable) {
        file_.reset();
        return;
    }
    // A signal has to find somebody who takes this start back.
    StopSignals::block();
    const off_t starts = ::lseek(file_.get(), 1, SEEK_CUR) - 1;
    has_turn_ = starts % 2 == 1;
}

void PreviousProgram::take_start_back() const {
    if (is_there()) ::lseek(file_.get(), -1, SEEK_CUR);
}

void PreviousProgram::execute(const KeptFiles& files, std::vector<std::string> arguments,
                              const Logger& log) const {
    if (!is_there()) return;
    log->error(
        "new binary {}; falling back to the previous binary. Fix the cause, then restart the "
        "service",
        has_turn_ ? "failed its last start" : "failed to start");
    daemon::execute(file_, files, std::move(arguments));
    log->critical("cannot execute the previous binary: {}", std::generic_category().message(errno));
}

UniqueFd open_own_program() { return UniqueFd(::open("/proc/self/exe", O_RDONLY | O_CLOEXEC)); }

void execute(const UniqueFd& program, const KeptFiles& files, std::vector<std::string> arguments) {
    // Behind the numbers that the files get.
    const UniqueFd copy(::fcntl(program.get(), F_DUPFD_CLOEXEC, DescriptorStore::kBehind));
    if (!copy.valid() || !DescriptorStore::pass_on(files)) return;
    ::execv(path_of(copy).c_str(), pointers_to(arguments).data());
}

}  // namespace cfsgate::gateway::daemon
