// SPDX-License-Identifier: Apache-2.0
#include "gateway/fuse/pending_signals.h"

#include <csignal>
#include <cstdint>
#include <initializer_list>
#include <optional>
#include <string>

#include "store/base/files.h"
#include "store/base/numbers.h"

namespace cfsgate::gateway::fuse {
namespace {

/// The list of supplementary groups, up to 65,536 numbers, precedes the masks.
constexpr std::size_t kStatusBytesMax = 1U << 20;

constexpr std::uint64_t signal_mask(std::initializer_list<int> signals) {
    std::uint64_t mask = 0;
    for (const int signal : signals) mask |= std::uint64_t{1} << (signal - 1);
    return mask;
}

constexpr std::uint64_t kStopSignals =
    signal_mask({SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGKILL, SIGALRM});
/// Their default action is to ignore the signal, or to suspend or resume the process (signal(7)).
constexpr std::uint64_t kNonFatalSignals =
    signal_mask({SIGCHLD, SIGURG, SIGWINCH, SIGCONT, SIGSTOP, SIGTSTP, SIGTTIN, SIGTTOU});

std::optional<std::uint64_t> status_mask(std::string_view status, const std::string& field) {
    const std::string label = "\n" + field + ":\t";
    const std::size_t at = status.find(label);
    if (at == std::string_view::npos) return {};
    status.remove_prefix(at + label.size());
    return parse_number(status.substr(0, status.find('\n')), 16);
}

}  // namespace

bool shows_stop_signal(std::string_view status) {
    const auto for_thread = status_mask(status, "SigPnd");
    const auto for_process = status_mask(status, "ShdPnd");
    const auto blocked = status_mask(status, "SigBlk");
    const auto ignored = status_mask(status, "SigIgn");
    const auto caught = status_mask(status, "SigCgt");
    if (!for_thread || !for_process || !blocked || !ignored || !caught) return false;
    const std::uint64_t deliverable = (*for_thread | *for_process) & ~(*blocked | *ignored);
    const std::uint64_t fatal = ~(*caught | kNonFatalSignals);
    return (deliverable & (kStopSignals | fatal)) != 0;
}

bool has_stop_signal(pid_t thread) {
    if (thread <= 0) return false;
    const auto status =
        read_small_file("/proc/" + std::to_string(thread) + "/status", kStatusBytesMax);
    return status && shows_stop_signal(*status);
}

}  // namespace cfsgate::gateway::fuse
