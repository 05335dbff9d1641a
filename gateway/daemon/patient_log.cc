// SPDX-License-Identifier: Apache-2.0
#include "gateway/daemon/patient_log.h"

#include <pthread.h>
#include <spdlog/details/log_msg.h>

#include <csignal>
#include <cstdint>
#include <cstdio>
#include <deque>
#include <exception>
#include <optional>
#include <thread>
#include <utility>

#include "store/base/mutex.h"

namespace cfsgate::gateway::daemon {
namespace {

using Clock = std::chrono::steady_clock;

constexpr std::chrono::seconds kToEnd{1};
constexpr const char* kPart = "main";  // that tells of lines which are missing

struct Line {
    spdlog::log_clock::time_point time;
    std::string part;
    spdlog::level::level_enum level = spdlog::level::info;
    std::string text;
};

}  // namespace

/// The thread and its owner share it: a thread that hangs may outlive the other.
class PatientLog::State {
public:
    State(std::vector<spdlog::sink_ptr> logs, std::chrono::milliseconds patience)
        : sinks(std::move(logs)), patience_(patience) {}

    void add(Line line) CFSGATE_EXCLUDES(mutex_) {
        const auto deadline = Clock::now() + patience_;
        const MutexLock lock(mutex_);
        if (lines_.size() >= kLinesMax) {
            ++missing_;
            return;
        }
        lines_.push_back(std::move(line));
        const std::uint64_t own = ++added_;
        changed_.notify_all();
        while (written_ < own && !hangs_) {
            if (!changed_.wait_until(mutex_, deadline) && written_ < own) hangs_ = true;
        }
    }

    /// The thread's life.
    void run() CFSGATE_EXCLUDES(mutex_) {
        while (const auto line = next()) {
            write(*line);
            const MutexLock lock(mutex_);
            ++written_;
            hangs_ = false;
            changed_.notify_all();
        }
    }

    /// False if the thread is still at work.
    bool stop() CFSGATE_EXCLUDES(mutex_) {
        const auto deadline = Clock::now() + kToEnd;
        const MutexLock lock(mutex_);
        stopping_ = true;
        changed_.notify_all();
        while (!ended_ && changed_.wait_until(mutex_, deadline)) continue;
        return ended_;
    }

    const std::vector<spdlog::sink_ptr> sinks;
    std::thread thread;

private:
    /// Nothing once all is written after stop().
    std::optional<Line> next() CFSGATE_EXCLUDES(mutex_) {
        const MutexLock lock(mutex_);
        while (lines_.empty() && !stopping_) changed_.wait(mutex_);
        if (lines_.empty()) {
            ended_ = true;
            changed_.notify_all();
            return {};
        }
        Line line = std::move(lines_.front());
        lines_.pop_front();
        // Behind the last line that had room.
        if (lines_.empty() && missing_ > 0) {
            lines_.push_back({spdlog::log_clock::now(), kPart, spdlog::level::warn,
                              std::to_string(std::exchange(missing_, 0)) +
                                  " log lines dropped: the system log was not accepting messages"});
            ++added_;
        }
        return line;
    }

    void write(const Line& line) const {
        spdlog::details::log_msg message(line.time, {}, line.part, line.level, line.text);
        for (const auto& sink : sinks) {
            try {
                sink->log(message);
                sink->flush();
            } catch (const std::exception& error) {
                // contain() would log it, and so wait here for this very thread.
                std::fprintf(stderr, "%s\ncannot write to the log: %s\n", line.text.c_str(),
                             error.what());
            }
        }
    }

    const std::chrono::milliseconds patience_;
    Mutex mutex_;
    CondVar changed_;
    std::deque<Line> lines_ CFSGATE_GUARDED_BY(mutex_);
    std::uint64_t added_ CFSGATE_GUARDED_BY(mutex_) = 0;
    std::uint64_t written_ CFSGATE_GUARDED_BY(mutex_) = 0;
    std::uint64_t missing_ CFSGATE_GUARDED_BY(mutex_) = 0;
    /// Somebody has lost his patience, and nothing was written since.
    bool hangs_ CFSGATE_GUARDED_BY(mutex_) = false;
    bool stopping_ CFSGATE_GUARDED_BY(mutex_) = false;
    bool ended_ CFSGATE_GUARDED_BY(mutex_) = false;
};

PatientLog::PatientLog(std::vector<spdlog::sink_ptr> sinks, std::chrono::milliseconds patience)
    : state_(std::make_shared<State>(std::move(sinks), patience)) {
    // Signals are for other threads, which do not run yet.
    sigset_t all;
    sigset_t before;
    sigfillset(&all);
    ::pthread_sigmask(SIG_SETMASK, &all, &before);
    state_->thread = std::thread([state = state_] { state->run(); });
    ::pthread_sigmask(SIG_SETMASK, &before, nullptr);
    ::pthread_setname_np(state_->thread.native_handle(), "log");
}

PatientLog::~PatientLog() {
    if (state_->stop()) {
        state_->thread.join();
    } else {
        state_->thread.detach();
    }
}

void PatientLog::log(const spdlog::details::log_msg& line) {
    const auto text = [](const spdlog::string_view_t& from) {
        return std::string(from.data(), from.size());
    };
    state_->add({line.time, text(line.logger_name), line.level, text(line.payload)});
}

void PatientLog::set_pattern(const std::string& pattern) {
    for (const auto& one : state_->sinks) one->set_pattern(pattern);
}

void PatientLog::set_formatter(std::unique_ptr<spdlog::formatter> formatter) {
    for (const auto& one : state_->sinks) one->set_formatter(formatter->clone());
}

}  // namespace cfsgate::gateway::daemon
