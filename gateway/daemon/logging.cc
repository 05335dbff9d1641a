// SPDX-License-Identifier: Apache-2.0
#include "gateway/daemon/logging.h"

#include <spdlog/details/null_mutex.h>
#include <spdlog/logger.h>
#include <spdlog/sinks/base_sink.h>
#include <spdlog/sinks/syslog_sink.h>
#include <spdlog/sinks/systemd_sink.h>
#include <sys/stat.h>
#include <syslog.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <memory>
#include <string_view>
#include <utility>

#include "gateway/daemon/patient_log.h"

namespace cfsgate::gateway::daemon {
namespace {

constexpr const char* kLineForm = "[%n] %l: %v";
/// The cluster waits for a node whose thread "cluster" logs.
constexpr std::chrono::milliseconds kPatience{100};

/// Writes by itself, since exit() waits for whoever writes by the C library's stderr, also if that hangs.
class StderrSink final : public spdlog::sinks::base_sink<spdlog::details::null_mutex> {
    void sink_it_(const spdlog::details::log_msg& message) override {
        spdlog::memory_buf_t line;
        formatter_->format(message, line);
        for (std::string_view rest(line.data(), line.size()); !rest.empty();) {
            const ssize_t written = ::write(STDERR_FILENO, rest.data(), rest.size());
            if (written < 0 && errno == EINTR) continue;
            if (written <= 0) return;
            rest.remove_prefix(static_cast<std::size_t>(written));
        }
    }
    void flush_() override {}
};

std::vector<spdlog::sink_ptr> make_sinks(const std::string& identity, bool foreground) {
    // With the journal behind stderr, a second copy of each line would only repeat the first.
    if (is_journal_stream(std::getenv("JOURNAL_STREAM"), STDERR_FILENO)) {
        return {std::make_shared<spdlog::sinks::systemd_sink_mt>(identity, true)};
    }
    std::vector<spdlog::sink_ptr> sinks{
        std::make_shared<spdlog::sinks::syslog_sink_mt>(identity, LOG_PID, LOG_DAEMON, true)};
    if (foreground) sinks.push_back(std::make_shared<StderrSink>());
    return sinks;
}

}  // namespace

bool is_journal_stream(const char* value, int fd) {
    struct stat status{};
    if (value == nullptr || ::fstat(fd, &status) != 0) return false;
    return std::to_string(status.st_dev) + ":" + std::to_string(status.st_ino) == value;
}

Logging::Logging(const std::string& identity, bool foreground, bool debug)
    : sink_(std::make_shared<PatientLog>(make_sinks(identity, foreground), kPatience)),
      debug_(debug) {
    sink_->set_pattern(kLineForm);
}

Logger Logging::part(const std::string& name) {
    auto lines = std::make_shared<spdlog::logger>(name, sink_);
    lines->flush_on(spdlog::level::debug);
    auto logger = std::make_shared<Log>(std::move(lines));
    logger->set_level(lowest());
    const MutexLock lock(mutex_);
    loggers_.push_back(logger);
    return logger;
}

void Logging::set_debug(bool on) {
    debug_ = on;
    const MutexLock lock(mutex_);
    for (const Logger& logger : loggers_) logger->set_level(lowest());
}

}  // namespace cfsgate::gateway::daemon
