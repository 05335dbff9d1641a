// SPDX-License-Identifier: Apache-2.0
// Which client has created a file, and when. With the verifier of an EXCLUSIVE create (RFC 1813,
// 3.3.8), the same client that asks again, perhaps under another XID, is known to have made the file.
#pragma once

#include <deque>
#include <string>
#include <unordered_map>
#include <utility>

#include "gateway/nfs/reply_cache.h"
#include "store/base/mutex.h"

namespace cfsgate::gateway::nfs {

/// The last few thousand. A restart restores them from the journal's notes. Threads: any.
class RecentCreates {
public:
    struct Create {
        std::string address;  ///< of the client
        std::int64_t time = 0;
        CreateVerifier verifier;
    };

    void add(const ReplyNote& note, std::uint32_t time) CFSGATE_EXCLUDES(mutex_) {
        MutexLock lock(mutex_);
        Create create{address_in(note.key), time, note.verifier};
        if (!creates_.insert_or_assign(note.file, std::move(create)).second) return;
        order_.push_back(note.file);
        if (order_.size() <= kCreatesMax) return;
        creates_.erase(order_.front());
        order_.pop_front();
    }
    /// All fields are empty if the file is not among them.
    Create find(FileId file) const CFSGATE_EXCLUDES(mutex_) {
        MutexLock lock(mutex_);
        const auto found = creates_.find(file);
        return found == creates_.end() ? Create() : found->second;
    }
    /// Whether the file was created exclusively and its attributes have not been set since: the
    /// SETATTR that follows belongs to the create, whose mode means nothing here.
    bool take_fresh(FileId file) CFSGATE_EXCLUDES(mutex_) {
        MutexLock lock(mutex_);
        const auto found = creates_.find(file);
        return found != creates_.end() && !std::exchange(found->second.verifier, {}).empty();
    }

private:
    static constexpr std::size_t kCreatesMax = 4096;
    mutable Mutex mutex_;
    std::unordered_map<FileId, Create> creates_ CFSGATE_GUARDED_BY(mutex_);
    std::deque<FileId> order_ CFSGATE_GUARDED_BY(mutex_);
};

}  // namespace cfsgate::gateway::nfs
