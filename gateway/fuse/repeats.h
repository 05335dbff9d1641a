// SPDX-License-Identifier: Apache-2.0
// Requests that the kernel sends again, since the daemon was replaced before it had answered them. A change must not be
// made twice, and its caller must not hear that a directory "exists" that he has made himself.
//
// A change that this node had applied is known exactly (connection.h). In a cluster it succeeds only once this node is in
// sync and has kept it (Continuation::confirm()). A change may also have been on its way when
// the daemon ended: the others have applied it, and it came back here with the state sync. Then the tree must tell. An
// entry whose last change was sent by this node, and made between that end and the new beginning, is the work of such a
// request. If two requests could have done it, the first one that asks gets it, as if they had come in that order. What
// the tree cannot tell ends with EIO: the change may have happened.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <unordered_set>
#include <utility>
#include <vector>

#include "gateway/file_system/continuation.h"
#include "gateway/fuse/mount_memory.h"
#include "gateway/fuse/name_table.h"
#include "store/base/log.h"
#include "store/base/mutex.h"

namespace cfsgate::gateway::fuse {

/// Each function is for the request that the calling thread has taken. It answers it and returns true; or it returns
/// false, and the request has yet to be performed. Threads: any.
class Repeats {
public:
    Repeats(FileSystem& files, const MountMemory& memory, Logger log)
        : files_(files), from_before_(files), memory_(memory), log_(std::move(log)) {}
    /// The tree is up to date, and requests come from now on. `files_of` lists the files that a write or a
    /// truncation on a node can have reached.
    void begin(const std::function<std::vector<FileId>(KernelNode)>& files_of);

    /// An entry that was not there before. `open`: the file is to be opened.
    bool answer_new(const Order& order, FileId parent, const std::string& name,
                    const std::optional<OpenMode>& open = {}) CFSGATE_EXCLUDES(mutex_);
    bool answer_removal(const Order& order, FileId parent, const std::string& name)
        CFSGATE_EXCLUDES(mutex_);
    bool answer_rename(const Order& order, FileId parent, const std::string& name,
                       FileId new_parent, const std::string& new_name) CFSGATE_EXCLUDES(mutex_);
    /// For a creation that may be done twice.
    bool answer_applied(const Order& order, FileId parent, const std::string& name,
                        const std::optional<OpenMode>& open) const;
    bool answer_write(const OpenFile& file, std::string_view data, std::uint64_t offset,
                      bool append, const FileSystem::Done<std::uint32_t>& done)
        CFSGATE_EXCLUDES(mutex_);
    bool answer_truncation(FileId id, std::uint64_t size, const FileSystem::Done<void>& done)
        CFSGATE_EXCLUDES(mutex_);

private:
    /// Whether the tree must tell what became of the request's change.
    bool is_in_doubt() const;
    /// Whether it was changed while nobody served this mount, after the request had come.
    bool changed_meanwhile(Version version) const;
    bool changed_in_gap(Version version, std::uint64_t since) const;
    bool claim(const std::string& work) CFSGATE_EXCLUDES(mutex_);
    /// Takes an entry's last change for that of this request, if it may be that.
    bool claim_last_change(FileId id) CFSGATE_EXCLUDES(mutex_);
    /// If this node had applied the request's change, answers when it is confirmed.
    bool answer_confirmed(const Order& order, const std::function<bool()>& is_configuration,
                          const std::optional<OpenMode>& open = {}) const;
    void answer_with(const Order& order, FileId id, const std::optional<OpenMode>& open) const;
    /// The caller gets EIO: nobody can tell whether his change was made.
    template <class T>
    bool give_up(const FileSystem::Done<T>& done, const std::string& name) const;

    FileSystem& files_;
    const Continuation from_before_;
    const MountMemory& memory_;
    Logger log_;
    /// A file that was changed meanwhile, as it was when requests began to come again: later it may be changed by them.
    struct Changed {
        std::optional<Version> by_this_node;
        std::string content;
    };
    std::unordered_map<FileId, Changed> changed_;  ///< constant from begin() on
    bool began_in_sync_ = false;                   ///< otherwise the tree tells nothing
    Mutex mutex_;
    std::unordered_set<std::string> claimed_ CFSGATE_GUARDED_BY(mutex_);
};

}  // namespace cfsgate::gateway::fuse
