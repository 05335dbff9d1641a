// SPDX-License-Identifier: Apache-2.0
#include "gateway/fuse/open_retries.h"

#include <iterator>

namespace cfsgate::gateway::fuse {
namespace {

/// Far longer than the kernel takes between the two tries.
constexpr std::chrono::seconds kRetryTakesMax{5};
/// A slot's number is this plus the thread ID. No node has such a number.
constexpr std::uint64_t kRetrySlotBase = kVirtualIdBase + (1ULL << 32);
constexpr KernelNode kFoundNothing{UINT64_MAX};

}  // namespace

OpenRetries::OpenRetries(NameTable& table) : table_(table) {
    const MutexLock lock(mutex_);
    for (NameSlot* const slot : table_.in_use()) {
        if ((slot->flags & NameSlot::kRetry) == 0) continue;
        const auto thread = static_cast<pid_t>(slot->number - kRetrySlotBase);
        records_[thread] = {Clock::now() + kRetryTakesMax, KernelNode(slot->name_hash), slot};
    }
    count_ = records_.size();
}

void OpenRetries::Record::set_found(KernelNode node) {
    found = node;
    if (slot != nullptr) slot->name_hash = node.value();
}

OpenRetries::Records::iterator OpenRetries::erase(Records::iterator record) {
    table_.give_back(record->second.slot);
    --count_;
    return records_.erase(record);
}

void OpenRetries::begin(pid_t thread) {
    const auto now = Clock::now();
    const MutexLock lock(mutex_);
    for (auto at = records_.begin(); at != records_.end();)
        at = at->first == thread || at->second.until < now ? erase(at) : std::next(at);
    Record& record = records_[thread] = {now + kRetryTakesMax, {}, table_.take()};
    ++count_;
    if (record.slot == nullptr) return;
    record.slot->parent = record.slot->name_hash = 0;
    record.slot->references = 1;
    record.slot->flags = NameSlot::kRetry;
    record.slot->number = kRetrySlotBase + static_cast<std::uint32_t>(thread);
}

std::optional<OpenRetry> OpenRetries::of(pid_t thread) const {
    if (count_ == 0) return {};
    const MutexLock lock(mutex_);
    const auto found = records_.find(thread);
    if (found == records_.end() || found->second.until < Clock::now()) return {};
    return OpenRetry{found->second.found};
}

std::optional<OpenRetry> OpenRetries::take(pid_t thread) {
    if (count_ == 0) return {};
    const auto retry = of(thread);
    const MutexLock lock(mutex_);
    const auto found = records_.find(thread);
    if (found != records_.end()) erase(found);
    return retry;
}

void OpenRetries::looked_up(pid_t thread, KernelNode node) {
    if (count_ == 0) return;
    const MutexLock lock(mutex_);
    const auto found = records_.find(thread);
    if (found != records_.end()) found->second.set_found(node);
}

void OpenRetries::found_nothing(pid_t thread) {
    if (count_ == 0) return;
    const MutexLock lock(mutex_);
    const auto found = records_.find(thread);
    if (found == records_.end()) return;
    if (found->second.found == KernelNode()) return found->second.set_found(kFoundNothing);
    erase(found);
}

}  // namespace cfsgate::gateway::fuse
