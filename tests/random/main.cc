// SPDX-License-Identifier: Apache-2.0
// Runs random sequences of acts on a daemon and its store. See --help and docs/internals/testing.md.
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <map>
#include <string>
#include <string_view>

#include "tests/random/admin_run.h"
#include "tests/random/reduce.h"
#include "tests/random/run.h"
#include "tests/support/jobs.h"

namespace {

using namespace cfsgate::sequences;  // NOLINT(google-build-using-namespace): this file is its user

constexpr const char* kHelp =
    "Usage: random_acts [OPTION...] [FILE...]\n"
    "Replay the sequences in the files, or run random sequences.\n"
    "  --admin        sequences with config-db = keep, sqlite3 edits and archives\n"
    "  --sequences N  number of sequences (default 1000)\n"
    "  --seconds N    time limit\n"
    "  --from S       first seed (default 1); `now` derives it from the clock\n"
    "  --seed S       run only this seed\n"
    "  --well         only even seeds, which do not delete or corrupt store files\n"
    "  --jobs N       parallel processes (default 1)\n"
    "  --failures N   stop each process after N failures (default 1)\n"
    "  --as-it-is     do not minimize a failing sequence\n"
    "  --show         also print the transcripts of passing sequences\n";

struct Command {
    std::uint64_t sequences = 1000;
    std::uint64_t seconds = UINT64_MAX;
    std::uint64_t from = 1;
    std::uint64_t jobs = 1;
    std::uint64_t failures = 1;
    bool admin = false;
    bool well = false;
    bool reduce = true;
    bool show = false;
    std::vector<std::string> files;
};

constexpr std::size_t kReduceTries = 400;

struct Failure {
    std::string rule;
    std::string what;
    std::vector<std::string> transcript;
    std::string log;
};

std::optional<Failure> run(const std::vector<Act>& acts, bool show = false) {
    Host host;
    try {
        if (!acts.empty() && acts[0].kind == Act::Kind::KeepConfigDb) {
            AdminRun(host).perform(acts);
        } else {
            Run(host).perform(acts);
        }
        if (show) {
            for (const std::string& line : host.transcript()) std::printf("  %s\n", line.c_str());
        }
        return {};
    } catch (const Broken& broken) {
        return Failure{broken.rule(), broken.what(), host.transcript(), host.log()};
    }
}

void print(const Failure& failure, const std::vector<Act>& acts) {
    std::printf("%s\n", failure.what.c_str());
    for (const std::string& line : failure.transcript) std::printf("  %s\n", line.c_str());
    std::printf("replay file for random_acts:\n");
    for (const Act& act : acts) std::printf("  %s\n", to_text(act).c_str());
    std::printf(
        "end of the log:\n%s\n",
        failure.log.substr(failure.log.size() - std::min<std::size_t>(2000, failure.log.size()))
            .c_str());
}

/// True: all is well.
bool check(std::vector<Act> acts, const Command& command, const std::string& name) {
    auto failure = run(acts, command.show);
    if (!failure) return true;
    std::printf("\n%s: %s\n", name.c_str(), failure->what.c_str());
    std::fflush(stdout);
    if (command.reduce) {
        acts = reduce(std::move(acts), kReduceTries, [&](const std::vector<Act>& shorter) {
            const auto other = run(shorter);
            return other && other->rule == failure->rule;
        });
        if (auto again = run(acts)) failure = std::move(again);
    }
    print(*failure, acts);
    std::fflush(stdout);
    return false;
}

using Clock = std::chrono::steady_clock;

int run_share(const Command& command, std::uint64_t job) {
    const auto start = Clock::now();
    const auto seconds = [&] {
        return std::chrono::duration_cast<std::chrono::seconds>(Clock::now() - start).count();
    };
    std::uint64_t done = 0;
    std::uint64_t failures = 0;
    for (std::uint64_t i = job; i < command.sequences && failures < command.failures;
         i += command.jobs) {
        if (static_cast<std::uint64_t>(seconds()) >= command.seconds) break;
        const std::uint64_t seed = command.well ? (command.from / 2 + i) * 2 : command.from + i;
        if (!check(command.admin ? generate_admin(seed) : generate(seed), command,
                   "seed " + std::to_string(seed))) {
            ++failures;
        }
        ++done;
    }
    std::printf("%llu sequences in %lld s, %llu failed\n", static_cast<unsigned long long>(done),
                static_cast<long long>(seconds()), static_cast<unsigned long long>(failures));
    std::fflush(stdout);
    return failures > 0 ? 1 : 0;
}

int run_files(const Command& command) {
    int code = 0;
    for (const std::string& file : command.files) {
        std::ifstream in(file);
        std::vector<Act> acts;
        for (std::string line; std::getline(in, line);) {
            if (line.empty() || line.starts_with('#')) continue;
            const auto act = parse_act(line);
            if (!act) {
                std::fprintf(stderr, "%s: invalid action: %s\n", file.c_str(), line.c_str());
                return 2;
            }
            acts.push_back(*act);
        }
        if (acts.empty() || !check(std::move(acts), command, file)) code = 1;
    }
    std::printf("%zu files, %s\n", command.files.size(), code == 0 ? "passed" : "failed");
    return code;
}

[[noreturn]] void fail_usage(const std::string& what) {
    std::fprintf(stderr, "random_acts: %s; see --help\n", what.c_str());
    std::exit(2);
}

Command read_command(int argc, char** argv) {
    Command command;
    for (int i = 1; i < argc; ++i) {
        const std::string_view option = argv[i];
        const auto number = [&]() -> std::uint64_t {
            if (++i == argc) fail_usage(std::string(option) + " needs a value");
            if (option == "--from" && std::string_view(argv[i]) == "now") {
                return static_cast<std::uint64_t>(
                    std::chrono::system_clock::now().time_since_epoch().count());
            }
            char* end = nullptr;
            const std::uint64_t value = std::strtoull(argv[i], &end, 10);
            if (*argv[i] == '\0' || *end != '\0')
                fail_usage(std::string(option) + " needs a number");
            return value;
        };
        if (option == "--sequences") {
            command.sequences = number();
        } else if (option == "--seconds") {
            command.seconds = number();
        } else if (option == "--from") {
            command.from = number();
        } else if (option == "--seed") {
            command.from = number();
            command.sequences = 1;
        } else if (option == "--jobs") {
            command.jobs = number();
        } else if (option == "--failures") {
            command.failures = number();
        } else if (option == "--admin") {
            command.admin = true;
        } else if (option == "--well") {
            command.well = true;
        } else if (option == "--as-it-is") {
            command.reduce = false;
        } else if (option == "--show") {
            command.show = true;
        } else if (option == "--help") {
            std::fputs(kHelp, stdout);
            std::exit(0);
        } else if (option.starts_with('-')) {
            fail_usage("unknown option " + std::string(option));
        } else {
            command.files.emplace_back(option);
        }
    }
    return command;
}

}  // namespace

int main(int argc, char** argv) {
    const Command command = read_command(argc, argv);
    if (!command.files.empty()) return run_files(command);
    return cfsgate::test::run_in_processes(
        command.jobs, [&](std::uint64_t job) { return run_share(command, job); });
}
