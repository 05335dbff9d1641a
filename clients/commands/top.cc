// SPDX-License-Identifier: Apache-2.0
#include "clients/terminal/top.h"

#include <unistd.h>

#include <chrono>
#include <cstdio>
#include <thread>

#include "clients/commands/command_table.h"
#include "clients/instance/status_client.h"
#include "clients/terminal/table.h"

namespace cfsgate::clients {
namespace {

using Clock = std::chrono::steady_clock;

constexpr Option kInterval{.name = "interval",
                           .value = "SECONDS",
                           .help = "time between updates, 1 to 3600",
                           .initial = "1",
                           .max = 3600};
constexpr Option kRounds{
    .name = "count,n", .value = "COUNT", .help = "exit after COUNT updates", .max = 1'000'000'000};

constexpr const char* kClearScreen = "\033[H\033[2J";

struct Sample {
    StatusAnswer answer;
    Clock::time_point at;
};

Sample take_sample(const Arguments& arguments) {
    return {ask_status(arguments.control), Clock::now()};
}

void show(const Sample& before, const Sample& now, bool first) {
    const std::chrono::duration<double> passed = now.at - before.at;
    if (::isatty(STDOUT_FILENO) != 0) {
        std::fputs(kClearScreen, stdout);
    } else if (!first) {
        std::puts("");
    }
    print_lines(top_lines(*before.answer.status, *now.answer.status, passed.count()));
    std::fflush(stdout);
}

/// Ends by itself after `count` blocks, or when the daemon or the reader of stdout has gone.
int run_top(const Arguments& arguments) {
    Sample before = take_sample(arguments);
    if (!before.answer.status) return report(before.answer.error);
    const std::uint32_t count = arguments.number(kRounds);
    const std::chrono::seconds interval(arguments.number(kInterval));
    for (std::uint32_t shown = 0; count == 0 || shown < count; ++shown) {
        std::this_thread::sleep_for(interval);
        Sample now = take_sample(arguments);
        if (!now.answer.status) return report(now.answer.error);
        show(before, now, shown == 0);
        before = std::move(now);
    }
    return kOk;
}

}  // namespace

const DeclaredCommand kTopCommand({
    .name = "top",
    .summary = "Show request rates and replication lag",
    .description = "Refreshes until interrupted. A rate is shown as \"-\" across a daemon restart.",
    .examples = {"cfsgate top --interval 5"},
    .options = {kInterval, kRounds},
    .run = run_top,
    .common = Common::Places,
    .listed = {Section::Status, 3},
    .use = {Reach::Socket, InShadow::Allowed},
});

}  // namespace cfsgate::clients
