// SPDX-License-Identifier: Apache-2.0
#include "gateway/file_system/process_texts.h"

#include <string_view>
#include <utility>

#include "store/base/contain.h"
#include "store/base/files.h"
#include "store/base/numbers.h"
#include "store/base/text.h"

namespace cfsgate::gateway {
namespace {

constexpr std::string_view kTaskTitle = "task ";
constexpr int kAncestorsMax = 8;
constexpr std::size_t kEnvironmentBytesMax = 1UL << 20;

std::string read_proc(const std::string& path, std::size_t bytes_max = 4096) {
    auto text = read_small_file(path, bytes_max);
    return text ? std::move(*text) : std::string();
}

/// "1234 (name) S 1 ...": the number behind the state. The name may have spaces and brackets.
pid_t parent_of_process(const std::string& stat) {
    const auto words = split_words(std::string_view(stat).substr(stat.rfind(')') + 1));
    return words.size() < 2 ? 0 : parse_number<pid_t>(words[1]).value_or(0);
}

/// A value of /proc/PID/environ.
std::string variable_in(const std::string& environment, std::string_view name) {
    for (std::string_view entry : split_fields(environment, '\0')) {
        if (take_until(entry, '=') == name) return std::string(entry);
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
    texts.task = store::parse_task_id(texts.title, kTaskTitle);
    if (has_login(read_proc(file(pid, "loginuid")))) {
        if (texts.task) texts.task->user.clear();
        return texts;
    }
    // A program that a task has called works for the same user.
    for (int i = 1; i < kAncestorsMax && !texts.task; ++i) {
        pid = parent_of_process(read_proc(file(pid, "stat")));
        if (pid <= 1) break;
        texts.task = store::parse_task_id(read_proc(file(pid, "cmdline")), kTaskTitle);
    }
    return texts;
}

}  // namespace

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
