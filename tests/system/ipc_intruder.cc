// SPDX-License-Identifier: Apache-2.0
// Attacks a running IPC service: again and again it connects, overwrites at random all memory that it
// shares with the daemon while the daemon works on its requests, and cuts the files short. See --help.
#include "tests/support/ipc_intruder.h"

#include <sys/mman.h>
#include <sys/stat.h>

#include <array>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <string>
#include <thread>

#include "tests/support/prng.h"

namespace {

using namespace cfsgate;
using test::IpcIntruder;

constexpr const char* kUsage = "Usage: ipc_intruder SERVICE SECONDS SEED\n";
constexpr int kRequests = 400;  // of one connection
constexpr std::size_t kMappedBytes = 1U << 21;
constexpr std::size_t kRequestRing = 1;  // the index of its data among the files
constexpr std::uint32_t kValid = 0xA1A1A1A1;

/// One of the shared files, mapped as the client library does it.
class Shared {
public:
    explicit Shared(const std::string& path) : file_(::open(path.c_str(), O_RDWR | O_CLOEXEC)) {
        struct stat info{};
        if (!file_.valid() || ::fstat(file_.get(), &info) != 0) die(path);
        words_ = static_cast<std::size_t>(info.st_size) / 4;
        void* const place =
            ::mmap(nullptr, kMappedBytes, PROT_READ | PROT_WRITE, MAP_SHARED, file_.get(), 0);
        if (place == MAP_FAILED) die(path);
        memory_ = static_cast<std::uint32_t*>(place);
    }
    ~Shared() { ::munmap(memory_, kMappedBytes); }
    Shared(const Shared&) = delete;
    Shared& operator=(const Shared&) = delete;

    void write(std::size_t word, std::uint32_t value) const {
        std::atomic_ref(memory_[word % words_]).store(value, std::memory_order_relaxed);
    }
    /// Mostly where positions, lengths and marks stand, and with values that mean something there.
    void scribble(test::Prng& random) const {
        constexpr std::array<std::uint32_t, 8> kValues{
            0, 1, 16, kValid, 0xA110CED0, 0x7fffffff, 0xffffffff, 0x100000};
        const std::size_t at = random.below(random.one_in(4) ? words_ : 4096);
        write(at,
              random.one_in(2) ? random.pick(kValues) : static_cast<std::uint32_t>(random.next()));
    }
    void cut(test::Prng& random) const {
        const auto length = static_cast<off_t>(random.one_in(2) ? 0 : random.below(4 * words_));
        if (::ftruncate(file_.get(), length) != 0) die("cutting a file");
    }

private:
    [[noreturn]] static void die(const std::string& path) {
        std::perror(path.c_str());
        std::exit(1);
    }

    UniqueFd file_;
    std::uint32_t* memory_ = nullptr;
    std::size_t words_ = 0;
};

/// Overwrites the files until it is told to end. In every other attack it leaves the requests alone, so
/// that the daemon goes on to answer them.
class Scribbler {
public:
    using Files = std::array<Shared, IpcIntruder::kFiles>;

    Scribbler(const Files& files, test::Prng& random)
        : thread_([this, &files, seed = random.next()] {
              test::Prng own(seed);
              const std::size_t spared = own.one_in(2) ? kRequestRing : files.size();
              while (!ends_) {
                  const std::size_t index = own.below(files.size());
                  if (index != spared) files.at(index).scribble(own);
              }
          }) {}
    ~Scribbler() {
        ends_ = true;
        thread_.join();
    }
    Scribbler(const Scribbler&) = delete;
    Scribbler& operator=(const Scribbler&) = delete;

private:
    std::atomic<bool> ends_{false};
    std::thread thread_;
};

/// A request for .version without a body, where the daemon expects the next one.
void put_request(const Shared& ring, int number) {
    constexpr std::size_t kWords = 6;  // length, mark, and a header of 16 bytes
    const std::size_t at = static_cast<std::size_t>(number) * kWords;
    ring.write(at, 16);
    ring.write(at + 2, 1);
    ring.write(at + 4, 16);
    ring.write(at + 1, kValid);
}

/// Returns whether it was let in.
bool attack(const std::string& service, test::Prng& random) {
    IpcIntruder intruder(service);
    if (!intruder.valid() || !intruder.send(IpcIntruder::greeting()) || !intruder.admitted()) {
        return false;
    }
    const auto& paths = intruder.paths();
    const Scribbler::Files files{Shared(paths[0]), Shared(paths[1]), Shared(paths[2]),
                                 Shared(paths[3])};
    {
        const Scribbler scribbler(files, random);
        const auto last = static_cast<int>(random.below(kRequests));
        for (int i = 0; i < last; ++i) {
            put_request(files.at(kRequestRing), i);
            if (!intruder.send("!")) break;
        }
    }
    // What was sent is still being worked on.
    if (random.one_in(2)) files.at(random.below(files.size())).cut(random);
    if (random.one_in(2)) {
        intruder.finish();
        intruder.receive(1);
    }
    return true;
}

}  // namespace

int main(int count, char** words) {
    if (count != 4) {
        std::fputs(kUsage, stderr);
        return 2;
    }
    test::Prng random(std::strtoull(words[3], nullptr, 10));
    const auto end = std::chrono::steady_clock::now() +
                     std::chrono::duration<double>(std::strtod(words[2], nullptr));
    long attacks = 0;
    long refused = 0;
    while (std::chrono::steady_clock::now() < end) {
        attack(words[1], random) ? ++attacks : ++refused;
    }
    std::printf("%ld attacks, %ld refused\n", attacks, refused);
    return attacks > 0 && refused == 0 ? 0 : 1;
}
