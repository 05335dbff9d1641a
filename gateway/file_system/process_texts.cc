// SPDX-License-Identifier: Apache-2.0
#include "gateway/file_system/process_texts.h"

#include <algorithm>
#include <array>
#include <utility>

#include "store/base/contain.h"
#include "store/base/files.h"
#include "store/base/numbers.h"

namespace cfsgate::gateway {
namespace {

constexpr int kAncestorsMax = 8;
constexpr std::size_t kEnvironmentBytesMax = 1UL << 20;

std::string read_proc(const std::string& path, std::size_t bytes_max = 4096) {
    auto text = read_small_file(path, bytes_max);
    return text ? std::move(*text) : std::string();
}

/// "1234 (name) S 1 ...": the number behind the state. The name may have spaces and brackets.
pid_t parent_of_process(const std::string& stat) {
    const std::size_t name_end = stat.rfind(") ");
    if (name_end == std::string::npos || name_end + 4 >= stat.size()) return 0;
    const std::string_view rest = std::string_view(stat).substr(name_end + 4);
    return parse_number<pid_t>(rest.substr(0, rest.find(' '))).value_or(0);
}

/// A value of /proc/PID/environ.
std::string variable_in(const std::string& environment, std::string_view name) {
    for (std::size_t at = 0; at < environment.size();) {
        const std::size_t end = std::min(environment.find('\0', at), environment.size());
        const std::string_view entry = std::string_view(environment).substr(at, end - at);
        if (entry.starts_with(name) && entry.substr(name.size()).starts_with('=')) {
            return std::string(entry.substr(name.size() + 1));
        }
        at = end + 1;
    }
    return {};
}

/// Users who have logged in can give their processes any title; the management stack has no login.
bool has_login(const std::string& loginuid) {
    constexpr std::string_view kNone = "4294967295";
    return !loginuid.empty() && !loginuid.starts_with(kNone);
}

ProcessTexts::Texts texts_of(const std::string& proc, pid_t pid) {
    const auto file = [&proc](pid_t of, const char* name) {
        return proc + "/" + std::to_string(of) + "/" + name;
    };
    ProcessTexts::Texts texts;
    texts.login = variable_in(read_proc(file(pid, "environ"), kEnvironmentBytesMax), "SUDO_USER");
    const std::string arguments = read_proc(file(pid, "cmdline"));
    texts.title = arguments.substr(0, arguments.find('\0'));
    texts.task = parse_task_title(texts.title);
    if (has_login(read_proc(file(pid, "loginuid")))) {
        if (texts.task) texts.task->user.clear();
        return texts;
    }
    // A program that a task has called works for the same user.
    for (int i = 1; i < kAncestorsMax && !texts.task; ++i) {
        pid = parent_of_process(read_proc(file(pid, "stat")));
        if (pid <= 1) break;
        texts.task = parse_task_title(read_proc(file(pid, "cmdline")));
    }
    return texts;
}

}  // namespace

std::optional<TaskTitle> parse_task_title(std::string_view title) {
    constexpr std::string_view kBegin = "task ";
    if (!title.starts_with("task UPID:")) return {};
    title.remove_prefix(kBegin.size());
    enum : std::uint8_t { kTime = 4, kType = 5, kUser = 7, kFields = 8 };
    std::array<std::string_view, kFields> fields;
    std::size_t end = 0;
    for (std::string_view& field : fields) {
        const std::size_t colon = title.find(':', end);
        if (colon == std::string_view::npos) return {};
        field = title.substr(end, colon - end);
        end = colon + 1;
    }
    return TaskTitle{std::string(title.substr(0, end)),
                     parse_number<std::uint32_t>(fields[kTime], 16).value_or(0),
                     std::string(fields[kType]), std::string(fields[kUser])};
}

std::optional<ProcessTexts::Texts> ProcessTexts::read(pid_t pid) {
    if (reader_.hangs()) return {};
    const auto texts = std::make_shared<Texts>();
    const auto task = [proc = proc_, pid, weak = std::weak_ptr(texts)] {
        const auto wanted = weak.lock();  // null if the caller has given up
        if (wanted) contain("reading process information", [&] { *wanted = texts_of(proc, pid); });
    };
    if (!reader_.run(task, patience_)) return {};
    return *texts;
}

}  // namespace cfsgate::gateway
