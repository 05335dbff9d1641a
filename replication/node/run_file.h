// SPDX-License-Identifier: Apache-2.0
// A file in the run directory, through which a daemon passes a little state to its next process.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "store/base/log.h"

namespace cfsgate::replication {

/// The file is not flushed, because its state ends with a reboot. Threads: one at a time.
class RunFile {
public:
    /// Without a directory it does nothing. `what` completes the warning "cannot record ...".
    RunFile(const std::string& run_directory, std::string_view name, std::string what, Logger log);

    /// Empty if the file is missing or unreadable.
    std::string read() const;
    /// Replaces the content, or removes the file if there is none. Warns once per series of failures.
    void keep(const std::optional<std::string>& content);

private:
    const std::string path_;
    const std::string what_;
    const Logger log_;
    bool may_exist_ = true;
    bool has_failed_ = false;
};

}  // namespace cfsgate::replication
