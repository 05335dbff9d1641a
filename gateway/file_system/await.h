// SPDX-License-Identifier: Apache-2.0
// Waits for the one answer of a change, within bounds.
#pragma once

#include <chrono>
#include <condition_variable>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <stop_token>

#include "store/base/about_to_wait.h"
#include "store/base/result.h"

namespace cfsgate::gateway::daemon {

/// Calls `submit` with a completion and waits for that to be called. Errors: those of the answer;
/// TimedOut after `deadline`; Interrupted when `stop` is requested; InputOutput if an exception
/// has destroyed the completion. The outcome is then unknown, and a late answer is dropped.
/// Not for the thread that completions run on.
template <class T>
Result<T> await(const std::function<void(std::function<void(Result<T>)>)>& submit,
                std::chrono::milliseconds deadline, const std::stop_token& stop) {
    struct Slot {
        std::mutex mutex;
        std::condition_variable_any changed;
        std::optional<Result<T>> answer;
        bool is_abandoned = false;
    };
    const auto slot = std::make_shared<Slot>();  // shared with a completion that may come late
    {
        const NoFlushes until_submitted;  // else the deadline would begin behind one
        // The deleter runs when the last copy of the completion ends.
        std::shared_ptr<Slot> pending(slot.get(), [slot](Slot*) {
            {
                const std::lock_guard lock(slot->mutex);
                slot->is_abandoned = true;
            }
            slot->changed.notify_all();
        });
        submit([pending = std::move(pending)](Result<T> answer) {
            {
                const std::lock_guard lock(pending->mutex);
                pending->answer.emplace(std::move(answer));
            }
            pending->changed.notify_all();
        });
    }
    std::unique_lock lock(slot->mutex);
    slot->changed.wait_for(lock, stop, deadline,
                           [&] { return slot->answer || slot->is_abandoned; });
    if (slot->answer) return std::move(*slot->answer);
    if (stop.stop_requested()) {
        return fail(Errno::Interrupted, "the daemon is stopping; the outcome is unknown");
    }
    if (slot->is_abandoned) {
        return fail(Errno::InputOutput, "internal error; the outcome is unknown");
    }
    return fail(Errno::TimedOut, "request timed out; the outcome is unknown");
}

}  // namespace cfsgate::gateway::daemon
