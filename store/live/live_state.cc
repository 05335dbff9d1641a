// SPDX-License-Identifier: Apache-2.0
#include "store/live/live_state.h"

#include <algorithm>
#include <utility>

#include "store/files/file_io.h"
#include "store/files/layout.h"

namespace cfsgate::store {
namespace {

constexpr std::size_t kFormerIdsKept = 16;

}  // namespace

LiveState::LiveState(std::string directory, std::function<std::string()> boot_id)
    : directory_(std::move(directory)), boot_id_(std::move(boot_id)) {}

Status LiveState::read() {
    const std::string path = directory_ + "/" + kStateFileName;
    auto state = read_state_file(directory_);
    if (!state && state.error().code == Errno::NotFound) {
        return fail(Errno::Corrupt, path + ": is missing, but other store files exist");
    }
    state_ = CFSGATE_TRY(std::move(state));
    if (state_.word == StateFile::Word::Filling) {
        return fail(Errno::Corrupt, path +
                                        ": was overwritten by an interrupted import, but the files "
                                        "of the previous store still exist");
    }
    return {};
}

bool LiveState::is_of_this_boot() const {
    // A boot that cannot be named is never the same one.
    const std::string boot_id = boot_id_();
    return !boot_id.empty() && state_.boot_id == boot_id;
}

void LiveState::set(StateFile state) {
    const MutexLock lock(mutex_);
    state_ = std::move(state);
}

Status LiveState::save(StateFile state) {
    std::vector<std::string> names = CFSGATE_TRY(history_files(directory_));
    // A listing can miss a file that a purge replaces at the same time.
    for (const std::string& name : manifest_) {
        if (file_identity(directory_ + "/" + name)) names.push_back(name);
    }
    names.insert(names.end(), announced_.begin(), announced_.end());
    std::sort(names.begin(), names.end());
    names.erase(std::unique(names.begin(), names.end()), names.end());
    manifest_ = names;
    state.manifest = std::move(names);
    CFSGATE_TRY(own_files_.check());
    own_files_.forget(OwnFiles::Role::State);
    const Status written = write_state_file(directory_, state);
    // After a failure, the file is the previous one or the new one.
    const std::string path = directory_ + "/" + kStateFileName;
    const Status watched = own_files_.watch(OwnFiles::Role::State, path, file_bytes(path));
    return written ? watched : written;
}

Status LiveState::announce_files(std::vector<std::string> names) {
    const MutexLock writing(writing_);
    announced_ = std::move(names);
    return save(state_);
}

std::uint64_t LiveState::store_id() const {
    const MutexLock lock(mutex_);
    return state_.ids.store;
}

PastSource LiveState::source() const {
    const MutexLock lock(mutex_);
    return {directory_, state_.ids, state_.from_empty};
}

Status LiveState::note_segment(const JournalMark& mark) {
    const MutexLock writing(writing_);
    StateFile state = state_;
    state.journal = mark;
    CFSGATE_TRY(save(state));
    set(std::move(state));
    return {};
}

Status LiveState::begin_use(const JournalMark& mark) {
    const MutexLock writing(writing_);
    StateFile state = state_;
    state.journal = {mark.segment, std::max(mark.last, state.journal.last)};
    state.word = StateFile::Word::InUse;
    state.boot_id = boot_id_();
    state.has_copy = false;
    set(state);
    return save(state);
}

Status LiveState::resume_use(const JournalMark& mark) {
    std::vector<std::string> names = CFSGATE_TRY(history_files(directory_));
    const bool is_listed = state_.manifest && std::ranges::includes(*state_.manifest, names);
    if (!is_listed || mark.segment != state_.journal.segment) return begin_use(mark);
    const MutexLock writing(writing_);
    manifest_ = std::move(names);
    const std::string path = directory_ + "/" + kStateFileName;
    return own_files_.watch(OwnFiles::Role::State, path, file_bytes(path));
}

Status LiveState::end_use(const FileSum& tree, const JournalMark& mark) {
    const MutexLock writing(writing_);
    StateFile state = state_;
    state.tree = tree;
    state.word = StateFile::Word::Clean;
    state.journal = mark;
    return save(state);
}

Status LiveState::distrust_tree() {
    const MutexLock writing(writing_);
    StateFile state = state_;
    state.boot_id.clear();
    set(state);
    return save(state);
}

void LiveState::trust_tree() {
    const MutexLock writing(writing_);
    StateFile state = state_;
    state.boot_id = boot_id_();
    set(std::move(state));
}

Status LiveState::write() {
    const MutexLock writing(writing_);
    return save(state_);
}

std::uint64_t LiveState::file_system_id() const {
    const MutexLock lock(mutex_);
    return state_.ids.file_system;
}

Status LiveState::set_file_system_id(std::uint64_t id) {
    if (id == 0) return fail(Errno::Invalid, "0 is not a valid file system ID");
    const MutexLock writing(writing_);
    if (id == state_.ids.file_system) return {};
    StateFile state = state_;
    std::erase(state.former, id);
    state.former.insert(state.former.begin(), state.ids.file_system);
    if (state.former.size() > kFormerIdsKept) state.former.resize(kFormerIdsKept);
    state.ids.file_system = id;
    CFSGATE_TRY(save(state));
    set(std::move(state));
    return {};
}

bool LiveState::is_own_file_system_id(std::uint64_t id) const {
    const MutexLock lock(mutex_);
    return id == state_.ids.file_system ||
           std::find(state_.former.begin(), state_.former.end(), id) != state_.former.end();
}

}  // namespace cfsgate::store
