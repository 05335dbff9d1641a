// SPDX-License-Identifier: Apache-2.0
#include "gateway/file_system/origins.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <ctime>
#include <filesystem>
#include <utility>

#include "gateway/file_system/requester.h"
#include "store/base/files.h"
#include "store/base/numbers.h"
#include "store/base/text.h"
#include "store/model/digest.h"

namespace cfsgate::gateway {
namespace {

/// The kernel cuts a program's name to this length.
constexpr std::size_t kProgramNameBytes = 15;
constexpr std::size_t kTitleBytesMax = 64;

std::uint32_t wall_seconds() { return static_cast<std::uint32_t>(std::time(nullptr)); }

/// From /proc/PID/stat.
struct ProcessStat {
    pid_t pid = 0;
    pid_t parent = 0;
    pid_t session = 0;
    bool is_fork = false;  ///< that has not called exec
    std::int64_t start_ticks = 0;
};

std::optional<ProcessStat> read_process_stat(const std::string& proc, pid_t pid) {
    // The fields after the name, which may contain spaces.
    enum : std::uint8_t { kParent = 1, kSession = 3, kFlags = 6, kStart = 19 };
    constexpr std::int64_t kForkedWithoutExec = 0x40;  // PF_FORKNOEXEC
    const auto text = read_small_file(proc + "/" + std::to_string(pid) + "/stat").value_or("");
    const auto words = split_words(std::string_view(text).substr(text.rfind(')') + 1));
    if (words.size() <= kStart) return {};
    const auto field = [&](std::size_t at) {
        return parse_number<std::int64_t>(words[at]).value_or(0);
    };
    return ProcessStat{pid, static_cast<pid_t>(field(kParent)), static_cast<pid_t>(field(kSession)),
                       (field(kFlags) & kForkedWithoutExec) != 0, field(kStart)};
}

/// Also true if that cannot be told. A script has a name of its own, but its shell's executable.
bool may_be_shell(const std::string& folder, const std::string& name) {
    std::error_code unknown;
    const std::string file = std::filesystem::read_symlink(folder + "/exe", unknown).filename();
    const std::string shells = read_small_file("/etc/shells").value_or("") + "\n/bash\n/dash\n";
    // An upgrade appends " (deleted)".
    return unknown || shells.find("/" + file.substr(0, file.find(' ')) + "\n") != shells.npos ||
           shells.find("/" + name + "\n") != shells.npos;
}

/// The process with which the command of this thread began. None for a service.
std::optional<ProcessStat> command_of(const std::string& proc, pid_t thread) {
    constexpr std::string_view kKey = "\nTgid:\t";
    const auto text = read_small_file(proc + "/" + std::to_string(thread) + "/status").value_or("");
    const std::size_t at = text.find(kKey);
    if (at == std::string::npos) return {};
    auto process =
        read_process_stat(proc, leading_number<pid_t>(text.substr(at + kKey.size())).value_or(0));
    while (process && process->is_fork && process->parent > 1)
        process = read_process_stat(proc, process->parent);
    if (!process || process->parent != 1) return process;
    const auto init = read_process_stat(proc, 1);
    return init && init->session == process->session ? process : std::nullopt;
}

/// The PID and the start time identify a process, also to the daemon that follows this one.
store::OperationMark mark_of_process(const std::optional<ProcessStat>& stat,
                                     const std::string& boot) {
    timespec uptime{};
    if (!stat || ::clock_gettime(CLOCK_BOOTTIME, &uptime) != 0) return {};
    const std::uint64_t process = hash_to_id(boot + " " + std::to_string(stat->pid) + " " +
                                             std::to_string(stat->start_ticks));
    const std::int64_t age = uptime.tv_sec - stat->start_ticks / ::sysconf(_SC_CLK_TCK) + 1;
    return {store::OperationMark::Extent::Save, process, process,
            static_cast<std::uint32_t>(std::max<std::int64_t>(wall_seconds() - age, 0))};
}

void join_task(const store::TaskId& task, store::Origin& origin) {
    origin.user = task.user;
    if (origin.program.starts_with("task UPID:")) origin.program = "task " + task.type;
    // A shell in the browser is a task too, but its commands are unrelated.
    if (task.type.ends_with("shell")) return;
    const std::uint64_t id = hash_to_id(task.text);
    origin.mark = {store::OperationMark::Extent::Operation, id, id, task.began, task.text};
}

}  // namespace

Origins::Origins(std::string proc, std::chrono::milliseconds patience)
    : proc_(std::move(proc)),
      boot_(read_small_file(proc_ + "/sys/kernel/random/boot_id").value_or("")),
      texts_(proc_, patience),
      marks_(std::make_shared<OperationMarks>(hash_to_id(
          boot_ + std::to_string(std::chrono::steady_clock::now().time_since_epoch().count())))) {}

/// Empty if it has ended.
std::string Origins::name_now(const Process& process) {
    std::array<char, 64> text{};
    const ssize_t count = ::pread(process.name_file.get(), text.data(), text.size(), 0);
    std::string_view lines(text.data(), count < 0 ? 0 : static_cast<std::size_t>(count));
    return std::string(take_until(lines, '\n'));
}

std::shared_ptr<const Origins::Process> Origins::known(pid_t pid) {
    const MutexLock lock(mutex_);
    const auto found = std::find_if(processes_.begin(), processes_.end(),
                                    [pid](const auto& process) { return process->pid == pid; });
    if (found == processes_.end()) return nullptr;
    processes_.splice(processes_.begin(), processes_, found);
    return processes_.front();
}

void Origins::remember(std::shared_ptr<const Process> process) {
    const MutexLock lock(mutex_);
    // The number may have been another process's.
    processes_.remove_if([&](const auto& other) { return other->pid == process->pid; });
    processes_.push_front(std::move(process));
    if (processes_.size() > kRememberedMax) processes_.pop_back();
}

Origins::Process Origins::look_at(pid_t pid) {
    const std::string folder = proc_ + "/" + std::to_string(pid);
    Process process;
    process.pid = pid;
    process.name_file = UniqueFd(::open((folder + "/comm").c_str(), O_RDONLY | O_CLOEXEC));
    process.origin.program = process.name = name_now(process);
    store::OperationMark& mark = process.origin.mark;
    const auto command = may_be_shell(folder, process.name) ? std::nullopt : command_of(proc_, pid);
    process.is_command = command.has_value();
    mark = mark_of_process(command ? command : read_process_stat(proc_, pid), boot_);
    // The kernel keeps this number over sudo and su, where a login has set it.
    constexpr std::string_view kNotSet = "4294967295";
    const std::string login(trim(read_small_file(folder + "/loginuid").value_or("")));
    if (login != kNotSet) process.origin.login = login;
    auto texts = texts_.read(pid);
    process.is_whole = texts.has_value();
    if (!texts) {
        // It may belong to a task.
        mark = {};
        return process;
    }
    if (process.origin.login.empty()) process.origin.login = std::move(texts->login);
    if (process.name.size() == kProgramNameBytes && texts->title.starts_with(process.name))
        process.origin.program = texts->title.substr(0, kTitleBytesMax);
    if (texts->task) join_task(*texts->task, process.origin);
    return process;
}

store::Origin Origins::of(const Caller& caller, const Operation* change) {
    store::Origin origin = caller.door == store::Door::Command ? requester.person : store::Origin();
    if (caller.pid > 0) {
        // Another name: it has executed another program, or has become a task. None: it has ended,
        // and the number is another process's.
        auto process = known(caller.pid);
        if (!process || process->name.empty() || name_now(*process) != process->name) {
            process = std::make_shared<const Process>(look_at(caller.pid));
            if (process->is_whole) remember(process);
        }
        origin = process->origin;
        marks_->mark_call({process->pid, process->is_command}, change, origin);
    }
    origin.door = caller.door;
    origin.uid = caller.uid;
    origin.host = caller.host;
    return origin;
}

}  // namespace cfsgate::gateway
