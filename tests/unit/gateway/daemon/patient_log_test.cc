// SPDX-License-Identifier: Apache-2.0
#include "gateway/daemon/patient_log.h"

#include <spdlog/logger.h>

#include <gtest/gtest.h>

#include "store/base/mutex.h"

namespace cfsgate::gateway::daemon {
namespace {

constexpr std::chrono::milliseconds kNoHurry{60000};

/// A system log that takes lines only while it is open.
class Log final : public spdlog::sinks::sink {
public:
    void log(const spdlog::details::log_msg& line) override {
        const MutexLock lock(mutex_);
        has_begun_ = true;
        changed_.notify_all();
        while (!open_) changed_.wait(mutex_);
        lines_.emplace_back(line.payload.data(), line.payload.size());
        changed_.notify_all();
    }
    void flush() override {}
    void set_pattern(const std::string&) override {}
    void set_formatter(std::unique_ptr<spdlog::formatter>) override {}

    void open(bool open) {
        const MutexLock lock(mutex_);
        open_ = open;
        changed_.notify_all();
    }
    std::vector<std::string> lines() {
        const MutexLock lock(mutex_);
        return lines_;
    }
    void await_begin() {
        const MutexLock lock(mutex_);
        while (!has_begun_) changed_.wait(mutex_);
    }
    void wait_for(const std::string& text) {
        const MutexLock lock(mutex_);
        while (lines_.empty() || lines_.back().find(text) == std::string::npos)
            changed_.wait(mutex_);
    }

private:
    Mutex mutex_;
    CondVar changed_;
    bool open_ CFSGATE_GUARDED_BY(mutex_) = true;
    bool has_begun_ CFSGATE_GUARDED_BY(mutex_) = false;  ///< to take a line
    std::vector<std::string> lines_ CFSGATE_GUARDED_BY(mutex_);
};

class PatientLogTest : public ::testing::Test {
protected:
    spdlog::logger logger(std::chrono::milliseconds patience) const {
        return {"part", std::make_shared<PatientLog>(std::vector<spdlog::sink_ptr>{log}, patience)};
    }
    const std::shared_ptr<Log> log = std::make_shared<Log>();
};

TEST_F(PatientLogTest, ALineIsWrittenBeforeTheCallReturns) {
    auto to = logger(kNoHurry);
    to.info("one");
    EXPECT_EQ(log->lines(), std::vector<std::string>{"one"});
}

TEST_F(PatientLogTest, ALogThatHangsHoldsNobodyUp) {
    auto to = logger(std::chrono::milliseconds(1));
    log->open(false);
    const std::size_t lost = 10;
    to.info("0");
    log->await_begin();
    // Only the first caller has waited.
    for (std::size_t i = 1; i < PatientLog::kLinesMax + lost + 1; ++i) to.info(std::to_string(i));
    EXPECT_TRUE(log->lines().empty());
    log->open(true);
    log->wait_for(std::to_string(lost) + " log lines dropped");
    EXPECT_EQ(log->lines().size(), PatientLog::kLinesMax + 2);
    EXPECT_EQ(log->lines().front(), "0");
    to.info("again");
    log->wait_for("again");
}

TEST_F(PatientLogTest, TheEndWaitsForWhatIsWrittenAndNotForALogThatHangs) {
    {
        auto to = logger(std::chrono::milliseconds(1));
        log->open(false);
        to.info("one");
    }
    EXPECT_TRUE(log->lines().empty());
    log->open(true);
    log->wait_for("one");
}

}  // namespace
}  // namespace cfsgate::gateway::daemon
