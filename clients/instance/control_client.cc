// SPDX-License-Identifier: Apache-2.0
#include "clients/instance/control_client.h"

#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <string_view>

#include "clients/terminal/output.h"
#include "clients/terminal/table.h"
#include "store/base/base64.h"
#include "store/base/json.h"
#include "store/base/json_bytes.h"

namespace cfsgate::clients {
namespace {

using nlohmann::json;

constexpr std::size_t kResponseBytesMax = 256UL << 20;

Status send_all(const UniqueFd& socket, std::string_view text) {
    while (!text.empty()) {
        const ssize_t count = ::send(socket.get(), text.data(), text.size(), MSG_NOSIGNAL);
        if (count < 0 && errno == EINTR) continue;
        // The daemon may have refused and closed; its answer is still to be read.
        if (count < 0 && errno == EPIPE) return {};
        if (count < 0) return fail_posix(errno, "send");
        text.remove_prefix(static_cast<std::size_t>(count));
    }
    return {};
}

Status receive_more(const UniqueFd& socket, std::string& text) {
    std::array<char, 65536> piece{};
    ssize_t count = -1;
    do {
        count = ::recv(socket.get(), piece.data(), piece.size(), 0);
    } while (count < 0 && errno == EINTR);
    if (count < 0) return fail_posix(errno, "receive");
    if (count == 0)
        return fail(Errno::InputOutput, "the daemon closed the connection without a response");
    text.append(piece.data(), static_cast<std::size_t>(count));
    return {};
}

/// The response, and the bytes behind it.
Result<std::pair<json, std::string>> converse(const UniqueFd& socket, json request) {
    encode_byte_strings(request);
    CFSGATE_TRY(send_all(socket, request.dump() + "\n"));
    std::string text;
    std::size_t end = std::string::npos;
    for (std::size_t searched = 0; end == std::string::npos; end = text.find('\n', searched)) {
        if (text.size() > kResponseBytesMax)
            return fail(Errno::BadMessage, "the response is too large");
        searched = text.size();
        CFSGATE_TRY(receive_more(socket, text));
    }
    json response = parse_json(std::string_view(text).substr(0, end));
    text.erase(0, end + 1);
    if (request.contains(requests::kByteStrings)) decode_byte_strings(response);
    const std::size_t wanted =
        response.is_object() ? response.value("body_bytes", std::size_t{0}) : 0;
    while (text.size() < wanted) CFSGATE_TRY(receive_more(socket, text));
    return std::pair(std::move(response), std::move(text));
}

Answer failed(ExitCode code, std::string text) { return {{}, {code, std::move(text)}}; }

}  // namespace

Result<UniqueFd> connect_socket(const std::string& path, std::chrono::seconds timeout) {
    sockaddr_un address{};
    address.sun_family = AF_UNIX;
    if (path.size() >= sizeof(address.sun_path)) return fail(Errno::NameTooLong, path);
    std::memcpy(&address.sun_path[0], path.data(), path.size());
    UniqueFd socket(::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0));
    if (!socket.valid()) return fail_posix(errno, "socket");
    const timeval limit{.tv_sec = timeout.count(), .tv_usec = 0};
    for (const int option : {SO_SNDTIMEO, SO_RCVTIMEO}) {
        if (::setsockopt(socket.get(), SOL_SOCKET, option, &limit, sizeof limit) != 0)
            return fail_posix(errno, "socket");
    }
    const auto* generic = reinterpret_cast<const sockaddr*>(&address);
    if (::connect(socket.get(), generic, sizeof(address)) != 0) return fail_posix(errno, path);
    return socket;
}

std::string silence_text() {
    return "no response within " + std::to_string(kAnswerTimeout.count()) + " s";
}

AskError silent_daemon() {
    return {kNotReachable,
            "the daemon is frozen or overloaded: " + silence_text() +
                "; check dmesg for a hung disk, and ps for a stopped process",
            kSilent};
}

std::int64_t listening_process(const std::string& control) {
    const auto socket = connect_socket(control, kAnswerTimeout);
    ucred peer{};
    socklen_t size = sizeof peer;
    return socket && ::getsockopt(socket->get(), SOL_SOCKET, SO_PEERCRED, &peer, &size) == 0
               ? peer.pid
               : 0;
}

Answer ask_encoded(const std::string& control, const json& request, std::chrono::seconds timeout) {
    if (control.empty()) return failed(kNotReachable, "no daemon serves the selected store");
    const auto socket = connect_socket(control, timeout);
    if (!socket && socket.error().code == Errno::TryAgain) return {{}, silent_daemon()};
    if (!socket) {
        return failed(kNotReachable,
                      "cannot connect to the daemon: " + socket.error().detail +
                          (::geteuid() != 0 ? "; run this as root" : "; check that it is running"));
    }
    auto answer = converse(*socket, request);
    if (!answer && answer.error().code == Errno::TryAgain) return {{}, silent_daemon()};
    if (!answer) return failed(kNotReachable, control + ": " + answer.error().detail);
    json& response = answer->first;
    if (!response.is_object())
        return failed(kNotReachable, control + ": the response is not valid JSON");
    if (response.value("ok", false)) {
        return {std::move(response), {}, std::move(answer->second)};
    }
    Answer refused = failed(kFailed, response.value("error", ""));
    refused.error.name = response.value("code", "");
    return refused;
}

int report(const AskError& error) {
    std::fprintf(stderr, "cfsgate: %s\n", printable(error.text).c_str());
    return error.code;
}

int report(const Arguments& arguments, const Answer& answer) {
    if (!answer.response) return report(answer.error);
    if (arguments.json) print_json(*answer.response);
    return kOk;
}

int report_success(const Arguments& arguments, const json& document,
                   const std::vector<std::string>& lines) {
    if (arguments.json) {
        print_json(document);
    } else {
        print_lines(lines);
    }
    return kOk;
}

int finish_output() {
    if (std::fflush(stdout) == 0 && std::ferror(stdout) == 0) return kOk;
    return report({kFailed, "cannot write to standard output"});
}

int print_content(const std::string& data, const std::string& path) {
    const auto content = decode_base64(data);
    if (!content) return report({kFailed, path + ": invalid response from the daemon"});
    std::fwrite(content->data(), 1, content->size(), stdout);
    return finish_output();
}

}  // namespace cfsgate::clients
