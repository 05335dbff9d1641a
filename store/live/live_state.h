// SPDX-License-Identifier: Apache-2.0
// The content of the file `state` while a store is in use.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "store/base/mutex.h"
#include "store/base/result.h"
#include "store/files/own_files.h"
#include "store/files/state_file.h"
#include "store/recovery/survey.h"

namespace cfsgate::store {

/// Each change is on the disk when it returns, but where said. Questions never wait for the disk: the loops of
/// NFS and 9P ask for the ids. Threads: any, from begin_use() on.
class LiveState {
public:
    /// `boot_id`: names this boot of the machine.
    LiveState(std::string directory, std::function<std::string()> boot_id);

    /// Errors: Corrupt, where the file is missing, or is that of an import that has not ended.
    Status read();
    /// As it was read: for the start.
    const StateFile& found() const { return state_; }
    bool is_of_this_boot() const;

    OwnFiles& own_files() { return own_files_; }
    const OwnFiles& own_files() const { return own_files_; }

    std::uint64_t store_id() const CFSGATE_EXCLUDES(mutex_);
    PastSource source() const CFSGATE_EXCLUDES(mutex_);

    /// The store has a new journal segment; after an error it has not.
    Status note_segment(const JournalMark& mark) CFSGATE_EXCLUDES(writing_, mutex_);
    /// These files are about to be created. One that the manifest lacks would look like a leftover
    /// from an unpacked archive. Replaces the previous announcement.
    Status announce_files(std::vector<std::string> names) CFSGATE_EXCLUDES(writing_, mutex_);
    /// From now on the tree may change.
    Status begin_use(const JournalMark& mark) CFSGATE_EXCLUDES(writing_, mutex_);
    /// The same, if an earlier process of this boot has written records to the segment. It had made
    /// the file durable by then, so the file stays unless it lacks something.
    Status resume_use(const JournalMark& mark) CFSGATE_EXCLUDES(writing_, mutex_);
    /// The state of a store that nobody uses; `tree` is its tree.mdb.
    Status end_use(const FileSum& tree, const JournalMark& mark) CFSGATE_EXCLUDES(writing_, mutex_);
    /// The next start makes tree.mdb anew.
    Status distrust_tree() CFSGATE_EXCLUDES(writing_, mutex_);
    /// Takes that back; on the disk with the next change.
    void trust_tree() CFSGATE_EXCLUDES(writing_, mutex_);
    /// Writes the file again, which may have gone with the directory's other files.
    Status write() CFSGATE_EXCLUDES(writing_);

    // As Store.
    std::uint64_t file_system_id() const CFSGATE_EXCLUDES(mutex_);
    Status set_file_system_id(std::uint64_t id) CFSGATE_EXCLUDES(writing_, mutex_);
    bool is_own_file_system_id(std::uint64_t id) const CFSGATE_EXCLUDES(mutex_);

private:
    /// Writes the file with an up-to-date manifest.
    Status save(StateFile state) CFSGATE_REQUIRES(writing_);
    void set(StateFile state) CFSGATE_REQUIRES(writing_) CFSGATE_EXCLUDES(mutex_);

    const std::string directory_;
    const std::function<std::string()> boot_id_;
    OwnFiles own_files_;
    mutable Mutex writing_;  ///< held by a change until the file is written; before mutex_
    std::vector<std::string> announced_ CFSGATE_GUARDED_BY(writing_);
    std::vector<std::string> manifest_ CFSGATE_GUARDED_BY(writing_);  ///< as last written
    mutable Mutex mutex_;
    /// Once there are threads, a change needs both mutexes, and whoever reads it one of them.
    StateFile state_;
};

}  // namespace cfsgate::store
