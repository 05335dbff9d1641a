// SPDX-License-Identifier: Apache-2.0
// The daemon's components, in the order of their start.
#pragma once

#include <atomic>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "gateway/lifecycle/component.h"
#include "store/base/mutex.h"

namespace cfsgate::gateway::daemon {

/// Threads: one thread adds and stops; any thread may call report(). A component that calls report()
/// must be added after all components that report anything, so that it is stopped before them.
class ComponentList {
public:
    /// The reference is valid as long as the list.
    template <class T, class... Arguments>
    T& add(Arguments&&... arguments) {
        auto component = std::make_unique<T>(std::forward<Arguments>(arguments)...);
        T& added = *component;
        append(std::move(component));
        return added;
    }
    /// Adds a component that reports nothing, and whose stop() is `action`.
    void on_stop(const char* name, std::function<void()> action);

    /// Stops the components in reverse order. Sets `phase` to texts that live as long as the list.
    void stop(std::atomic<const char*>& phase) CFSGATE_EXCLUDES(mutex_);
    /// Errors: the first that a component returns.
    Status report(responses::Status& status) const CFSGATE_EXCLUDES(mutex_);

private:
    struct Entry {
        std::unique_ptr<Component> component;
        std::string stop_phase;
    };

    void append(std::unique_ptr<Component> component) CFSGATE_EXCLUDES(mutex_);
    /// Null past the end. Entries never move, so they can be used without the mutex.
    const Entry* entry(std::size_t index) const CFSGATE_EXCLUDES(mutex_);

    mutable Mutex mutex_;
    std::deque<Entry> entries_ CFSGATE_GUARDED_BY(mutex_);
};

}  // namespace cfsgate::gateway::daemon
