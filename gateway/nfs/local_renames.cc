// SPDX-License-Identifier: Apache-2.0
#include "gateway/nfs/local_renames.h"

#include <glob.h>
#include <pthread.h>

#include <algorithm>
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

/// `thread` is a directory in /proc, which can vanish at any time.
bool is_replacing_open_file(const std::string& thread) {
    const std::string stack = read_small_file(thread + "/stack").value_or("");
    return stack.find(" nfs_rename+", stack.find(" nfs_sillyrename+")) != std::string::npos;
}

bool search_stacks() {
    glob_t threads{};
    const std::unique_ptr<glob_t, void (*)(glob_t*)> owner(&threads, ::globfree);
    // NOLINTNEXTLINE(concurrency-mt-unsafe): only GLOB_TILDE uses global state
    return ::glob("/proc/[1-9]*/task/*", GLOB_NOSORT, nullptr, &threads) == 0 &&
           std::ranges::any_of(std::span(threads.gl_pathv, threads.gl_pathc),
                               is_replacing_open_file);
}

}  // namespace

bool may_be_replacing_open_file() {
    // Reading a stack blocks while its process is in execve(2), which can wait for any file system,
    // including this one. The search therefore has a thread of its own that nothing joins.
    static std::atomic<int> searches{0};
    if (searches >= kStackSearchesMax) return true;
    std::packaged_task<bool()> search(search_stacks);
    std::future<bool> found = search.get_future();
    std::thread([task = std::move(search)]() mutable {
        ::pthread_setname_np(::pthread_self(), "nfs-stacks");
        ++searches;
        task();
        --searches;
    }).detach();
    return found.wait_for(kStackSearchTimeout) != std::future_status::ready || found.get();
}

}  // namespace cfsgate::gateway::nfs
