// SPDX-License-Identifier: Apache-2.0
#include "gateway/file_system/origins.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <ctime>
#include <sstream>
#include <utility>

#include "store/base/bytes.h"
#include "store/base/files.h"
#include "store/base/numbers.h"
#include "store/model/digest.h"
#include "store/model/path.h"

namespace cfsgate::gateway {
namespace {

std::string first_line(std::string text) {
    text.resize(std::min(text.find('\n'), text.size()));
    return text;
}

/// Programs that do one job and exit. An editor's job is its session.
constexpr auto kSingleJobPrograms = std::to_array<std::string_view>(
    {"qm",     "qmrestore", "pct",   "vzdump", "ha-manager", "pveceph", "pvecm",   "pvenode",
     "pvesh",  "pvesm",     "pvesr", "pveum",  "cp",         "find",    "install", "mkdir",
     "mv",     "patch",     "rm",    "rmdir",  "rsync",      "sed",     "tar",     "editor",
     "mcedit", "nano",      "vi",    "vim",    "vim.basic",  "vim.tiny"});
/// The kernel cuts a program's name to this length.
constexpr std::size_t kProgramNameBytes = 15;
constexpr std::size_t kTitleBytesMax = 64;

std::uint64_t identity_of(std::string_view text) {
    const Digest digest = Sha256::of(text);
    return ByteReader(std::string(digest.begin(), digest.end())).take<std::uint64_t>();
}

std::uint32_t wall_seconds() { return static_cast<std::uint32_t>(std::time(nullptr)); }

/// The PID and the start time identify a process, also to the daemon that follows this one.
store::OperationMark mark_of_process(pid_t pid, const std::string& boot, const std::string& stat) {
    constexpr int kFieldsBeforeStart = 19;  // after the name, which may contain spaces
    std::istringstream fields(stat.substr(stat.rfind(')') + 1));
    std::string skipped;
    for (int i = 0; i < kFieldsBeforeStart; ++i) fields >> skipped;
    std::int64_t ticks = 0;
    timespec uptime{};
    if (!(fields >> ticks) || ::clock_gettime(CLOCK_BOOTTIME, &uptime) != 0) return {};
    const std::uint64_t process =
        identity_of(boot + " " + std::to_string(pid) + " " + std::to_string(ticks));
    const std::int64_t age = uptime.tv_sec - ticks / ::sysconf(_SC_CLK_TCK) + 1;
    return {store::OperationMark::Extent::Save, process, process,
            static_cast<std::uint32_t>(std::max<std::int64_t>(wall_seconds() - age, 0))};
}

void join_task(const TaskTitle& task, store::Origin& origin) {
    origin.user = task.user;
    if (origin.program.starts_with("task UPID:")) origin.program = "task " + task.type;
    // A shell in the browser is a task too, but its commands are unrelated.
    if (task.type.ends_with("shell")) return;
    const std::uint64_t id = identity_of(task.id);
    origin.mark = {store::OperationMark::Extent::Operation, id, id, task.began, task.id};
}

}  // namespace

Origins::Origins(std::string proc, std::chrono::milliseconds patience)
    : proc_(std::move(proc)),
      boot_(read_small_file(proc_ + "/sys/kernel/random/boot_id").value_or("")),
      texts_(proc_, patience),
      next_operation_(identity_of(
          boot_ + std::to_string(std::chrono::steady_clock::now().time_since_epoch().count()))) {}

/// Empty if it has ended.
std::string Origins::name_now(const Process& process) {
    std::array<char, 64> text{};
    const ssize_t count = ::pread(process.name_file.get(), text.data(), text.size(), 0);
    return count <= 0 ? std::string() : first_line({text.data(), static_cast<std::size_t>(count)});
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
    mark = mark_of_process(pid, boot_, read_small_file(folder + "/stat").value_or(""));
    if (mark.is_known() && std::ranges::count(kSingleJobPrograms, process.name) > 0)
        mark.extent = store::OperationMark::Extent::Operation;
    // The kernel keeps this number over sudo and su, where a login has set it.
    constexpr std::string_view kNotSet = "4294967295";
    const std::string login = first_line(read_small_file(folder + "/loginuid").value_or(""));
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

void Origins::note_log_entry(pid_t pid, std::string_view user, std::string_view message) {
    constexpr std::string_view kUpdate = "update VM ";
    if (!message.starts_with(kUpdate)) return;
    message.remove_prefix(kUpdate.size());
    const auto vmid = parse_number<std::uint32_t>(message.substr(0, message.find(':')));
    if (!vmid) return;
    const MutexLock lock(mutex_);
    // Commands and tasks log the same, and exit without another request.
    if (announcements_.size() >= kRememberedMax) {
        announcements_.erase(std::ranges::min_element(
            announcements_, {}, [](const auto& one) { return one.second.operation; }));
    }
    announcements_[pid] = {*vmid, std::string(user), next_operation_++, wall_seconds()};
    has_announcements_ = true;
}

void Origins::note_version_request(pid_t pid) {
    if (!has_announcements_) return;
    const MutexLock lock(mutex_);
    announcements_.erase(pid);
    has_announcements_ = !announcements_.empty();
}

void Origins::mark_call(pid_t pid, std::string_view saved, store::Origin& origin) {
    store::OperationMark& mark = origin.mark;
    if (mark.extent != store::OperationMark::Extent::Save) return;
    const std::uint32_t started = std::exchange(mark.began, wall_seconds());
    mark.operation = next_operation_++;
    const auto guest = has_announcements_ ? parse_guest_path(saved) : std::nullopt;
    if (!guest) return;
    const MutexLock lock(mutex_);
    const auto found = announcements_.find(pid);
    if (found == announcements_.end()) return;
    const Announcement& request = found->second;
    if (request.vmid != guest->vmid || request.time < started) return;
    origin.user = request.user;
    mark = {store::OperationMark::Extent::Operation, mark.process, request.operation, request.time};
}

store::Origin Origins::of(const Caller& caller, std::string_view saved) {
    store::Origin origin;
    const auto finish = [&] {
        origin.door = caller.door;
        origin.uid = caller.uid;
        origin.host = caller.host;
        mark_call(caller.pid, saved, origin);
        return origin;
    };
    if (caller.pid <= 0) return finish();
    // Another name: it has executed another program, or has become a task. None: it has ended, and the
    // number is another process's.
    const auto known = this->known(caller.pid);
    if (known && !known->name.empty() && name_now(*known) == known->name) {
        origin = known->origin;
        return finish();
    }
    const auto process = std::make_shared<const Process>(look_at(caller.pid));
    origin = process->origin;
    if (process->is_whole) remember(process);
    return finish();
}

}  // namespace cfsgate::gateway
