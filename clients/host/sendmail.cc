// SPDX-License-Identifier: Apache-2.0
#include "clients/host/sendmail.h"

#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstdlib>

#include "store/base/base64.h"
#include "store/base/process.h"
#include "store/base/quoting.h"
#include "store/base/text.h"

namespace cfsgate::clients {
namespace {

constexpr std::chrono::seconds kSendmailTimeout{30};
constexpr std::size_t kMailLineBytesMax = 998;  // RFC 5322, 2.1.1
constexpr std::size_t kBase64LineBytes = 57;    // RFC 2045, 6.8: 76 characters
constexpr std::size_t kHeaderValueBytesMax = 254;

/// Without "=", no name can pose as an encoded word of RFC 2047.
std::string header_text(const std::string& text) {
    std::string plain = text.substr(0, kHeaderValueBytesMax);
    std::ranges::replace_if(plain, [](char c) { return c < ' ' || c > '~' || c == '='; }, '?');
    return plain;
}

}  // namespace

Result<std::string> find_sendmail() {
    const char* const path = ::secure_getenv("PATH");
    const std::string directories = std::string(path != nullptr ? path : "") + ":/usr/sbin";
    for (const std::string_view directory : split_words(directories, ":")) {
        std::string program = std::string(directory) + "/sendmail";
        if (::access(program.c_str(), X_OK) == 0) return program;
    }
    return fail(Errno::NotFound, "sendmail is missing; install a mail server such as postfix");
}

Status check_recipient(const std::string& recipient) {
    const auto is_allowed = [](char c) {
        return is_letter(c) || is_digit(c) ||
               std::string_view("@.-_+='").find(c) != std::string_view::npos;
    };
    if (!recipient.empty() && recipient.size() <= kHeaderValueBytesMax &&
        !recipient.starts_with('-') && std::ranges::all_of(recipient, is_allowed))
        return {};
    return fail(Errno::Invalid, "invalid value '" + recipient +
                                    "' for mail-to: expected one user name or address, or off");
}

Result<std::string> format_mail(const std::string& recipient, const Mail& mail) {
    CFSGATE_TRY(check_recipient(recipient));
    std::string body;
    bool fits = true;
    for (const std::string& line : mail.lines) {
        const std::string shown = printable(line);
        fits = fits && shown.size() <= kMailLineBytesMax;
        body += shown + "\n";
    }
    std::string text = "From: cfsgate <root>\nTo: " + recipient +
                       "\nSubject: " + header_text(mail.subject) +
                       "\nAuto-Submitted: auto-generated\nMIME-Version: 1.0\n"
                       "Content-Type: text/plain; charset=utf-8\nContent-Transfer-Encoding: ";
    if (fits) return text + "8bit\n\n" + body;
    // A mail server would break the long line, and with it the command in it.
    text += "base64\n\n";
    for (std::size_t at = 0; at < body.size(); at += kBase64LineBytes)
        text += encode_base64(body.substr(at, kBase64LineBytes)) + "\n";
    return text;
}

Status send_mail(const std::string& recipient, const Mail& mail) {
    const std::string text = CFSGATE_TRY(format_mail(recipient, mail));
    const std::string program = CFSGATE_TRY(find_sendmail());
    const auto done = CFSGATE_TRY(read_program({program, "-i", recipient}, kSendmailTimeout, text,
                                               {.close_descriptors = true}));
    if (done.code == 0) return {};
    const std::string cause(trim(done.errors));
    return fail(Errno::InputOutput, "sendmail exited with status " + std::to_string(done.code) +
                                        (cause.empty() ? "" : ": " + cause));
}

}  // namespace cfsgate::clients
