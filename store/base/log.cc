// SPDX-License-Identifier: Apache-2.0
#include "store/base/log.h"

#include <spdlog/logger.h>
#include <spdlog/sinks/null_sink.h>

#include <string>
#include <utility>

#include "store/base/quoting.h"

namespace cfsgate {
namespace {

spdlog::level::level_enum to_spdlog(LogLevel level) {
    switch (level) {
        case LogLevel::Debug: return spdlog::level::debug;
        case LogLevel::Info: return spdlog::level::info;
        case LogLevel::Warning: return spdlog::level::warn;
        case LogLevel::Error: return spdlog::level::err;
        case LogLevel::Critical: return spdlog::level::critical;
    }
    return spdlog::level::err;
}

}  // namespace

/// The level is decided here, before the text is put together.
Log::Log(std::shared_ptr<spdlog::logger> to) : to_(std::move(to)) {
    to_->set_level(spdlog::level::trace);
}
Log::~Log() = default;

void Log::write(LogLevel level, fmt::string_view text, fmt::format_args args) {
    if (writes(level)) to_->log(to_spdlog(level), printable(fmt::vformat(text, args)));
}

Logger null_logger() {
    return std::make_shared<Log>(
        std::make_shared<spdlog::logger>("null", std::make_shared<spdlog::sinks::null_sink_mt>()));
}

}  // namespace cfsgate
