// SPDX-License-Identifier: Apache-2.0
// The way back to the program that served before this one. systemd holds that open, as it does the mount; so it can be
// executed though an upgrade has deleted its file.
//
// A program that fails does that itself. One that crashes or hangs cannot. So each start of another program than the one
// held counts itself in the position of that open file, which all processes share, and every second start belongs to
// the program before. Whoever serves leaves his own program, and the count begins anew.
#pragma once

#include <string>
#include <vector>

#include "gateway/daemon/handover/descriptor_store.h"
#include "store/base/log.h"
#include "store/base/unique_fd.h"

namespace cfsgate::gateway::daemon {

class PreviousProgram {
public:
    /// Takes it from the store, and counts this start. `arguments`: of this process. If it is there, the signals of
    /// StopSignals are blocked from now on.
    PreviousProgram(DescriptorStore& store, const std::vector<std::string>& arguments);

    /// Whether another program than this one has served last, and accepts the options.
    bool is_there() const { return file_.valid(); }
    /// Whether this one was started before, and has not come to serve.
    bool has_turn() const { return has_turn_; }
    /// This start was ended from outside, so it does not count.
    void take_start_back() const;
    /// Replaces this process by it, if it is there. Returns only if that is impossible.
    void execute(const KeptFiles& files, std::vector<std::string> arguments,
                 const Logger& log) const;

private:
    UniqueFd file_;
    bool has_turn_ = false;
};

/// The program of this process.
UniqueFd open_own_program();

/// Replaces this process by a program, which gets these files as from systemd. Returns only if that is impossible.
void execute(const UniqueFd& program, const KeptFiles& files, std::vector<std::string> arguments);

}  // namespace cfsgate::gateway::daemon
