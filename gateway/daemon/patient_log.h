// SPDX-License-Identifier: Apache-2.0
// Keeps the system log from holding the daemon up. journald takes no line while it waits for a disk, and whoever
// logs waits in the kernel then: a node whose cluster thread did so would stop the ring of all. So a thread of its own
// writes the lines. Whoever logs waits until his line is written, since the process may end right after it, but only
// for a moment.
#pragma once

#include <spdlog/sinks/sink.h>

#include <chrono>
#include <memory>
#include <string>
#include <vector>

#include "store/base/task_thread.h"

namespace cfsgate::gateway::daemon {

/// Threads: any, but for the patterns, which are set before the first line.
class PatientLog final : public spdlog::sinks::sink {
public:
    static constexpr std::size_t kLinesMax = 1000;  ///< that wait; more are counted, and dropped

    /// Writes to all of them. The destructor waits for what was logged, but not for a log that hangs.
    PatientLog(std::vector<spdlog::sink_ptr> sinks, std::chrono::milliseconds patience);

    void log(const spdlog::details::log_msg& line) override;
    void flush() override {}  // log() has waited
    void set_pattern(const std::string& pattern) override;
    void set_formatter(std::unique_ptr<spdlog::formatter> formatter) override;

private:
    struct State;
    const std::shared_ptr<State> state_;
    const std::chrono::milliseconds patience_;
    std::unique_ptr<TaskThread> writer_;
};

}  // namespace cfsgate::gateway::daemon
