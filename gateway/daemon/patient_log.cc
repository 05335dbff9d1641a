// SPDX-License-Identifier: Apache-2.0
#include "gateway/daemon/patient_log.h"

#include <pthread.h>
#include <spdlog/details/log_msg_buffer.h>

#include <atomic>
#include <csignal>
#include <cstdio>
#include <exception>
#include <utility>

namespace cfsgate::gateway::daemon {

/// The thread and its owner share it: a thread that hangs may outlive the other.
struct PatientLog::State {
    std::vector<spdlog::sink_ptr> sinks;
    std::atomic<std::size_t> dropped{0};

    void write(const spdlog::details::log_msg& line) const {
        for (const auto& sink : sinks) {
            try {
                sink->log(line);
                sink->flush();
            } catch (const std::exception& error) {
                // contain() would log it, and so wait here for this very thread.
                std::fprintf(stderr, "%.*s\ncannot write to the log: %s\n",
                             static_cast<int>(line.payload.size()), line.payload.data(),
                             error.what());
            }
        }
    }
};

PatientLog::PatientLog(std::vector<spdlog::sink_ptr> sinks, std::chrono::milliseconds patience)
    : state_(std::make_shared<State>()), patience_(patience) {
    state_->sinks = std::move(sinks);
    // Signals are for other threads, which do not run yet.
    sigset_t all;
    sigset_t before;
    sigfillset(&all);
    ::pthread_sigmask(SIG_SETMASK, &all, &before);
    writer_ = std::make_unique<TaskThread>("log", std::chrono::seconds(1));
    ::pthread_sigmask(SIG_SETMASK, &before, nullptr);
}

void PatientLog::log(const spdlog::details::log_msg& line) {
    if (writer_->backlog() <= kLinesMax) {
        const spdlog::details::log_msg_buffer copy(line);
        writer_->run([state = state_, copy] { state->write(copy); }, patience_);
    } else if (state_->dropped++ == 0) {
        writer_->post([state = state_] {
            const std::string text =
                std::to_string(state->dropped.exchange(0)) +
                " log lines dropped: the system log was not accepting messages";
            state->write({"main", spdlog::level::warn, text});
        });
    }
}

void PatientLog::set_pattern(const std::string& pattern) {
    for (const auto& one : state_->sinks) one->set_pattern(pattern);
}

void PatientLog::set_formatter(std::unique_ptr<spdlog::formatter> formatter) {
    for (const auto& one : state_->sinks) one->set_formatter(formatter->clone());
}

}  // namespace cfsgate::gateway::daemon
