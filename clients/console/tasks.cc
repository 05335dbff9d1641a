// SPDX-License-Identifier: Apache-2.0
#include "clients/console/tasks.h"

#include <algorithm>
#include <utility>

#include "store/base/contain.h"

namespace cfsgate::console {

using nlohmann::json;

Tasks::~Tasks() {
    std::list<Task> left;
    {
        const MutexLock lock(mutex_);
        left.swap(tasks_);
    }
    for (Task& task : left) task.thread.join();
}

bool Tasks::make_room() {
    if (tasks_.size() < kKeptMax) return true;
    const auto done = std::find_if(tasks_.begin(), tasks_.end(),
                                   [](const Task& task) { return task.answer.has_value(); });
    if (done == tasks_.end()) return false;
    done->thread.join();
    tasks_.erase(done);
    return true;
}

Tasks::Task* Tasks::find(std::uint64_t number) {
    const auto found = std::find_if(tasks_.begin(), tasks_.end(),
                                    [&](const Task& task) { return task.number == number; });
    return found == tasks_.end() ? nullptr : &*found;
}

std::uint64_t Tasks::start(Work work, AtEnd at_end) {
    const MutexLock lock(mutex_);
    if (!make_room()) return 0;
    Task& task = tasks_.emplace_back(Task{.number = ++last_, .at_end = at_end});
    task.thread = std::thread([this, &task, work = std::move(work)] { run(task, work); });
    return task.number;
}

void Tasks::run(Task& task, const Work& work) {
    auto answer = contain("running a console task", [&] {
        return work([&](std::string_view text) {
            const MutexLock lock(mutex_);
            task.said += text;
            news_.notify_all();
        });
    });
    const MutexLock lock(mutex_);
    task.answer =
        answer ? std::move(*answer) : json{{"ok", false}, {"error", answer.error().detail}};
    news_.notify_all();
}

json Tasks::look(std::uint64_t number, std::size_t seen) {
    const auto end = std::chrono::steady_clock::now() + patience_;
    const MutexLock lock(mutex_);
    for (bool in_time = true;; in_time = news_.wait_until(mutex_, end)) {
        const Task* const task = find(number);
        if (task == nullptr) return {};
        if (in_time && !task->answer && task->said.size() <= seen) continue;
        json news = {{"task", number},
                     {"said", task->said.substr(std::min(seen, task->said.size()))}};
        if (task->answer) news["answer"] = *task->answer;
        return news;
    }
}

bool Tasks::is_changing() const {
    const MutexLock lock(mutex_);
    return std::any_of(tasks_.begin(), tasks_.end(),
                       [](const Task& task) { return task.at_end == AtEnd::Wait && !task.answer; });
}

}  // namespace cfsgate::console
