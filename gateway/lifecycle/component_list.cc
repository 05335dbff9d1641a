// SPDX-License-Identifier: Apache-2.0
#include "gateway/lifecycle/component_list.h"

namespace cfsgate::gateway::daemon {
namespace {

class StopAction final : public Component {
public:
    StopAction(const char* name, std::function<void()> action)
        : name_(name), action_(std::move(action)) {}

    const char* name() const override { return name_; }
    void stop() override { action_(); }

private:
    const char* name_;
    std::function<void()> action_;
};

}  // namespace

void ComponentList::on_stop(const char* name, std::function<void()> action) {
    add<StopAction>(name, std::move(action));
}

void ComponentList::stop(std::atomic<const char*>& phase) {
    std::size_t count = 0;
    while (entry(count) != nullptr) ++count;
    while (count > 0) {
        const Entry& last = *entry(--count);
        phase = last.stop_phase.c_str();
        last.component->stop();
    }
}

Status ComponentList::report(responses::Status& status) const {
    for (std::size_t index = 0; const Entry* const next = entry(index); ++index) {
        CFSGATE_TRY(next->component->report(status));
    }
    return {};
}

void ComponentList::append(std::unique_ptr<Component> component) {
    std::string stop_phase = std::string("stopping ") + component->name();
    const MutexLock lock(mutex_);
    entries_.push_back({std::move(component), std::move(stop_phase)});
}

const ComponentList::Entry* ComponentList::entry(std::size_t index) const {
    const MutexLock lock(mutex_);
    return index < entries_.size() ? &entries_[index] : nullptr;
}

}  // namespace cfsgate::gateway::daemon
