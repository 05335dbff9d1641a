// SPDX-License-Identifier: Apache-2.0
// Asks the daemon over its control socket. Never touches the mount.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "clients/cli/arguments.h"
#include "clients/terminal/exit_code.h"
#include "gateway/api/requests.h"
#include "store/base/json.h"
#include "store/base/result.h"
#include "store/base/unique_fd.h"

namespace cfsgate::clients {

/// How long `status`, `doctor` and the console wait for the daemon, and for each probe.
inline constexpr std::chrono::seconds kAnswerTimeout{8};
/// AskError::name if the daemon has not responded in time.
inline constexpr const char* kSilent = "Silent";

/// For the error NotImplemented.
inline constexpr const char* kDaemonIsOlder =
    "the running daemon is older than this command; restart it";

/// Why an answer is missing.
struct AskError {
    ExitCode code = kFailed;
    std::string text;
    std::string name = {};  ///< of the daemon's error, such as "NotFound"
};

struct Answer {
    std::optional<nlohmann::json> response;  ///< set where the daemon said "ok"
    AskError error;                          ///< where it is not
    std::string body = {};                   ///< the bytes behind the response (request `tree`)
};

template <class Request>
struct AnswerTo : Answer {
    /// Has only default values if there is no response. `--json` prints `response` instead, which
    /// has exactly the keys of the daemon's version.
    Request::Response decoded() const {
        if (!response) return {};
        return responses::decode<typename Request::Response>(*response);
    }
};

/// Connects to a Unix socket of the daemon. Errors: NameTooLong; system errors.
Result<UniqueFd> connect_socket(const std::string& path, std::chrono::seconds timeout = {});

/// A request as JSON, for those that keep one to send it later.
/// Without a timeout, it waits indefinitely.
Answer ask_encoded(const std::string& control, const nlohmann::json& request,
                   std::chrono::seconds timeout = {});

std::string silence_text();
AskError silent_daemon();

/// The ID of the process that listens on the socket, as this process sees it; 0 if it sees none.
std::int64_t listening_process(const std::string& control);

/// Sends one request of gateway/api/requests.h and waits for its response.
template <class Request>
AnswerTo<Request> ask(const std::string& control, const Request& request,
                      std::chrono::seconds timeout = {}) {
    return {ask_encoded(control, requests::encode(request), timeout)};
}

/// Prints an error in the form of all messages. Returns its exit code.
int report(const AskError& error);
/// Prints the error, or with --json the response. Returns the exit code.
int report(const Arguments& arguments, const Answer& answer);
/// Prints `document` with --json, and otherwise `lines`. Returns kOk.
int report_success(const Arguments& arguments, const nlohmann::json& document,
                   const std::vector<std::string>& lines);
/// After the last output: fails if any of it was lost.
int finish_output();
/// Prints the base64 `data` of a response about `path`. Returns the exit code.
int print_content(const std::string& data, const std::string& path);

}  // namespace cfsgate::clients
