// SPDX-License-Identifier: Apache-2.0
#include "gateway/nfs/silly_callers.h"

#include <glob.h>
#include <pthread.h>

#include <atomic>
#include <chrono>
#include <future>
#include <memory>
#include <span>
#include <string>
#include <thread>
#include <utility>

#include "store/base/files.h"

namespace cfsgate::gateway::nfs {
namespace {

constexpr std::chrono::seconds kStackSearchTimeout{1};
constexpr int kStackSearchesMax = 4;

/// `thread` is a directory in /proc. Empty if the thread has exited.
std::string read_kernel_stack(const std::string& thread) {
    return read_small_file(thread + "/stack").value_or("");
}

SillyCallers search_stacks() {
    constexpr std::size_t kNone = std::string::npos;
    glob_t threads{};
    const std::unique_ptr<glob_t, void (*)(glob_t*)> owner(&threads, ::globfree);
    // NOLINTNEXTLINE(concurrency-mt-unsafe): only GLOB_TILDE uses global state
    if (::glob("/proc/[1-9]*/task/*", GLOB_NOSORT, nullptr, &threads) != 0) return {};
    SillyCallers found;
    for (const char* const thread : std::span(threads.gl_pathv, threads.gl_pathc)) {
        const std::string stack = read_kernel_stack(thread);
        const std::size_t callee = stack.find(" nfs_sillyrename+");
        if (stack.find(" nfs_unlink+", callee) != kNone) found.unlinks = true;
        if (stack.find(" nfs_rename+", callee) != kNone) found.renames = true;
    }
    // Kernel threads exist only in the host's PID namespace.
    found.is_complete = read_kernel_stack("/proc/2").find(" kthreadd+") != kNone;
    return found;
}

}  // namespace

SillyCallers find_silly_callers() {
    constexpr SillyCallers kEither{.unlinks = true, .renames = true};
    // Reading a stack blocks while its process is in execve(2), which can wait for any file system,
    // including this one. The search therefore has a thread of its own that nothing joins.
    static std::atomic<int> searches{0};
    if (searches >= kStackSearchesMax) return kEither;
    std::packaged_task<SillyCallers()> search(search_stacks);
    std::future<SillyCallers> found = search.get_future();
    std::thread([task = std::move(search)]() mutable {
        ::pthread_setname_np(::pthread_self(), "nfs-stacks");
        ++searches;
        task();
        --searches;
    }).detach();
    return found.wait_for(kStackSearchTimeout) == std::future_status::ready ? found.get() : kEither;
}

}  // namespace cfsgate::gateway::nfs
