// SPDX-License-Identifier: Apache-2.0
// Load on any directory by system calls alone. Prints JSON: for each workload and number of threads
// the operations a second, latencies in microseconds and their histogram. See --help.
#include <sys/prctl.h>
#include <unistd.h>

#include <atomic>
#include <barrier>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <mutex>
#include <sstream>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

#include "store/base/json.h"
#include "tests/bench/histogram.h"
#include "tests/bench/processor_times.h"
#include "tests/bench/workloads.h"

namespace cfsgate::bench {
namespace {

constexpr const char* kUsage = R"(Usage: fs_load [OPTION...] DIRECTORY WORKLOAD...

Works in DIRECTORY/fs_load. Files that are only read stay there for the next run; the rest is removed.
Where DIRECTORY is /proc/PID/root/..., the load comes from the PID namespace of that process.

  create          open(O_CREAT|O_EXCL), write 512 bytes, close; each thread in a directory of its own
  create-shared   the same, all threads in one directory
  overwrite-4k    open(O_TRUNC), write 4 KiB, close; each thread its own file
  overwrite-1m    the same with 1 MiB, as one write
  rename          create a temporary file of 512 bytes, rename it over a file
  mkdir           mkdir and rmdir
  lock            mkdir, utime and rmdir of priv/lock/bench in DIRECTORY, the top of a tree; all threads want the
                  same one, and try again every 100 microseconds
  mixed           of ten: 4 reads, 2 stats, 2 overwrites of 4 KiB, 1 rename, 1 create and unlink
  read            open, read 2 KiB, close; 100 files, read before
  stat            of the same files
  readdir-1000    list a directory of that many files, names only
  readdir-10000
  grep            list 50 directories and read the 5000 files of 2 KiB in them: one operation
  fdatasync       overwrite 512 bytes of a preallocated file, fdatasync; each thread its own file
  propagation     overwrite a file in DIRECTORY until --reader's directory shows it; one thread

  --threads LIST    default 1; such as 1,8,32: each after the other
  --seconds S       of each measurement, default 1
  --operations N    end after so many, of all threads together
  --rate R          at most so many a second, of all threads together
  --reader DIR      for propagation: the same directory through another mount
  --processes LIST  tell how long these, by their numbers, have had a processor meanwhile
  --prepare         make the files that the workloads read, and end
  --keep            leave what was written; the next run removes it
  --help            print this text
)";

// --- A measurement ---

struct Options {
    std::vector<int> threads{1};
    double seconds = 1;
    std::uint64_t operations = UINT64_MAX;
    double rate = 0;
    std::string reader;
    std::vector<pid_t> processes;
    bool prepare = false;
    bool keep = false;
    std::string directory;
    std::vector<std::string> workloads;
};

struct Measured {
    Histogram latencies;
    std::uint64_t errors = 0;
    std::string first_error;
    double seconds = 0;
    std::vector<double> processor_seconds;  ///< of options.processes
};

/// The operations of all threads: who may do one more, and what came of them.
class Run {
public:
    Run(const Options& options, const ProcessorTimes& times, Workload& workload, int threads)
        : options_(options), times_(times), workload_(workload), threads_(threads) {}

    Measured run() {
        std::barrier start(threads_ + 1);
        std::vector<std::thread> all;
        for (int i = 0; i < threads_; ++i) {
            all.emplace_back([this, i, &start] {
                ::prctl(PR_SET_TIMERSLACK, 1UL);
                start.arrive_and_wait();
                start.arrive_and_wait();  // `end_` is set between the two
                work(i);
            });
        }
        start.arrive_and_wait();
        const std::vector<double> before = times_.read();
        begin_ = Clock::now();
        end_ = begin_ + duration(options_.seconds);
        start.arrive_and_wait();
        for (std::thread& thread : all) thread.join();
        measured_.seconds = std::chrono::duration<double>(Clock::now() - begin_).count();
        measured_.processor_seconds = times_.read();
        for (std::size_t i = 0; i < before.size(); ++i) measured_.processor_seconds[i] -= before[i];
        return measured_;
    }

private:
    static Clock::duration duration(double seconds) {
        return std::chrono::duration_cast<Clock::duration>(std::chrono::duration<double>(seconds));
    }

    void work(int thread) {
        constexpr std::uint64_t kErrorsMax = 100;
        Measured mine;
        for (std::uint64_t number = 0; may_go_on() && mine.errors < kErrorsMax; ++number) {
            const auto before = Clock::now();
            try {
                mine.latencies.add(workload_.run(thread, number) - before);
            } catch (const std::exception& error) {
                if (mine.errors++ == 0) mine.first_error = error.what();
            }
        }
        const std::scoped_lock lock(mutex_);
        measured_.latencies.add(mine.latencies);
        measured_.errors += mine.errors;
        if (measured_.first_error.empty()) measured_.first_error = mine.first_error;
    }

    bool may_go_on() {
        const std::uint64_t number = next_.fetch_add(1, std::memory_order_relaxed);
        if (number >= options_.operations) return false;
        if (options_.rate > 0) {
            const auto due = begin_ + duration(static_cast<double>(number) / options_.rate);
            if (due >= end_) return false;
            std::this_thread::sleep_until(due);
        }
        return number == 0 || Clock::now() < end_;  // one at least, however busy the machine is
    }

    const Options& options_;
    const ProcessorTimes& times_;
    Workload& workload_;
    int threads_;
    Clock::time_point begin_;
    Clock::time_point end_;
    std::atomic<std::uint64_t> next_{0};
    std::mutex mutex_;
    Measured measured_;
};

nlohmann::json measure(const Options& options, const ProcessorTimes& times, const std::string& name,
                       Workload& workload, int threads) {
    make_scratch();
    workload.begin(threads);
    const Measured measured = Run(options, times, workload, threads).run();
    workload.end();
    if (!options.keep) remove_scratch();
    auto result = result_json(name, threads, measured.seconds, measured.latencies, measured.errors,
                              measured.first_error);
    result["processor_seconds"] = measured.processor_seconds;
    return result;
}

// --- Arguments ---

double positive(const std::string& option, const std::string& text) {
    char* end = nullptr;
    const double value = std::strtod(text.c_str(), &end);
    if (text.empty() || *end != '\0' || !(value > 0))
        die(option + ": '" + text + "' is no number above 0");
    return value;
}

std::vector<int> thread_counts(const std::string& text) {
    std::vector<int> counts;
    std::istringstream words(text);
    for (std::string word; std::getline(words, word, ',');) {
        const double count = positive("--threads", word);
        if (count > 256) die("--threads: at most 256");
        counts.push_back(static_cast<int>(count));
    }
    if (counts.empty()) die("--threads: none");
    return counts;
}

std::vector<pid_t> process_numbers(const std::string& text) {
    std::vector<pid_t> numbers;
    std::istringstream words(text);
    for (std::string word; std::getline(words, word, ',');) {
        numbers.push_back(static_cast<pid_t>(positive("--processes", word)));
    }
    return numbers;
}

Options parse(const std::vector<std::string>& arguments) {
    Options options;
    std::vector<std::string> words;
    for (std::size_t i = 0; i < arguments.size(); ++i) {
        const std::string& word = arguments[i];
        if (word == "--help") {
            std::fputs(kUsage, stdout);
            std::exit(0);
        }
        if (word == "--prepare") {
            options.prepare = true;
        } else if (word == "--keep") {
            options.keep = true;
        } else if (word.starts_with("--")) {
            if (i + 1 == arguments.size()) die(word + " needs a value");
            const std::string& value = arguments[++i];
            if (word == "--threads") {
                options.threads = thread_counts(value);
            } else if (word == "--seconds") {
                options.seconds = positive(word, value);
            } else if (word == "--operations") {
                options.operations = static_cast<std::uint64_t>(positive(word, value));
            } else if (word == "--rate") {
                options.rate = positive(word, value);
            } else if (word == "--processes") {
                options.processes = process_numbers(value);
            } else if (word == "--reader") {
                options.reader = value;
            } else {
                die("'" + word + "' is no option; see --help");
            }
        } else {
            words.push_back(word);
        }
    }
    if (words.size() < 2) die("expected a directory and a workload; see --help");
    options.directory = words.front();
    options.workloads.assign(words.begin() + 1, words.end());
    for (const std::string& name : options.workloads) {
        if (!workloads().contains(name)) die("unknown workload '" + name + "'; see --help");
    }
    return options;
}

int run(const Options& options) {
    ProcessorTimes times(options.processes);
    times.go_inside(options.directory);
    work_below(options.directory);
    auto results = nlohmann::json::array();
    bool failed = false;
    for (const std::string& name : options.workloads) {
        const auto workload = workloads().at(name)(options.reader);
        workload->prepare();
        if (options.prepare) continue;
        for (const int threads : options.threads) {
            results.push_back(measure(options, times, name, *workload, threads));
            failed = failed || results.back()["errors"] != 0;
        }
    }
    std::printf(
        "%s\n",
        nlohmann::json{{"directory", options.directory}, {"results", results}}.dump(1).c_str());
    return failed ? 3 : 0;
}

}  // namespace
}  // namespace cfsgate::bench

int main(int count, char** words) {
    try {
        return cfsgate::bench::run(cfsgate::bench::parse({words + 1, words + count}));
    } catch (const std::exception& error) {
        cfsgate::bench::die(error.what());
    }
}
