// SPDX-License-Identifier: Apache-2.0
// The processes of a sequence: its daemon, and commands that need none. Each is a child, so that it can
// be killed, and can crash, without ending the sequence.
#pragma once

#include <sys/types.h>

#include <functional>
#include <optional>
#include <string>

#include "store/base/json.h"
#include "store/base/unique_fd.h"
#include "tests/random/service.h"

namespace cfsgate::sequences {

/// How a child has ended.
struct Ending {
    int code = 0;    ///< exit code; -1: by a signal
    int signal = 0;  ///< that has ended it

    bool killed() const;
    std::string text() const;
};

class DaemonProcess {
public:
    DaemonProcess(const Places& places, const Clock& clock) : places_(places), clock_(clock) {}
    ~DaemonProcess();
    DaemonProcess(const DaemonProcess&) = delete;
    DaemonProcess& operator=(const DaemonProcess&) = delete;

    struct Started {
        bool ready = false;
        std::string refusal;           ///< what it said, if it did
        std::optional<Ending> ending;  ///< where it has ended
    };
    Started start(const ServiceOptions& options);
    bool running() const { return pid_ > 0; }
    /// Nothing where the daemon has ended instead; reap() then says how. Throws Broken when no answer
    /// comes.
    std::optional<nlohmann::json> ask(const nlohmann::json& request);
    Ending stop();
    Ending kill();
    Ending reap();

private:
    const Places& places_;
    const Clock& clock_;
    pid_t pid_ = 0;
    UniqueFd orders_;
    UniqueFd socket_;
};

/// Runs `command` in a child; what it prints goes to places.log.
Ending run_alone(const Places& places, const std::function<int()>& command);

}  // namespace cfsgate::sequences
