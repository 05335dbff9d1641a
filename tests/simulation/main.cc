// SPDX-License-Identifier: Apache-2.0
// Runs seeded histories of a simulated cluster. See --help and docs/internals/testing.md.
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <span>
#include <string>
#include <string_view>

#include "tests/simulation/simulation.h"

namespace {

using cfsgate::replication::Ack;
using cfsgate::simulation::Broken;
using cfsgate::simulation::kClauseSabotages;
using cfsgate::simulation::kEpochSabotages;
using cfsgate::simulation::kSabotages;
using cfsgate::simulation::Options;
using cfsgate::simulation::Sabotage;
using cfsgate::simulation::Simulation;
using cfsgate::simulation::Totals;

constexpr const char* kHelp =
    "Usage: simulate [OPTION...]\n"
    "  --histories N    how many, 2000 if not given\n"
    "  --from S         the seed of the first one, 1 if not given\n"
    "  --seed S         only this one, with its whole trace\n"
    "  --nodes N        2 to 64; 2 to 7, as the seed has it, if not given\n"
    "  --ack ACK        the members' --ack: auto (default), majority, delivery or rotation\n"
    "  --old            older cfsgate members, which have no epochs, come and go\n"
    "  --mixed          members that behave like pmxcfs come and go\n"
    "  --diverge        adds local mode, forced quorum, a QDevice, replaced stores and power\n"
    "                   failures of all nodes\n"
    "  --majorities     one majority follows another, each cut off just after an acknowledgement\n"
    "  --slow-disks     members often go on before a new epoch is on their disk\n"
    "  --stories        random stories: changing votes, HA locks, lost lineages and more\n"
    "  --story STORY    only this one, such as '3 plain: 12|3, save 1, 123'; prints its outcome\n"
    "  --lost-max N     fails if a process sees more acknowledged creations lost, in whatever way\n"
    "  --jobs N         processes, 1 if not given\n"
    "  --progress       says how far it is, and which seeds had a creation overruled, or with\n"
    "                   --ack rotation lost in any way\n"
    "  --traffic FILES  no faults; prints the bytes that a restart of one daemon sends\n"
    "  --sabotage NAME  with this bug\n"
    "  --all-sabotages  each bug must be found within the histories\n";

struct Command {
    Options options;
    std::uint64_t histories = 2000;
    std::uint64_t from = 1;
    std::uint64_t jobs = 1;
    std::optional<std::uint64_t> lost_max;
    bool progress = false;
    bool all_sabotages = false;
};

constexpr std::size_t kTraceLinesShown = 60;

void report(const Options& options, const Simulation& simulation, const char* why) {
    std::printf("seed %llu%s: %s\n", static_cast<unsigned long long>(options.seed),
                options.mixed ? " (mixed)" : "", why);
    const auto& lines = simulation.trace_lines();
    const std::size_t first = lines.size() - std::min(lines.size(), kTraceLinesShown);
    for (std::size_t i = first; i < lines.size(); ++i) std::printf("  %s\n", lines[i].c_str());
    std::printf("for its whole trace, repeat the command with --seed %llu\n",
                static_cast<unsigned long long>(options.seed));
}

bool run_one(const Options& options, Totals& totals, bool quiet, std::string* found) {
    Simulation simulation(options);
    try {
        simulation.run();
        totals.add(simulation.totals());
        if (options.story) std::printf("outcome: %s\n", simulation.outcome().c_str());
        return true;
    } catch (const Broken& broken) {
        if (found != nullptr) *found = broken.what();
        if (!quiet) report(options, simulation, broken.what());
        return false;
    }
}

using Clock = std::chrono::steady_clock;

double seconds_since(Clock::time_point start) {
    return std::chrono::duration<double>(Clock::now() - start).count();
}

void print(const Totals& totals, double seconds) {
    const auto number = [](std::uint64_t value) { return static_cast<unsigned long long>(value); };
    std::printf(
        "%llu histories in %.0f s: %llu steps, %llu rings, %llu kills, %llu takeovers, %llu "
        "rounds ended without a silent member, %llu verifications, %llu times a member's tree "
        "differed, %llu changes performed twice; %llu "
        "calls, %llu acknowledged; of %llu "
        "acknowledged creations %llu lost by those who were cut off, %llu overruled by a tree "
        "written apart, %llu undone by power cuts before they were durable\n",
        number(totals.histories), seconds, number(totals.steps), number(totals.rings),
        number(totals.kills), number(totals.takeovers), number(totals.left_out),
        number(totals.verifications), number(totals.unequal), number(totals.repeated),
        number(totals.calls), number(totals.acknowledged), number(totals.creations),
        number(totals.lost_apart), number(totals.lost_overruled), number(totals.lost_undone));
    if (totals.guaranteed + totals.forks == 0) return;
    std::printf("%llu creations acknowledged by a majority, %llu kept in %llu forks\n",
                number(totals.guaranteed), number(totals.kept_for_merge), number(totals.forks));
}

/// Every `jobs`-th history, beginning with number `job`. Returns an exit code.
int run_share(const Command& command, std::uint64_t job) {
    Totals totals;
    int code = 0;
    const auto start = Clock::now();
    auto said = start;
    for (std::uint64_t i = job; i < command.histories; i += command.jobs) {
        Options options = command.options;
        options.seed = command.from + i;
        const auto odd = [&] {
            return totals.lost_overruled + (options.ack == Ack::Rotation ? totals.lost_apart : 0);
        };
        const std::uint64_t before = odd();
        if (!run_one(options, totals, false, nullptr)) code = 1;
        if (command.progress && odd() > before) {
            std::printf("a creation lost, with seed %llu\n",
                        static_cast<unsigned long long>(options.seed));
        }
        if (command.progress && seconds_since(said) >= 30) {
            said = Clock::now();
            std::printf("process %llu: at seed %llu after %.0f s\n",
                        static_cast<unsigned long long>(job + 1),
                        static_cast<unsigned long long>(options.seed), seconds_since(start));
        }
        std::fflush(stdout);
    }
    print(totals, seconds_since(start));
    const std::uint64_t lost = totals.lost_apart + totals.lost_overruled + totals.lost_undone;
    if (command.lost_max && lost > *command.lost_max) {
        std::printf("more are lost than may be\n");
        code = 1;
    }
    std::fflush(stdout);
    return code;
}

int run_shares(const Command& command) {
    if (command.jobs <= 1) return run_share(command, 0);
    std::fflush(stdout);
    std::uint64_t running = 0;
    for (; running < command.jobs; ++running) {
        const pid_t child = ::fork();
        if (child < 0) break;
        if (child == 0) std::_Exit(run_share(command, running));
    }
    int code = running == command.jobs ? 0 : 1;
    for (; running > 0; --running) {
        int status = 0;
        if (::wait(&status) < 0 || status != 0) code = 1;
    }
    return code;
}

int run_sabotages(const Command& command) {
    int code = 0;
    using Sabotages = std::span<const std::pair<Sabotage, std::string_view>>;
    Sabotages sabotages = command.options.diverges ? Sabotages(kEpochSabotages) : kSabotages;
    if (command.options.plays_story) sabotages = kClauseSabotages;
    for (const auto& [sabotage, name] : sabotages) {
        Options options = command.options;
        options.sabotage = sabotage;
        options.changes_majorities =
            !options.plays_story && cfsgate::simulation::needs_changing_majorities(sabotage);
        // A majority never acknowledges the changes that only this rule protects.
        if (sabotage == Sabotage::NoTail) options.ack = Ack::Delivery;
        // Without divergence, a node rarely has an entry that the leader lacks.
        if (sabotage == Sabotage::KeepAtTakeover) options.diverges = true;
        if (sabotage == Sabotage::FalseAbility) options.mixed = options.has_old_members = true;
        Totals totals;
        std::string found;
        std::uint64_t seed = command.from;
        const std::uint64_t end = command.from + command.histories;
        for (; seed < end; ++seed) {
            options.seed = seed;
            if (!run_one(options, totals, true, &found)) break;
        }
        if (seed == end) {
            code = 1;
            found = "NOT FOUND";
        }
        found.resize(std::min(found.find('\n'), found.size()));
        std::printf("%-20.*s seed %llu: %s\n", static_cast<int>(name.size()), name.data(),
                    static_cast<unsigned long long>(seed), found.c_str());
        std::fflush(stdout);
    }
    return code;
}

int print_traffic(Options options, std::uint64_t seed) {
    options.seed = seed;
    Simulation simulation(options);
    try {
        const auto traffic = simulation.measure_traffic();
        std::printf("restart: %llu bytes\nreturn after 100 changes: %llu bytes\n",
                    static_cast<unsigned long long>(traffic.restart_bytes),
                    static_cast<unsigned long long>(traffic.return_bytes));
        return 0;
    } catch (const Broken& broken) {
        report(options, simulation, broken.what());
        return 1;
    }
}

[[noreturn]] void fail_usage(const std::string& what) {
    std::fprintf(stderr, "simulate: %s; see --help\n", what.c_str());
    std::exit(2);
}

Sabotage sabotage_of(std::string_view wanted) {
    for (const auto& [sabotage, name] : kSabotages) {
        if (name == wanted) return sabotage;
    }
    for (const auto& [sabotage, name] : kEpochSabotages) {
        if (name == wanted) return sabotage;
    }
    for (const auto& [sabotage, name] : kClauseSabotages) {
        if (name == wanted) return sabotage;
    }
    fail_usage("there is no such bug");
}

Ack ack_of(std::string_view name) {
    if (name == "majority") return Ack::Majority;
    if (name == "auto") return Ack::Auto;
    if (name == "rotation") return Ack::Rotation;
    if (name != "delivery") fail_usage("--ack takes auto, majority, delivery or rotation");
    return Ack::Delivery;
}

Command read_command(int argc, char** argv) {
    Command command;
    bool single = false;
    for (int i = 1; i < argc; ++i) {
        const std::string_view option = argv[i];
        const auto number = [&]() -> std::uint64_t {
            if (++i == argc) fail_usage(std::string(option) + " needs a value");
            char* end = nullptr;
            const std::uint64_t value = std::strtoull(argv[i], &end, 10);
            if (*argv[i] == '\0' || *end != '\0') fail_usage("that is no number");
            return value;
        };
        if (option == "--histories") {
            command.histories = number();
        } else if (option == "--from") {
            command.from = number();
        } else if (option == "--seed") {
            command.from = number();
            single = true;
        } else if (option == "--nodes") {
            command.options.nodes = number();
            if (*command.options.nodes < 2 || *command.options.nodes > 64) fail_usage("2 to 64");
        } else if (option == "--traffic") {
            command.options.files = std::max<std::uint64_t>(number(), 1);
        } else if (option == "--lost-max") {
            command.lost_max = number();
        } else if (option == "--jobs") {
            command.jobs = number();
        } else if (option == "--ack") {
            if (++i == argc) fail_usage("--ack needs a value");
            command.options.ack = ack_of(argv[i]);
        } else if (option == "--diverge") {
            command.options.diverges = true;
        } else if (option == "--slow-disks") {
            command.options.has_slow_disks = true;
        } else if (option == "--majorities") {
            command.options.changes_majorities = command.options.diverges = true;
        } else if (option == "--stories") {
            command.options.plays_story = command.options.diverges = true;
        } else if (option == "--story") {
            if (++i == argc) fail_usage("--story needs a value");
            command.options.story = cfsgate::simulation::parse_story(argv[i]);
            if (!command.options.story) fail_usage("invalid story");
            command.options.plays_story = command.options.diverges = true;
        } else if (option == "--old") {
            command.options.has_old_members = true;
        } else if (option == "--mixed") {
            command.options.mixed = command.options.has_old_members = true;
        } else if (option == "--progress") {
            command.progress = true;
        } else if (option == "--all-sabotages") {
            command.all_sabotages = true;
        } else if (option == "--sabotage") {
            if (++i == argc) fail_usage("--sabotage needs a value");
            command.options.sabotage = sabotage_of(argv[i]);
        } else if (option == "--help") {
            std::fputs(kHelp, stdout);
            std::exit(0);
        } else {
            fail_usage("there is no option " + std::string(option));
        }
    }
    const Options& options = command.options;
    if (options.plays_story && (options.has_old_members || options.changes_majorities ||
                                options.nodes || options.files || options.ack != Ack::Auto)) {
        fail_usage("stories cannot be combined with another variant");
    }
    if (single) {
        command.histories = 1;
        command.jobs = 1;
        command.options.verbose = true;
    }
    return command;
}

}  // namespace

int main(int argc, char** argv) {
    const Command command = read_command(argc, argv);
    if (command.options.files) return print_traffic(command.options, command.from);
    return command.all_sabotages ? run_sabotages(command) : run_shares(command);
}
