// SPDX-License-Identifier: Apache-2.0
// The texts that stand in the memory of a process: its environment and its title. To read them the kernel
// locks that memory, and a thread of the process can hold the lock while it waits for a page of a file in this very
// mount. So a thread of their own reads them, and whoever asks waits for it only for a moment.
#pragma once

#include <sys/types.h>

#include <chrono>
#include <optional>
#include <string>

#include "store/base/task_thread.h"
#include "store/model/origin.h"

namespace cfsgate::gateway {

/// Threads: any.
class ProcessTexts {
public:
    struct Texts {
        std::string login;                  ///< who has called sudo
        std::string title;                  ///< its first argument
        std::optional<store::TaskId> task;  ///< that the process is, or was started by
    };

    ProcessTexts(std::string proc, std::chrono::milliseconds patience)
        : proc_(std::move(proc)), patience_(patience) {}

    /// Nothing if that takes too long. Then nobody else waits until the reader is back.
    std::optional<Texts> read(pid_t pid);

private:
    const std::string proc_;
    const std::chrono::milliseconds patience_;
    TaskThread reader_{"callers", std::chrono::seconds(1)};
};

}  // namespace cfsgate::gateway
