// SPDX-License-Identifier: Apache-2.0
#include "clients/terminal/question.h"

#include <poll.h>
#include <termios.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <optional>

namespace cfsgate::clients {
namespace {

/// Turns off the local modes `off` while it lives. Signal keys are turned off as well, so that the
/// terminal is always restored. Does nothing if standard input is not a terminal.
class TerminalMode {
public:
    /// `when`: TCSANOW, or TCSAFLUSH to discard what was typed ahead.
    TerminalMode(tcflag_t off, int when) {
        if (::tcgetattr(STDIN_FILENO, &saved_) != 0) return;
        termios mode = saved_;
        mode.c_lflag &= ~(off | tcflag_t{ISIG});
        mode.c_cc[VMIN] = 1;
        mode.c_cc[VTIME] = 0;
        active_ = ::tcsetattr(STDIN_FILENO, when, &mode) == 0;
    }
    /// Discards unread input, which would otherwise answer the next prompt or reach the shell.
    ~TerminalMode() {
        if (!active_) return;
        ::tcflush(STDIN_FILENO, TCIFLUSH);
        ::tcsetattr(STDIN_FILENO, TCSANOW, &saved_);
    }
    TerminalMode(const TerminalMode&) = delete;
    TerminalMode& operator=(const TerminalMode&) = delete;

    bool active() const { return active_; }
    /// `key` is an index into termios::c_cc, such as VINTR.
    bool is_key(char byte, std::size_t key) const {
        return active_ && static_cast<cc_t>(byte) == saved_.c_cc[key];
    }

private:
    termios saved_{};
    bool active_ = false;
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

constexpr std::string_view kTokenWhitespace = " \t\r\n";
constexpr std::size_t kTokenBytesMax = 64UL << 10;
/// The lines of one paste arrive within this time of each other.
constexpr int kPastePauseMs = 500;

bool paste_continues() {
    pollfd input{STDIN_FILENO, POLLIN, 0};
    return ::poll(&input, 1, kPastePauseMs) > 0;
}

/// Reads one byte at a time, which leaves later lines, such as a password, for the next reader.
Result<std::string> read_pasted_text(const std::string& name, const TokenCheck& is_token) {
    // Canonical mode would truncate a line at 4095 bytes.
    const TerminalMode terminal(ICANON, TCSANOW);
    if (terminal.active()) std::fprintf(stderr, "Paste the %s and press Enter: ", name.c_str());
    std::string text;
    while (text.size() <= kTokenBytesMax) {
        char byte = 0;
        const ssize_t count = ::read(STDIN_FILENO, &byte, 1);
        if (count < 0 && errno == EINTR) continue;
        if (count < 0) return fail_posix(errno, "cannot read the " + name);
        if (count == 0 || terminal.is_key(byte, VEOF)) return text;
        if (terminal.is_key(byte, VINTR)) return fail(Errno::Interrupted, "interrupted");
        if (terminal.is_key(byte, VKILL)) {
            text.clear();
        } else if (terminal.is_key(byte, VERASE)) {
            if (!text.empty()) text.pop_back();
        } else {
            text += byte;
        }
        // Only the first line break after a non-blank line can complete the token.
        if (byte != '\n' || text.size() < 2) continue;
        const bool is_new_line = text[text.size() - 2] != '\n';
        if (is_new_line && is_token(clean_token(text, is_token))) return text;
        if (terminal.active() && !paste_continues()) return text;
    }
    return fail(Errno::FileTooBig, "cannot read the " + name + ": the input is larger than 64 KiB");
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
        const TerminalMode hidden(ECHO, TCSAFLUSH);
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

std::string clean_token(std::string_view text, const TokenCheck& is_token) {
    std::string joined(text);
    std::erase_if(joined,
                  [](char byte) { return kTokenWhitespace.find(byte) != std::string::npos; });
    if (is_token(joined)) return joined;
    text.remove_prefix(std::min(text.find_first_not_of(kTokenWhitespace), text.size()));
    text = text.substr(0, text.find_first_of("\r\n"));
    return std::string(text.substr(0, text.find_last_not_of(kTokenWhitespace) + 1));
}

Result<std::string> read_token(const std::string& operand, const std::string& name,
                               const TokenCheck& is_token) {
    if (operand != "-") return clean_token(operand, is_token);
    std::string token = clean_token(CFSGATE_TRY(read_pasted_text(name, is_token)), is_token);
    if (token.empty())
        return fail(Errno::Invalid, "cannot read the " + name + ": the input is empty");
    return token;
}

}  // namespace cfsgate::clients
