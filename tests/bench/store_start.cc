// SPDX-License-Identifier: Apache-2.0
// How long a store takes to open after its process was killed. See --help.
#include <fcntl.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <string>
#include <string_view>
#include <vector>

#include "store/store.h"
#include "tests/bench/content.h"
#include "tests/support/filled_store.h"
#include "tests/support/prng.h"

namespace {

using namespace cfsgate;
using Clock = std::chrono::steady_clock;

constexpr std::uint64_t kDirectoryFiles = 100;
constexpr std::uint64_t kFileBytesMin = 100;
constexpr std::uint64_t kFileBytesMax = 1900;

constexpr const char* kHelp =
    "Usage: store_start DIRECTORY ENTRIES CHANGES [ROUNDS]\n"
    "\n"
    "Makes a store of ENTRIES entries in the empty DIRECTORY, files of 100 to 1900 bytes and a\n"
    "directory for each hundred; overwrites CHANGES of them; ends without closing it; opens it\n"
    "ROUNDS times (5), as after a kill, with tree.mdb kept open by somebody and without. Prints "
    "how\n"
    "each start went, its milliseconds, and those of them that a processor worked.\n";

[[noreturn]] void give_up(const Error& error) {
    std::fprintf(stderr, "store_start: %s: %s\n", std::string(to_string(error.code)).c_str(),
                 error.detail.c_str());
    std::exit(1);
}

template <class T>
T take(Result<T> result) {
    if (!result) give_up(result.error());
    return std::move(*result);
}
void take(const Status& status) {
    if (!status) give_up(status.error());
}

std::string path_of(std::uint64_t number) {
    return "d" + std::to_string(number / kDirectoryFiles) + "/" + std::to_string(number) + ".conf";
}

std::string content(test::Prng& random) {
    const std::uint64_t bytes = kFileBytesMin + random.below(kFileBytesMax - kFileBytesMin);
    return bench::content_of(random.next(), bytes);
}

std::vector<Entry> make_entries(std::uint64_t count, test::Prng& random) {
    std::vector<Entry> entries;
    InodeNumber directory;
    for (std::uint64_t number = 0, inode = 2; entries.size() < count; ++inode) {
        Entry entry;
        entry.inode.number = InodeNumber(inode);
        entry.inode.version = Version(inode);
        entry.inode.mtime = 1700000000;
        if (number % kDirectoryFiles == 0 && directory.value() + 1 != inode) {
            entry.inode.type = EntryType::Directory;
            entry.inode.name = "d" + std::to_string(number / kDirectoryFiles);
            directory = entry.inode.number;
        } else {
            entry.inode.type = EntryType::File;
            entry.inode.parent = directory;
            entry.inode.name = std::to_string(number++) + ".conf";
            entry.content = content(random);
            entry.inode.size = static_cast<std::uint32_t>(entry.content.size());
        }
        entries.push_back(std::move(entry));
    }
    return entries;
}

void change(store::Store& store, std::uint64_t files, std::uint64_t changes, test::Prng& random) {
    constexpr std::uint64_t kBatch = 20;
    for (std::uint64_t done = 0; done < changes;) {
        const auto batch = take(store.begin());
        for (std::uint64_t i = 0; i < kBatch && done < changes; ++i, ++done) {
            const WriteFile write{path_of(random.below(files)), content(random), 0, true};
            if (!batch->apply(write, {NodeId(1), 1700000000}).ok)
                give_up({Errno::Invalid, "write"});
        }
        take(batch->commit());
    }
}

double processor_milliseconds() {
    timespec time{};
    ::clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &time);
    return static_cast<double>(time.tv_sec) * 1e3 + static_cast<double>(time.tv_nsec) / 1e6;
}

/// In a process of its own, which ends as by a kill.
template <class Work>
void in_child(Work work) {
    std::fflush(stdout);
    const pid_t child = ::fork();
    if (child == 0) {
        work();
        std::fflush(stdout);
        ::_exit(0);
    }
    int status = 0;
    if (child < 0 || ::waitpid(child, &status, 0) != child || status != 0) std::exit(1);
}

}  // namespace

int main(int argc, char** argv) {
    if (argc < 4 || argc > 5) {
        std::fputs(kHelp, argc == 2 && std::string_view(argv[1]) == "--help" ? stdout : stderr);
        return argc == 2 ? 0 : 2;
    }
    store::StoreOptions options;
    options.directory = argv[1];
    options.durability = store::Durability::Relaxed;
    const std::uint64_t entries = std::strtoull(argv[2], nullptr, 10);
    const std::uint64_t changes = std::strtoull(argv[3], nullptr, 10);
    const int rounds = argc == 5 ? std::atoi(argv[4]) : 5;
    in_child([&] {
        test::Prng random(1);
        const auto made = make_entries(entries, random);
        take(test::create_filled_store(options, {Version(made.size() + 1), NodeId(0), 1700000000},
                                       made));
        const auto store = take(store::Store::open(options, null_logger()));
        const std::uint64_t files = entries - entries / kDirectoryFiles - 1;
        change(*store, files, changes, random);
        ::_exit(0);
    });
    for (const bool kept : {true, false}) {
        for (int round = 0; round < rounds; ++round) {
            in_child([&] {
                const std::string tree = options.directory + "/tree.mdb";
                const int fd = ::open(tree.c_str(), O_RDONLY);
                if (kept) options.keeper.take = [fd] { return UniqueFd(fd); };
                const auto start = Clock::now();
                const auto store = take(store::Store::open(options, null_logger()));
                const std::chrono::duration<double, std::milli> spent = Clock::now() - start;
                std::printf("%s %.1f %.1f\n", std::string(to_string(store->start_kind())).c_str(),
                            spent.count(), processor_milliseconds());
                std::fflush(stdout);
                ::_exit(0);
            });
        }
    }
}
