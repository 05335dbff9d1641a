// SPDX-License-Identifier: Apache-2.0
#include "tests/random/io_trace.h"

#include <pthread.h>
#include <sys/mman.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <cstring>
#include <mutex>
#include <new>
#include <stdexcept>
#include <utility>

#include "store/base/check.h"

namespace cfsgate::sequences {
namespace {

constexpr std::size_t kTraceBytes = std::size_t{512} << 20U;

IoTrace* active_trace = nullptr;

bool can_strike(Fault::Kind kind, IoAccess access) {
    if (kind == Fault::Kind::Eio || kind == Fault::Kind::LastingEio) return true;
    if (kind == Fault::Kind::Enospc || kind == Fault::Kind::LastingEnospc) {
        return access == IoAccess::Allocate;
    }
    return access != IoAccess::Read;
}

}  // namespace

struct IoTrace::Shared {
    pthread_mutex_t mutex;
    Fault fault;
    std::uint32_t calls = 0;
    std::array<char, 256> struck{};
    std::size_t used = 0;
    std::array<char, kTraceBytes> bytes;

    void append(const void* data, std::size_t size) {
        CFSGATE_CHECK(size <= bytes.size() - used);
        char* const place = bytes.data() + used;
        if (size > 0) std::memcpy(place, data, size);
        used += size;
    }
};

IoTrace::IoTrace(std::string disk, std::string removed, std::string boot_id)
    : disk_(std::move(disk)),
      removed_(std::move(removed)),
      boot_id_(std::move(boot_id)),
      owner_(::getpid()) {
    void* const memory = ::mmap(nullptr, sizeof(Shared), PROT_READ | PROT_WRITE,
                                MAP_SHARED | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    if (memory == MAP_FAILED) throw std::runtime_error("cannot map the I/O trace");
    shared_ = new (memory) Shared;
    pthread_mutexattr_t attributes;
    ::pthread_mutexattr_init(&attributes);
    ::pthread_mutexattr_setpshared(&attributes, PTHREAD_PROCESS_SHARED);
    ::pthread_mutexattr_setrobust(&attributes, PTHREAD_MUTEX_ROBUST);
    ::pthread_mutexattr_settype(&attributes, PTHREAD_MUTEX_RECURSIVE);
    ::pthread_mutex_init(&shared_->mutex, &attributes);
    CFSGATE_CHECK(active_trace == nullptr);
    active_trace = this;
}

IoTrace::~IoTrace() {
    active_trace = nullptr;
    ::munmap(shared_, sizeof(Shared));
}

IoTrace* IoTrace::active() { return active_trace; }

void IoTrace::lock() {
    if (::pthread_mutex_lock(&shared_->mutex) == EOWNERDEAD) {
        ::pthread_mutex_consistent(&shared_->mutex);
    }
}

void IoTrace::unlock() { ::pthread_mutex_unlock(&shared_->mutex); }

void IoTrace::arm(Fault fault) {
    const std::lock_guard guard(*this);
    shared_->fault = fault;
    shared_->calls = 0;
    shared_->struck.fill('\0');
}

std::optional<std::string> IoTrace::disarm() {
    const std::lock_guard guard(*this);
    std::string struck = shared_->struck.data();
    arm({});
    if (struck.empty()) return {};
    return struck;
}

int IoTrace::admit(std::string_view call, std::string_view path, IoAccess access) {
    const Fault fault = shared_->fault;
    if (fault.at == 0 || ::getpid() == owner_ || !can_strike(fault.kind, access)) return 0;
    if (++shared_->calls < fault.at) return 0;
    const bool first = shared_->calls == fault.at;
    if (first) {
        const std::string text = std::string(call) + " " + std::string(path.substr(disk_.size()));
        text.copy(shared_->struck.data(), shared_->struck.size() - 1);
    }
    switch (fault.kind) {
        case Fault::Kind::Eio: return first ? EIO : 0;
        case Fault::Kind::Enospc: return first ? ENOSPC : 0;
        case Fault::Kind::LastingEio: return EIO;
        case Fault::Kind::LastingEnospc: return ENOSPC;
        case Fault::Kind::Kill:
        case Fault::Kind::PowerCut: break;
    }
    ::kill(::getpid(), SIGKILL);
    for (;;) ::pause();
}

/// The layout is the event, then its name, then its data.
void IoTrace::record(const IoEvent& event) {
    shared_->append(&event, sizeof(event));
    shared_->append(event.name.data(), event.name.size());
    shared_->append(event.data.data(), event.data.size());
}

std::vector<IoEvent> IoTrace::events() const {
    std::vector<IoEvent> found;
    const char* at = shared_->bytes.data();
    while (at < shared_->bytes.data() + shared_->used) {
        IoEvent& event = found.emplace_back();
        std::memcpy(&event, at, sizeof(event));
        event.name = {at + sizeof(event), event.name.size()};
        event.data = {event.name.data() + event.name.size(), event.data.size()};
        at = event.data.data() + event.data.size();
    }
    return found;
}

void IoTrace::clear() { shared_->used = 0; }

}  // namespace cfsgate::sequences
