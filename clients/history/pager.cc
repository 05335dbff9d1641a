// SPDX-License-Identifier: Apache-2.0
#include "clients/history/pager.h"

#include <unistd.h>

#include <csignal>
#include <cstdlib>
#include <utility>

namespace cfsgate::clients {
namespace {

/// The shell runs the user's pager; `cat` keeps the output if there is none.
constexpr const char* kPagerCommand =
    "export LESS=\"${LESS-FRX}\"; pager=${PAGER-less}; "
    "if command -v \"${pager%% *}\" >/dev/null 2>&1; then eval \"$pager\"; else cat; fi";

bool is_capable_terminal() {
    const char* const terminal = ::secure_getenv("TERM");
    return ::isatty(STDOUT_FILENO) != 0 && terminal != nullptr &&
           std::string_view(terminal) != "dumb";
}

}  // namespace

bool wants_color() {
    const char* const off = ::secure_getenv("NO_COLOR");
    return is_capable_terminal() && (off == nullptr || *off == '\0');
}

Pager::Pager(bool allowed) {
    if (!allowed || !is_capable_terminal()) return;
    // NOLINTNEXTLINE(bugprone-command-processor): $PAGER is a shell command
    pipe_ = ::popen(kPagerCommand, "we");
    if (pipe_ == nullptr) return;
    // Both keys belong to the pager, which must be able to restore the terminal.
    std::signal(SIGPIPE, SIG_IGN);
    std::signal(SIGINT, SIG_IGN);
}

bool Pager::write(std::string_view text) {
    std::FILE* const out = pipe_ != nullptr ? pipe_ : stdout;
    const bool written =
        std::fwrite(text.data(), 1, text.size(), out) == text.size() && std::fflush(out) == 0;
    failed_ = failed_ || (!written && pipe_ == nullptr);
    return written;
}

bool Pager::close() {
    if (pipe_ != nullptr) ::pclose(std::exchange(pipe_, nullptr));
    return !failed_;
}

}  // namespace cfsgate::clients
