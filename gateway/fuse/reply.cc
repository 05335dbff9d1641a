// SPDX-License-Identifier: Apache-2.0
#include "gateway/fuse/reply.h"

#include "gateway/fuse/pending_signals.h"

namespace cfsgate::gateway::fuse {
namespace {

constexpr std::chrono::milliseconds kGrace{500};
constexpr std::chrono::milliseconds kSignalCheckInterval{100};

}  // namespace

/// Requests whose reply is gone. libfuse may use their memory for a later one, which then takes the
/// place here; so this only bounds the table.
void Interrupts::sweep() {
    if (watched_.size() < sweep_at_) return;
    std::erase_if(watched_, [](const auto& entry) { return entry.second.expired(); });
    sweep_at_ = 2 * watched_.size() + 256;
}

ReplyPtr Interrupts::watch(fuse_req_t request, std::function<void()> given_up) {
    auto reply = std::make_shared<Reply>(request, std::move(given_up));
    {
        MutexLock lock(mutex_);
        sweep();
        watched_[request] = reply;
    }
    // Calls on_interrupt at once where the interrupt came first.
    fuse_req_interrupt_func(request, &Interrupts::on_interrupt, this);
    return reply;
}

void Interrupts::on_interrupt(fuse_req_t request, void* self) noexcept {
    contain("handling a FUSE interrupt",
            [&] { static_cast<Interrupts*>(self)->interrupted(request); });
}

void Interrupts::interrupted(fuse_req_t request) {
    MutexLock lock(mutex_);
    const auto found = watched_.find(request);
    if (found == watched_.end()) return;
    const pid_t caller = fuse_req_ctx(request)->pid;
    checks_.post([this, caller, watched = found->second] { check(caller, watched); }, kGrace);
}

void Interrupts::check(pid_t caller, const std::weak_ptr<Reply>& watched) {
    const ReplyPtr reply = watched.lock();
    if (!reply || reply->answered()) return;
    if (has_stop_signal(caller)) {
        if (reply->give_up()) count_.fetch_add(1, std::memory_order_relaxed);
        return;
    }
    checks_.post([this, caller, watched] { check(caller, watched); }, kSignalCheckInterval);
}

}  // namespace cfsgate::gateway::fuse
