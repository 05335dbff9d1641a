// SPDX-License-Identifier: Apache-2.0
// The machine on which a sequence runs: a simulated disk, a clock, a daemon and offline commands.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "store/base/json.h"
#include "tests/random/fault.h"
#include "tests/random/processes.h"
#include "tests/random/simulated_disk.h"
#include "tests/support/temp_directory.h"

namespace cfsgate::sequences {

/// Each method that takes a fault arms it for that action only. If it strikes, faulted() is true
/// afterwards; after a kill or power cut, no process is left. Any other crash throws Broken.
class Host {
public:
    Host();

    const Places& places() const { return places_; }
    SimulatedDisk& disk() { return disk_; }
    std::uint32_t now() const { return clock_->now; }
    void advance_clock(std::uint32_t seconds) { clock_->now += seconds; }

    bool running() const { return daemon_.running(); }
    DaemonProcess::Started start(const ServiceOptions& options, Fault fault);
    /// Nothing if the fault killed the daemon.
    std::optional<nlohmann::json> ask(const nlohmann::json& request, Fault fault = {});
    Ending stop(Fault fault);
    void kill();
    void cut_power(std::uint64_t seed);
    /// Runs a `cfsgate` command in a process of its own.
    Ending run(const std::string& name, std::vector<std::string> words, Fault fault = {});

    /// Whether the most recent action that had a fault, or could have had one, suffered it.
    bool faulted() const { return faulted_; }

    /// Adds a shell command to the transcript, or a comment to its last line.
    void say(const std::string& command) { transcript_.push_back(command); }
    void comment(const std::string& text) { transcript_.back() += "   # " + text; }
    const std::vector<std::string>& transcript() const { return transcript_; }
    /// The output of the daemon and the commands.
    std::string log() const { return read_whole_file(places_.log); }

private:
    struct Unmap {
        void operator()(Clock* clock) const;
    };

    void inject(Fault fault, const std::function<void()>& action);
    void check_ending(const Ending& ending, Fault fault) const;

    test::TempDirectory folder_;
    SimulatedDisk disk_;
    Places places_;
    std::unique_ptr<Clock, Unmap> clock_;
    DaemonProcess daemon_;
    bool faulted_ = false;
    std::vector<std::string> transcript_;
};

inline bool is_ok(const nlohmann::json& answer) { return answer.value("ok", false); }
inline std::string error_of(const nlohmann::json& answer) {
    return answer.value("code", "") + ": " + answer.value("error", "");
}

}  // namespace cfsgate::sequences
