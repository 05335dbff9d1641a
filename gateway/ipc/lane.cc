// SPDX-License-Identifier: Apache-2.0
#include "gateway/ipc/lane.h"

#include <linux/futex.h>
#include <semaphore.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <climits>
#include <cstddef>
#include <cstring>
#include <filesystem>
#include <system_error>
#include <vector>

#include "gateway/ipc/conversation.h"

namespace cfsgate::gateway::ipc {
namespace {

// The client sets these lengths again. A file with another one would lose or gain a page then.
constexpr std::size_t kRequestRingHeaderBytes = 8252;
constexpr std::size_t kResponseRingHeaderBytes = 8248;

// A message in the ring: its length, one of these marks, its bytes up to a whole word.
constexpr std::uint32_t kMessageWords = 2;
constexpr std::uint32_t kValid = 0xA1A1A1A1;
constexpr std::uint32_t kBeingWritten = 0xA110CED0;
constexpr std::uint32_t kConsumed = 0xD0D0D0D0;

constexpr std::ptrdiff_t kIdleLanesOfOneMax = 16;  // 64 MiB
constexpr std::size_t kIdleLanesMax = 32;

// The client writes the same words at the same time.
std::uint32_t load(std::uint32_t& word) {
    return std::atomic_ref(word).load(std::memory_order_acquire);
}
void store(std::uint32_t& word, std::uint32_t value) {
    std::atomic_ref(word).store(value, std::memory_order_release);
}

/// A semaphore of the C library as it lies in memory: the value, and how many wait for it. The
/// library's own functions take the kind of the system call from that memory as well, so a client
/// could make the daemon wait, or abort.
struct Semaphore {
    std::uint32_t value;
    std::uint32_t waiting;

    void post() {
        std::atomic_ref count(value);
        if (count.load() < SEM_VALUE_MAX) ++count;
        if (load(waiting) != 0) {
            ::syscall(SYS_futex, &value, FUTEX_WAKE, 1, nullptr, nullptr, 0);
        }
    }
    void take() {
        std::atomic_ref count(value);
        std::uint32_t known = count.load();
        while (known > 0 && !count.compare_exchange_weak(known, known - 1)) {
        }
    }
};

/// The client library sizes the file itself: the largest message and a margin, in whole pages.
std::size_t ring_bytes() { return kMessageBytesMax + page_bytes(); }
std::uint32_t ring_words() { return static_cast<std::uint32_t>(ring_bytes() / 4); }

std::uint32_t words_for(std::size_t bytes) { return static_cast<std::uint32_t>((bytes + 3) / 4); }

}  // namespace

struct Ring::Header {
    std::uint32_t write;
    std::uint32_t read;
    std::uint32_t words;
    char header_path[4096];
    char data_path[4096];
    std::uint32_t references;
    union {
        sem_t whole;
        Semaphore messages;
    };
    std::uint32_t flow_control;  // request ring only
};

Result<std::unique_ptr<Ring>> Ring::make(const std::string& base, Kind kind, Owner owner) {
    static_assert(offsetof(Header, references) == 8204 && offsetof(Header, whole) == 8208);
    static_assert(offsetof(Header, flow_control) == 8240 && sizeof(Header) == 8248);
    const std::size_t header_bytes =
        kind == Kind::Request ? kRequestRingHeaderBytes : kResponseRingHeaderBytes;
    auto header = CFSGATE_TRY(SharedFile::make(base + "-header", header_bytes, 1, owner));
    auto data = CFSGATE_TRY(SharedFile::make(base + "-data", ring_bytes(), 2, owner));
    std::unique_ptr<Ring> ring(new Ring(std::move(header), std::move(data)));
    if (!ring->recycle()) return fail(Errno::InputOutput, base + ": modified during creation");
    return ring;
}

Ring::Header& Ring::header() const { return *reinterpret_cast<Header*>(header_->memory()); }
std::uint32_t* Ring::words() const { return reinterpret_cast<std::uint32_t*>(data_->memory()); }

void Ring::advance(std::size_t message_bytes) {
    const std::uint32_t end = position_ + kMessageWords + words_for(message_bytes);
    used_ = std::min(std::max(used_, end), ring_words());
    position_ = end % ring_words();
}

bool Ring::take(std::string& message) {
    std::uint32_t* const at = words() + position_;
    if (load(at[1]) != kValid) return false;
    const std::uint32_t bytes = load(at[0]);
    if (bytes > kMessageBytesMax) return false;
    message.assign(reinterpret_cast<const char*>(at + kMessageWords), bytes);
    store(at[0], 0);
    store(at[1], kConsumed);
    advance(bytes);
    store(header().read, position_);
    // The client looks at the count to tell a full ring from an empty one.
    header().messages.take();
    return true;
}

bool Ring::put(std::string_view head, std::string_view payload) {
    const std::size_t bytes = head.size() + payload.size();
    const std::uint32_t unread =
        (position_ + ring_words() - load(header().read) % ring_words()) % ring_words();
    if (bytes > kMessageBytesMax || unread + kMessageWords + 1 + words_for(bytes) > ring_words()) {
        return false;
    }
    std::uint32_t* const at = words() + position_;
    store(at[1], kBeingWritten);
    char* const text = reinterpret_cast<char*>(at + kMessageWords);
    std::copy(payload.begin(), payload.end(), std::copy(head.begin(), head.end(), text));
    store(at[0], static_cast<std::uint32_t>(bytes));
    advance(bytes);
    store(header().write, position_);
    store(at[1], kValid);
    header().messages.post();
    return true;
}

bool Ring::recycle() {
    if (header_->is_torn() || data_->is_torn()) return false;
    // A client that died while it wrote has left something behind the part that is known.
    if (load(words()[position_ + 1]) == kBeingWritten || load(header().write) != position_) {
        return false;
    }
    std::memset(words(), 0, used_ * 4UL);
    position_ = used_ = 0;
    std::memset(header_->memory(), 0, sizeof(Header));
    Header& fresh = header();
    fresh.words = ring_words();
    copy_path(header_->path(), fresh.header_path);
    copy_path(data_->path(), fresh.data_path);
    fresh.references = 1;
    ::sem_init(&fresh.whole, 1, 0);
    return true;
}

Result<std::unique_ptr<LanePool>> LanePool::make(const std::string& parent,
                                                 const std::string& service) {
    const std::string prefix = parent + "/qb-" + service + "-lanes-";
    std::error_code error;
    std::vector<std::filesystem::path> left;
    for (std::filesystem::directory_iterator at(parent, error), end; !error && at != end;
         at.increment(error)) {
        struct stat info{};
        if (at->path().string().starts_with(prefix) && ::lstat(at->path().c_str(), &info) == 0 &&
            info.st_uid == ::geteuid()) {
            left.push_back(at->path());
        }
    }
    for (const auto& path : left) std::filesystem::remove_all(path, error);
    std::unique_ptr<LanePool> pool(new LanePool(prefix));
    CFSGATE_TRY(pool->ensure_directory());
    return pool;
}

/// Administrators delete /dev/shm/qb-*. Any user can then take the old name, so it is not reused.
Result<std::string> LanePool::ensure_directory() {
    const MutexLock lock(mutex_);
    struct stat info{};
    if (::lstat(directory_.c_str(), &info) == 0 && S_ISDIR(info.st_mode) &&
        info.st_uid == ::geteuid())
        return directory_;
    std::string made = prefix_ + "XXXXXX";
    if (::mkdtemp(made.data()) == nullptr || ::chmod(made.c_str(), 0711) != 0) {
        return fail_posix(errno, made);
    }
    directory_ = made;
    return made;
}

LanePool::~LanePool() {
    idle_.clear();
    std::error_code ignored;
    std::filesystem::remove_all(directory_, ignored);
}

Result<std::unique_ptr<Lane>> LanePool::take(Owner owner) {
    std::uint64_t number = 0;
    {
        const MutexLock lock(mutex_);
        for (auto at = idle_.begin(); at != idle_.end();) {
            if ((*at)->owner != owner || !(*at)->is_free()) {
                ++at;
                continue;
            }
            std::unique_ptr<Lane> lane = std::move(*at);
            at = idle_.erase(at);
            if (lane->recycle()) return lane;
        }
        number = ++made_;
    }
    return make_lane(owner, number);
}

/// The client has to be able to unlink its files. It does so when the daemon was killed; if it cannot
/// it cuts them short, and dies of that, because two of its rings are the same.
Result<std::unique_ptr<Lane>> LanePool::make_lane(Owner owner, std::uint64_t number) {
    const std::string directory = CFSGATE_TRY(ensure_directory());
    const std::string home =
        directory + "/" + std::to_string(owner.uid) + "-" + std::to_string(owner.gid);
    if (::mkdir(home.c_str(), 0700) == 0) {
        if (::lchown(home.c_str(), owner.uid, owner.gid) != 0) return fail_posix(errno, home);
    } else if (errno != EEXIST) {
        return fail_posix(errno, home);
    }
    auto lane = std::make_unique<Lane>();
    lane->owner = owner;
    lane->request_base = home + "/" + std::to_string(number) + "-request";
    lane->response_base = home + "/" + std::to_string(number) + "-response";
    lane->request = CFSGATE_TRY(Ring::make(lane->request_base, Ring::Kind::Request, owner));
    lane->response = CFSGATE_TRY(Ring::make(lane->response_base, Ring::Kind::Response, owner));
    return lane;
}

void LanePool::give_back(std::unique_ptr<Lane> lane) {
    const auto is_theirs = [owner = lane->owner](const auto& one) { return one->owner == owner; };
    const MutexLock lock(mutex_);
    idle_.push_back(std::move(lane));
    // The files of a lane that is dropped live on for the client that still has them.
    if (std::count_if(idle_.begin(), idle_.end(), is_theirs) > kIdleLanesOfOneMax) {
        idle_.erase(std::find_if(idle_.begin(), idle_.end(), is_theirs));
    } else if (idle_.size() > kIdleLanesMax) {
        idle_.pop_front();
    }
}

}  // namespace cfsgate::gateway::ipc
