// SPDX-License-Identifier: Apache-2.0
// Counts the bytes that a membership change sends in a healthy cluster.
#include <cstdint>
#include <string>
#include <utility>

#include "tests/simulation/simulation.h"

namespace cfsgate::simulation {
namespace {

constexpr std::size_t kLogEntries = 1500;  ///< fill the log
constexpr std::size_t kConcurrentLogEntries = 4;
constexpr std::size_t kTasks = 50;  ///< in each node's task list
constexpr std::size_t kMissedChanges = 100;

std::string some_task(test::Prng& prng) {
    const std::string guest = std::to_string(100 + prng.below(10'000));
    return "UPID:pve:" + std::to_string(prng.next()) + ":qmstart:" + guest + ":root@pam:";
}

void set_task_list(replication::Values& values, test::Prng& prng) {
    std::string tasks;
    for (std::size_t i = 0; i < kTasks; ++i) {
        tasks += R"({"type":"qmstart","user":"root@pam","status":"OK","saved":"1","starttime":)" +
                 std::to_string(1'700'000'000 + prng.below(100'000)) + R"(,"upid":")" +
                 some_task(prng) + "\"},";
    }
    if (!values.set("tasklist", tasks)) throw Broken("cannot set a task list");
}

}  // namespace

Traffic Simulation::measure_traffic() {
    calm_ = true;
    set_up(options_.nodes);
    run_until_quiet();
    for (const Node& node : nodes_) set_task_list(node.process->values(), prng_);
    // In one burst, each node would store its own entries first, and so evict others than its peers.
    for (std::size_t i = 0; i < kLogEntries; ++i) {
        nodes_[i % nodes_.size()].process->values().report(
            {6, "root@pam", "pvedaemon", "starting task " + some_task(prng_), 1});
        if (i % kConcurrentLogEntries == 0) run_until_quiet();
    }
    run_until_quiet();

    const std::size_t last = nodes_.size() - 1;
    const auto sent = [this] { return configuration_->bytes_sent() + values_->bytes_sent(); };
    const auto stay_away = [&](std::size_t changes) {
        const std::uint64_t before_leaving = sent();
        end(last, false);
        run_until_quiet(last);
        const std::uint64_t leaving = sent() - before_leaving;
        for (std::size_t i = 0; i < changes; ++i) {
            Call call;
            call.raw = Operation(WriteFile{"other" + std::to_string(prng_.below(*options_.files)),
                                           std::to_string(prng_.next()), 0, true});
            nodes_.front().process->submit(std::move(call));
        }
        run_until_quiet(last);
        const std::uint64_t before_joining = sent();
        start(last);
        run_until_quiet();
        check_end();
        return leaving + sent() - before_joining;
    };
    Traffic traffic;
    traffic.restart_bytes = stay_away(0);
    traffic.return_bytes = stay_away(kMissedChanges);
    return traffic;
}

}  // namespace cfsgate::simulation
