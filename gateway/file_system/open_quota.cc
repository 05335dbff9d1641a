// SPDX-License-Identifier: Apache-2.0
#include "gateway/file_system/open_quota.h"

namespace cfsgate::gateway {
namespace {

constexpr std::size_t kUserFilesMax = 8192;
constexpr std::size_t kAllUsersFilesMax = 32768;
constexpr std::size_t kUserTextBytesMax = 32UL << 20;
constexpr std::size_t kAllUsersTextBytesMax = 128UL << 20;

}  // namespace

OpenQuota::Account OpenQuota::account_of(const Caller& caller) {
    // A local client has an address too if it uses TCP, but no restriction.
    return {caller.uid, caller.restriction != nullptr ? std::string(caller.host) : std::string()};
}

Status OpenQuota::charge(const Account& account, const std::string* text) {
    const MutexLock lock(mutex_);
    Usage& usage = usage_[account];
    const std::size_t bytes = text == nullptr || usage.texts.contains(text) ? 0 : text->size();
    if (usage.files == kUserFilesMax || files_ == kAllUsersFilesMax ||
        usage.bytes + bytes > kUserTextBytesMax || bytes_ + bytes > kAllUsersTextBytesMax) {
        if (usage.files == 0) usage_.erase(account);
        return fail(Errno::TryAgain, "too many open files");
    }
    if (text != nullptr) ++usage.texts[text];
    ++usage.files;
    ++files_;
    usage.bytes += bytes;
    bytes_ += bytes;
    return {};
}

void OpenQuota::release(const Account& account, const std::string* text) {
    const MutexLock lock(mutex_);
    const auto found = usage_.find(account);
    Usage& usage = found->second;
    if (text != nullptr && --usage.texts[text] == 0) {
        usage.texts.erase(text);
        usage.bytes -= text->size();
        bytes_ -= text->size();
    }
    --files_;
    if (--usage.files == 0) usage_.erase(found);
}

}  // namespace cfsgate::gateway
