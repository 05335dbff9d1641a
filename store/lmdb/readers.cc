// SPDX-License-Identifier: Apache-2.0
#include "store/lmdb/readers.h"

#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <string>

namespace cfsgate::store::lmdb {
namespace {

::pid_t this_thread() {
    thread_local const auto id = static_cast<::pid_t>(::syscall(SYS_gettid));
    return id;
}

std::string name_of_thread(::pid_t thread) {
    std::ifstream file("/proc/self/task/" + std::to_string(thread) + "/comm");
    std::string name;
    std::getline(file, name);
    return name;
}

}  // namespace

void Readers::reserve(std::size_t count) {
    const MutexLock lock(mutex_);
    readers_.reserve(count);
}

void Readers::begin(Reader& reader) {
    reader.since = std::chrono::steady_clock::now();
    reader.purpose = ReadingFor::present();
    reader.thread = this_thread();
    const MutexLock lock(mutex_);
    reader.file_bytes = file_bytes_;
    reader.place = readers_.size();
    readers_.push_back(&reader);
}

void Readers::end(const Reader& reader) noexcept {
    const MutexLock lock(mutex_);
    readers_[reader.place] = readers_.back();
    readers_[reader.place]->place = reader.place;
    readers_.pop_back();
}

void Readers::file_has(std::uint64_t bytes) {
    const MutexLock lock(mutex_);
    file_bytes_ = bytes;
    for (Reader* const reader : readers_) {
        if (bytes > reader->file_bytes + growth_max_) reader->must_end = true;
    }
}

std::optional<OldestReader> Readers::oldest() const {
    OldestReader found;
    ::pid_t thread = 0;
    {
        const MutexLock lock(mutex_);
        const auto oldest = std::min_element(
            readers_.begin(), readers_.end(),
            [](const Reader* one, const Reader* other) { return one->since < other->since; });
        if (oldest == readers_.end()) return {};
        const auto age = std::chrono::steady_clock::now() - (*oldest)->since;
        found.age_ms = std::chrono::duration_cast<std::chrono::milliseconds>(age).count();
        if ((*oldest)->purpose != nullptr) found.purpose = (*oldest)->purpose;
        thread = (*oldest)->thread;
    }
    if (found.purpose.empty()) found.purpose = name_of_thread(thread);
    return found;
}

}  // namespace cfsgate::store::lmdb
