// SPDX-License-Identifier: Apache-2.0
#include "gateway/file_system/operation_marks.h"

#include <algorithm>
#include <ctime>

#include "store/model/limits.h"
#include "store/model/path.h"
#include "store/model/path_rules.h"

namespace cfsgate::gateway {
namespace {

constexpr std::chrono::seconds kCommandIdle{2};
constexpr std::chrono::minutes kSpanIdle{10};

std::uint32_t mark_time() { return static_cast<std::uint32_t>(std::time(nullptr)); }

bool takes_cluster_lock(const Operation& change) {
    const auto* const directory = std::get_if<MakeDirectory>(&change);
    return directory != nullptr && is_below_lock_directory(directory->path);
}

bool is_covered_by_span(const Operation& change) {
    const auto* const rename = std::get_if<Rename>(&change);
    return rename != nullptr && is_temporary_name(split_path(rename->path).name) &&
           has_trait(rename->target, PathTrait::UnderGuestLock);
}

}  // namespace

void OperationMarks::mark_call(const Writer& writer, const Operation* change,
                               store::Origin& origin) {
    store::OperationMark& mark = origin.mark;
    if (mark.extent != store::OperationMark::Extent::Save) return;
    const MutexLock lock(mutex_);
    Span* const span = span_of(writer.pid, mark);
    mark.began = mark_time();
    mark.operation = next_operation_++;
    if (change == nullptr) return;
    if (span != nullptr && takes_cluster_lock(*change)) span->skips_request = true;
    if (!changes_configuration(*change)) return;

    const bool is_covered = span != nullptr && is_covered_by_span(*change);
    const auto earlier = is_covered ? span->mark : std::nullopt;
    if (writer.is_command) mark = continue_command(*change, earlier.value_or(mark), !earlier);
    if (!is_covered) return;
    if (earlier) mark = *earlier;
    span->mark = mark;
    span->last = clock_();
    if (!span->announcement) return;
    // A command always logs root@pam, regardless of who has run it.
    if (!writer.is_command) origin.user = span->announcement->user;
    mark = {store::OperationMark::Extent::Operation, mark.process, span->announcement->operation,
            span->began};
}

// --- Spans ---

void OperationMarks::note_version_request(pid_t pid) {
    const MutexLock lock(mutex_);
    const auto span = spans_.find(pid);
    if (span == spans_.end() || !std::exchange(span->second.skips_request, false)) begin_span(pid);
}

void OperationMarks::note_log_entry(pid_t pid, std::string_view user, std::string_view message) {
    if (!message.starts_with("update VM ")) return;
    const MutexLock lock(mutex_);
    begin_span(pid).announcement = Announcement{std::string(user), next_operation_++};
}

OperationMarks::Span& OperationMarks::begin_span(pid_t pid) {
    // Commands and tasks exit without ending their spans.
    if (spans_.size() >= kSpansMax && !spans_.contains(pid)) {
        spans_.erase(
            std::ranges::min_element(spans_, {}, [](const auto& one) { return one.second.last; }));
    }
    return spans_[pid] = Span{mark_time(), clock_()};
}

OperationMarks::Span* OperationMarks::span_of(pid_t pid, const store::OperationMark& process) {
    const auto found = spans_.find(pid);
    if (found == spans_.end()) return nullptr;
    Span& span = found->second;
    const bool is_pid_reused =
        span.began < process.began || (span.mark && span.mark->process != process.process);
    return is_pid_reused || clock_() - span.last > kSpanIdle ? nullptr : &span;
}

// --- Commands ---

store::OperationMark OperationMarks::continue_command(const Operation& change,
                                                      const store::OperationMark& mark,
                                                      bool may_restart) {
    const Time now = clock_();
    std::erase_if(commands_, [now](const auto& one) { return one.second.has_ended(now); });
    CommandRun& run = commands_.try_emplace(mark.process, CommandRun{mark, now}).first->second;
    const auto* const rename = std::get_if<Rename>(&change);
    // The file that gets new content. An editor begins a save by renaming it to its backup.
    const bool arrives = rename != nullptr && classify_path(rename->target) != PathClass::Runtime;
    const std::string path = normalized_path(
        arrives ? rename->target : std::visit([](const auto& one) { return one.path; }, change));
    const bool writes = arrives || std::holds_alternative<WriteFile>(change);
    const bool saves = writes || rename != nullptr || std::holds_alternative<CreateFile>(change);
    if (may_restart && saves && run.written.contains(path)) {
        run.mark = mark;
        run.written.clear();
    }
    if (writes && run.written.size() < limits::kEntriesMax) run.written.insert(path);
    run.idle_since = now;
    return run.mark;
}

bool OperationMarks::CommandRun::has_ended(Time now) const {
    return waiting_calls == 0 && now - idle_since > kCommandIdle;
}

std::shared_ptr<void> OperationMarks::begin_wait(std::uint64_t process) {
    const MutexLock lock(mutex_);
    const auto found = commands_.find(process);
    if (found == commands_.end() || found->second.has_ended(clock_())) return nullptr;
    CommandRun& run = found->second;
    if (run.waiting_calls++ == 0) run.waiting_since = clock_();
    return {&run, [self = shared_from_this()](CommandRun* waiting) { self->end_wait(*waiting); }};
}

void OperationMarks::end_wait(CommandRun& run) {
    const MutexLock lock(mutex_);
    if (--run.waiting_calls == 0)
        run.idle_since += clock_() - std::max(run.waiting_since, run.idle_since);
}

}  // namespace cfsgate::gateway
