// SPDX-License-Identifier: Apache-2.0
#include "gateway/file_system/continuation.h"

#include <utility>

#include "gateway/file_system/deadlines.h"
#include "gateway/file_system/entries.h"
#include "gateway/file_system/open_files.h"
#include "gateway/file_system/origins.h"
#include "store/model/path.h"
#include "store/model/path_rules.h"

namespace cfsgate::gateway {

std::shared_ptr<OpenFile> Continuation::reopen(const Caller& caller, FileId id,
                                               OpenMode mode) const {
    auto file = files_.begin_open(caller, id, mode);
    // A descriptor cannot be taken away, so one beyond the quota is restored without being counted.
    static_cast<void>(file->charge(files_.quota_));
    if (file->is_virtual()) return file;
    if (mode.write) file->origin_ = files_.origins_->of(caller);
    file->remember(files_.store_.journal_status().appended);
    const auto attributes = files_.attributes(id);
    // Its content is lost, or the store was rolled back. The number may come back with another file.
    file->was_reused_ = !attributes || to_inode(id).value() > version().value();
    if (!attributes) return file;
    file->opened_version_ = attributes->version;
    file->opened_size_ = attributes->size;
    return file;
}

void Continuation::restore_displacement(OpenFile& file, bool is_reused) const {
    file.was_displaced_ = true;
    // Release 0.4.0 does not tell a reuse from a removal.
    if (is_reused || files_.attributes(Caller(), file.id())) file.was_reused_ = true;
}

void Continuation::keep_removed_files(RemovedFileKeeper* keeper) const {
    files_.open_files_->use(keeper);
}

void Continuation::expect_open(FileId id) const {
    if (!to_virtual(id)) files_.open_files_->expect_open(to_inode(id));
}

void Continuation::restore_removed_file(RemovedFile file) const {
    // The process can have ended before the removal was committed.
    if (files_.attributes(Caller(), file.attributes.id)) return;
    const InodeNumber inode = to_inode(file.attributes.id);
    files_.open_files_->pin(inode, std::move(file));
}

Version Continuation::version() const {
    const auto view = files_.store_.read();
    return view ? (*view)->head().version : Version();
}

bool Continuation::is_shared() const {
    return files_.options_.cluster && files_.options_.cluster().has_value();
}

std::optional<Version> Continuation::last_change_of_this_node(FileId id) const {
    const auto cluster = files_.options_.cluster ? files_.options_.cluster() : std::nullopt;
    const auto view = files_.store_.read();
    if (!cluster || !view || to_virtual(id)) return {};
    const auto inode = (*view)->inode(to_inode(id));
    if (!inode || inode->writer != cluster->self) return {};
    return inode->version;
}

bool Continuation::is_in_sync() const { return files_.sequencer_.shows_quorum(); }

bool Continuation::is_configuration(FileId id, std::string_view name) const {
    const auto view = files_.store_.read();
    const auto path = view ? (*view)->path_of(to_inode(id)) : fail(Errno::NotFound);
    if (!path) return true;
    return classify_path(name.empty() ? *path : join_path(*path, name)) != PathClass::Runtime;
}

void Continuation::confirm(const EarlierChange& change, FileSystem::Done<void> done) const {
    done = [log = files_.log_, version = change.version,
            done = std::move(done)](const Status& confirmed) {
        if (confirmed) return done({});
        log->warn("cannot confirm an interrupted change: version {}: {}; returned EIO",
                  version.value(), confirmed.error().detail);
        done(fail(Errno::InputOutput, confirmed.error().detail));
    };
    if (change.is_discarded) return done(fail(Errno::TimedOut, "a state sync has discarded it"));
    files_.sequencer_.confirm(change.version, change.is_configuration,
                              files_.deadlines_->guard(std::move(done)));
}

void Continuation::observe_discards(const replication::DiscardObserver& observer) const {
    files_.sequencer_.observe_discards(observer);
}

}  // namespace cfsgate::gateway
