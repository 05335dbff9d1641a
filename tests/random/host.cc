// SPDX-License-Identifier: Apache-2.0
#include "tests/random/host.h"

#include <sys/mman.h>
#include <sys/stat.h>

#include <filesystem>
#include <mutex>
#include <new>
#include <stdexcept>
#include <variant>

#include "clients/commands/command_table.h"
#include "clients/terminal/exit_code.h"
#include "tests/random/act.h"
#include "tests/random/broken.h"

namespace cfsgate::sequences {
namespace {

constexpr std::uint32_t kStartTime = 1'700'000'000;

Clock* make_shared_clock() {
    void* const memory =
        ::mmap(nullptr, sizeof(Clock), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (memory == MAP_FAILED) throw std::runtime_error("cannot map the clock");
    return new (memory) Clock{kStartTime};
}

}  // namespace

void Host::Unmap::operator()(Clock* clock) const { ::munmap(clock, sizeof(Clock)); }

Host::Host()
    : disk_(std::filesystem::canonical(folder_.path())),
      places_{.root = folder_.path(),
              .state = disk_.path() + "/state",
              .out = disk_.path() + "/out",
              .control = folder_.file("control"),
              .log = folder_.file("log")},
      clock_(make_shared_clock()),
      daemon_(places_, *clock_) {
    std::filesystem::create_directory(places_.state);
    std::filesystem::create_directory(places_.out);
    disk_.sync();
}

void Host::inject(Fault fault, const std::function<void()>& action) {
    disk_.trace().arm(fault);
    action();
    const auto struck = disk_.trace().disarm();
    faulted_ = struck.has_value();
    if (!faulted_) return;
    comment(std::string(name_of(fault.kind)) + " at " + *struck);
    // A background thread may have been struck after the response.
    if (fault.kills() && running()) daemon_.reap();
    if (fault.kind == Fault::Kind::PowerCut) disk_.cut_power(now());
}

void Host::check_ending(const Ending& ending, Fault fault) const {
    if (ending.signal == 0 || (faulted_ && fault.kills() && ending.killed())) return;
    throw Broken("no process crashes", ending.text());
}

DaemonProcess::Started Host::start(const ServiceOptions& options, Fault fault) {
    DaemonProcess::Started started;
    inject(fault, [&] { started = daemon_.start(options); });
    started.ready = running();
    if (started.ending) check_ending(*started.ending, fault);
    if (!started.refusal.empty()) comment("refused: " + started.refusal);
    return started;
}

std::optional<nlohmann::json> Host::ask(const nlohmann::json& request, Fault fault) {
    std::optional<nlohmann::json> answer;
    Ending ending;
    inject(fault, [&] {
        answer = daemon_.ask(request);
        if (!answer) ending = daemon_.reap();
    });
    if (faulted_ && fault.kills()) return {};
    if (!answer) throw Broken("no process crashes", ending.text() + " at " + request.dump());
    return answer;
}

Ending Host::stop(Fault fault) {
    Ending ending;
    inject(fault, [&] { ending = daemon_.stop(); });
    check_ending(ending, fault);
    comment(ending.text());
    return ending;
}

void Host::kill() {
    const std::lock_guard guard(disk_.trace());
    daemon_.kill();
}

void Host::cut_power(std::uint64_t seed) {
    if (running()) kill();
    disk_.cut_power(seed);
}

Ending Host::run(const std::string& name, std::vector<std::string> words, Fault fault) {
    const clients::Command& command = *clients::find_command(name);
    words.insert(words.end(), {"--config=/dev/null", "--control=" + places_.control,
                               "--state=" + places_.state, "--mount=" + places_.root + "/mount"});
    const auto program = [&] {
        const auto parsed = clients::parse_arguments(command, words);
        const auto* arguments = std::get_if<clients::Arguments>(&parsed);
        return arguments != nullptr ? clients::run_command(command, *arguments)
                                    : int{clients::kUsage};
    };
    Ending ending;
    inject(fault, [&] { ending = run_alone(places_, program); });
    check_ending(ending, fault);
    comment(ending.text());
    return ending;
}

}  // namespace cfsgate::sequences
