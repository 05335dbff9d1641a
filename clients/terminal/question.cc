// SPDX-License-Identifier: Apache-2.0
#include "clients/terminal/question.h"

#include <termios.h>
#include <unistd.h>

#include <cstdio>
#include <optional>

namespace cfsgate::clients {
namespace {

/// The terminal shows nothing of what is typed. Ctrl-C is a letter meanwhile: a program that it ends would leave the
/// terminal so.
class HiddenTyping {
public:
    HiddenTyping() {
        if (::tcgetattr(STDIN_FILENO, &before_) != 0) return;
        termios hidden = before_;
        hidden.c_lflag &= ~static_cast<tcflag_t>(ECHO | ISIG);
        changed_ = ::tcsetattr(STDIN_FILENO, TCSAFLUSH, &hidden) == 0;
    }
    ~HiddenTyping() {
        if (changed_) ::tcsetattr(STDIN_FILENO, TCSAFLUSH, &before_);
    }
    HiddenTyping(const HiddenTyping&) = delete;
    HiddenTyping& operator=(const HiddenTyping&) = delete;

private:
    termios before_{};
    bool changed_ = false;
};

/// Letter by letter, so that the lines behind it are left for others. Nothing at the end of the input.
std::optional<std::string> next_line() {
    constexpr std::size_t kLineMax = 4096;
    std::string line;
    char letter = 0;
    while (line.size() < kLineMax) {
        if (::read(STDIN_FILENO, &letter, 1) != 1) {
            if (line.empty()) return {};
            break;
        }
        if (letter == '\n') break;
        line += letter;
    }
    return line;
}

}  // namespace

bool can_ask() { return ::isatty(STDIN_FILENO) != 0; }

bool is_confirmed(const std::string& question) {
    std::fprintf(stderr, "%s (yes/no) ", question.c_str());
    const auto answer = next_line();
    return answer == "yes" || answer == "y" || answer == "Y";
}

Result<std::string> ask_secret(const std::string& question) {
    std::optional<std::string> answer;
    if (can_ask()) {
        const HiddenTyping hidden;
        std::fprintf(stderr, "%s: ", question.c_str());
        answer = next_line();
        std::fputs("\n", stderr);
    } else {
        answer = next_line();
    }
    constexpr char kCtrlC = 3;
    if (answer && answer->find(kCtrlC) != std::string::npos)
        return fail(Errno::Interrupted, "interrupted");
    if (answer && !answer->empty()) return *answer;
    return fail(
        Errno::Invalid,
        question + " is missing: enter it at a terminal, or pass it as a line on standard input");
}

}  // namespace cfsgate::clients
