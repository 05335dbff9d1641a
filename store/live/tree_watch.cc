// SPDX-License-Identifier: Apache-2.0
#include "store/live/tree_watch.h"

#include <fcntl.h>

#include <cerrno>
#include <limits>
#include <utility>

#include "store/files/file_io.h"

namespace cfsgate::store {
namespace {

/// Errors of the call itself, which say nothing of the file: some file systems and sandboxes lack it.
bool is_about_the_call(int code) {
    return code == EINVAL || code == ENOSYS || code == EOPNOTSUPP || code == EPERM ||
           code == ESPIPE;
}

/// 0, or the error of a page that could not be written since this descriptor was asked last.
int error_of_writing(int fd) {
    // The call waits for pages in this range that are being written; there is none so far behind the
    // end of the file.
    constexpr off64_t kBehindTheEnd = std::numeric_limits<off64_t>::max() / 2;
    if (::sync_file_range(fd, kBehindTheEnd, 1, SYNC_FILE_RANGE_WAIT_BEFORE) == 0) return 0;
    return is_about_the_call(errno) ? 0 : errno;
}

}  // namespace

Status TreeWatch::prove(const std::string& file) const {
    const UniqueFd kept = keeper_.take ? keeper_.take() : UniqueFd();
    if (!kept.valid()) {
        return fail(Errno::NotFound, file + ": was not held open across the restart");
    }
    if (CFSGATE_TRY(file_identity(kept.get(), file)) != CFSGATE_TRY(file_identity(file))) {
        return fail(Errno::StaleHandle,
                    file + ": was replaced after the previous process opened it");
    }
    return sync_data(kept.get(), file);
}

Status TreeWatch::begin(const std::string& file) {
    // Two, since the kernel tells an error once to each open() and not to each copy of a descriptor.
    UniqueFd own = CFSGATE_TRY(open_file(file, O_RDONLY));
    if (keeper_.keep) keeper_.keep(CFSGATE_TRY(open_file(file, O_RDONLY)).get());
    const MutexLock lock(mutex_);
    path_ = file;
    file_ = std::move(own);
    damage_.reset();
    condemned_ = false;
    return {};
}

Status TreeWatch::check() const {
    const MutexLock lock(mutex_);
    if (!damage_ && file_.valid()) {
        if (const int code = error_of_writing(file_.get())) {
            damage_ = fail_posix(code, path_ + ": writeback to disk failed").value();
        }
    }
    if (damage_) return tl::unexpected(*damage_);
    return {};
}

bool TreeWatch::condemn(const std::string& why) {
    const MutexLock lock(mutex_);
    if (!damage_) damage_ = Error{Errno::InputOutput, why};
    return !std::exchange(condemned_, true);
}

bool TreeWatch::suspect() {
    const MutexLock lock(mutex_);
    return !condemned_ && !std::exchange(suspected_, true);
}

bool TreeWatch::is_suspected() const {
    const MutexLock lock(mutex_);
    return suspected_;
}

void TreeWatch::settle() {
    const MutexLock lock(mutex_);
    suspected_ = false;
}

void TreeWatch::end() const {
    if (keeper_.keep) keeper_.keep(-1);
}

}  // namespace cfsgate::store
