// SPDX-License-Identifier: Apache-2.0
#include "gateway/ipc/shared_file.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <cerrno>
#include <csignal>
#include <cstdint>
#include <cstring>

namespace cfsgate::gateway::ipc {
namespace {

constexpr std::size_t kHugePageBytes = 2UL << 20;

/// The signal handler may take no lock, so the table has a fixed size and is never moved. Slot 0 is
/// nobody's.
struct Mapping {
    std::atomic<bool> taken{false};
    std::atomic<std::uintptr_t> start{0};
    std::atomic<std::size_t> bytes{0};
    std::atomic<bool> torn{false};
};
std::array<Mapping, 4096> mappings;
struct sigaction handler_before{};

void pass_on(int signal, siginfo_t* info, void* context) {
    if ((handler_before.sa_flags & SA_SIGINFO) != 0) {
        return handler_before.sa_sigaction(signal, info, context);
    }
    // It comes again by itself, and meets the handler that was there before.
    ::sigaction(signal, &handler_before, nullptr);
}

void on_bus_error(int signal, siginfo_t* info, void* context) {
    const int error = errno;
    const auto address = reinterpret_cast<std::uintptr_t>(info->si_addr);
    for (Mapping& mapping : mappings) {
        const std::uintptr_t start = mapping.start.load();
        const std::size_t bytes = mapping.bytes.load();
        if (start == 0 || address < start || address - start >= bytes) continue;
        mapping.torn = true;
        ::mmap(reinterpret_cast<void*>(start), bytes, PROT_READ | PROT_WRITE,
               MAP_PRIVATE | MAP_ANONYMOUS | MAP_FIXED, -1, 0);
        errno = error;
        return;
    }
    errno = error;
    pass_on(signal, info, context);
}

std::size_t take_slot() {
    for (std::size_t i = 1; i < mappings.size(); ++i) {
        if (!mappings[i].taken.exchange(true)) return i;
    }
    return 0;
}

/// The client library allocates each ring again: 50 µs page by page, 1 µs if it is one huge page.
/// Works without the system's settings for huge pages since Linux 6.1; elsewhere nothing happens.
void join_pages(int fd) {
    constexpr int kCollapse = 25;  // MADV_COLLAPSE, which glibc 2.36 does not name
    void* place =
        ::mmap(nullptr, 2 * kHugePageBytes, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (place == MAP_FAILED) return;
    void* aligned = place;
    std::size_t space = 2 * kHugePageBytes;
    if (std::align(kHugePageBytes, kHugePageBytes, aligned, space) != nullptr &&
        ::mmap(aligned, kHugePageBytes, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_FIXED, fd, 0) !=
            MAP_FAILED) {
        ::madvise(aligned, kHugePageBytes, kCollapse);
    }
    ::munmap(place, 2 * kHugePageBytes);
}

}  // namespace

std::size_t page_bytes() { return static_cast<std::size_t>(::getpagesize()); }

Status survive_cut_files() {
    struct sigaction action{};
    action.sa_sigaction = on_bus_error;
    action.sa_flags = SA_SIGINFO | SA_ONSTACK | SA_NODEFER;
    struct sigaction before{};
    if (::sigaction(SIGBUS, nullptr, &before) != 0) return fail_posix(errno, "SIGBUS");
    if ((before.sa_flags & SA_SIGINFO) != 0 && before.sa_sigaction == on_bus_error) return {};
    handler_before = before;
    if (::sigaction(SIGBUS, &action, nullptr) != 0) return fail_posix(errno, "SIGBUS");
    // Somebody has opened a file while is_free() asked.
    if (::signal(SIGIO, SIG_IGN) == SIG_ERR) return fail_posix(errno, "SIGIO");
    return {};
}

Result<std::unique_ptr<SharedFile>> SharedFile::make(std::string path, std::size_t bytes,
                                                     int copies, Owner owner) {
    std::unique_ptr<SharedFile> file(new SharedFile(std::move(path), bytes));
    file->fd_ = UniqueFd(
        ::open(file->path_.c_str(), O_RDWR | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0600));
    if (!file->fd_.valid()) return fail_posix(errno, file->path_);
    // Memory that is not there would raise SIGBUS later.
    const int error = ::posix_fallocate(file->fd_.get(), 0, static_cast<off_t>(bytes));
    if (error != 0) return fail_posix(error, file->path_);
    CFSGATE_TRY(file->map(copies));
    std::memset(file->memory_, 0, bytes);  // now, and not when the client allocates it again
    if (bytes >= kHugePageBytes / 2) join_pages(file->fd_.get());
    struct stat info{};
    if (::fchown(file->fd_.get(), owner.uid, owner.gid) != 0 ||
        ::fstat(file->fd_.get(), &info) != 0) {
        return fail_posix(errno, file->path_);
    }
    file->inode_ = info.st_ino;
    return file;
}

Status SharedFile::map(int copies) {
    const std::size_t stride = (bytes_ + page_bytes() - 1) / page_bytes() * page_bytes();
    const std::size_t all = stride * static_cast<std::size_t>(copies);
    slot_ = take_slot();
    if (slot_ == 0) return fail(Errno::Busy, path_ + ": too many shared files");
    void* const place = ::mmap(nullptr, all, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (place == MAP_FAILED) return fail_posix(errno, path_ + ": map");
    memory_ = static_cast<char*>(place);
    mapped_bytes_ = all;
    for (int i = 0; i < copies; ++i) {
        if (::mmap(memory_ + stride * static_cast<std::size_t>(i), stride, PROT_READ | PROT_WRITE,
                   MAP_SHARED | MAP_FIXED, fd_.get(), 0) == MAP_FAILED) {
            return fail_posix(errno, path_ + ": map");
        }
    }
    mappings[slot_].torn = false;
    mappings[slot_].bytes = all;
    mappings[slot_].start = reinterpret_cast<std::uintptr_t>(memory_);
    return {};
}

SharedFile::~SharedFile() {
    if (memory_ != nullptr) {
        mappings[slot_].start = 0;
        ::munmap(memory_, mapped_bytes_);
    }
    if (slot_ != 0) mappings[slot_].taken = false;
    if (fd_.valid()) ::unlink(path_.c_str());
}

/// The kernel grants a write lease only where nobody else has the file open, and a mapping counts.
bool SharedFile::is_free() const {
    if (::fcntl(fd_.get(), F_SETLEASE, F_WRLCK) != 0) return false;
    ::fcntl(fd_.get(), F_SETLEASE, F_UNLCK);
    return true;
}

bool SharedFile::is_torn() const {
    struct stat info{};
    return mappings[slot_].torn || ::lstat(path_.c_str(), &info) != 0 || info.st_ino != inode_ ||
           info.st_size != static_cast<off_t>(bytes_);
}

}  // namespace cfsgate::gateway::ipc
