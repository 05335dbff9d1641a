// SPDX-License-Identifier: Apache-2.0
// Preloaded into the daemon, it lets memory run out where a test wants it: `new` throws std::bad_alloc on the
// threads of one name. So an exception comes up at any place of any thread.
//
// THROW_FILE is shared with the test: 16 bytes with the thread's name, then numbers of 32 bits: throw at every
// how-many-th allocation (0: never), how many exceptions at most, the allocations looked at, the exceptions thrown.
// Then come the address ranges in the daemon's file below which nothing is thrown, as pairs of such numbers.
#include <dlfcn.h>
#include <execinfo.h>
#include <fcntl.h>
#include <sys/auxv.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <cstdint>
#include <cstdlib>
#include <cstring>
#include <new>

namespace {

struct Orders {
    char thread[16];
    std::atomic<std::uint32_t> every;
    std::atomic<std::uint32_t> most;
    std::atomic<std::uint32_t> seen;
    std::atomic<std::uint32_t> thrown;
    struct {
        std::uint32_t start;
        std::uint32_t size;
    } exempt[16];
};

Orders* open_orders() {
    const char* const path = std::getenv("THROW_FILE");
    const int fd = path != nullptr ? ::open(path, O_RDWR | O_CLOEXEC) : -1;
    if (fd < 0) return nullptr;
    void* const memory = ::mmap(nullptr, sizeof(Orders), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    ::close(fd);
    return memory != MAP_FAILED ? static_cast<Orders*>(memory) : nullptr;
}

const char* program_base() {
    Dl_info info{};
    ::dladdr(reinterpret_cast<const void*>(::getauxval(AT_ENTRY)), &info);
    return static_cast<const char*>(info.dli_fbase);
}

/// The library for JSON allocates in its destructor, where an exception ends any program. Real memory does not run
/// out there: the system promises more than it has, and ends somebody later.
bool is_destroying_json(const Orders& orders) {
    static thread_local bool looking = false;
    if (looking) return true;  // an allocation of backtrace() itself
    looking = true;
    std::array<void*, 32> frames{};
    const int count = ::backtrace(frames.data(), static_cast<int>(frames.size()));
    bool found = false;
    for (int i = 0; i < count && !found; ++i) {
        Dl_info info{};
        const void* const frame = frames.at(static_cast<std::size_t>(i));
        if (::dladdr(frame, &info) == 0 || info.dli_fbase != program_base()) continue;
        const auto offset = static_cast<const char*>(frame) - program_base();
        for (const auto& [start, size] : orders.exempt) {
            found = found || (offset > start && offset <= start + size);
        }
    }
    looking = false;
    return found;
}

bool must_throw() {
    static Orders* const orders = open_orders();
    if (orders == nullptr) return false;
    const std::uint32_t every = orders->every.load(std::memory_order_relaxed);
    if (every == 0) return false;
    char name[16] = {};
    ::prctl(PR_GET_NAME, name);
    if (std::strncmp(name, orders->thread, sizeof name) != 0) return false;
    if (orders->seen.fetch_add(1) % every != every - 1) return false;
    if (orders->thrown.load() >= orders->most.load() || is_destroying_json(*orders)) return false;
    orders->thrown.fetch_add(1);
    return true;
}

}  // namespace

void* operator new(std::size_t bytes) {
    if (must_throw()) throw std::bad_alloc();
    void* const memory = std::malloc(bytes != 0 ? bytes : 1);
    if (memory == nullptr) throw std::bad_alloc();
    return memory;
}

void operator delete(void* memory) noexcept { std::free(memory); }
void operator delete(void* memory, std::size_t) noexcept { std::free(memory); }
