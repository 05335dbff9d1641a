// SPDX-License-Identifier: Apache-2.0
// The program `cfsgate-console PORT SECONDS CONTROL CFSGATE [PLACE...]` serves the console on the loopback address.
// `cfsgate web` becomes it. It is a program of its own so that `cfsgate` does not have to load the library for HTTP.
// CFSGATE is the path of that command, for plans, and each PLACE an option that tells it where the daemon is.
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "clients/console/calls.h"
#include "clients/console/entrance.h"
#include "clients/console/json_answer.h"
#include "clients/console/pages.h"
#include "clients/console/tasks.h"
#include "clients/host/command_process.h"
#include "clients/host/host_names.h"
#include "clients/instance/control_client.h"
#include "gateway/http/server.h"
#include "store/base/json.h"
#include "store/base/json_bytes.h"

namespace cfsgate::console {
namespace {

using nlohmann::json;
using std::chrono::seconds;
namespace http = gateway::http;

constexpr std::size_t kRequestBytesMax = 1UL << 20;
/// The HTTP server closes connections that are silent for 30 seconds.
constexpr seconds kForNews{10};
constexpr seconds kForQuietCommand{600};
constexpr unsigned kEntered = 200;

/// No script, style or address but the console's own.
constexpr const char* kContentPolicy =
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; "
    "base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

std::string type_of(std::string_view name) {
    if (name.ends_with(".js")) return "text/javascript; charset=utf-8";
    if (name.ends_with(".css")) return "text/css; charset=utf-8";
    if (name.ends_with(".svg")) return "image/svg+xml";
    return "text/html; charset=utf-8";
}

http::Answer page_at(std::string_view path) {
    const std::string_view name = path == "/" ? "index.html" : path.substr(1);
    const auto found = std::find_if(pages().begin(), pages().end(),
                                    [&](const Page& page) { return page.name == name; });
    if (found == pages().end()) return {.status = 404, .body = "page not found\n"};
    return {.type = type_of(name), .body = std::string(found->content)};
}

std::string address_of(const std::string& place, const std::string& ticket) {
    return "http://" + place + "/#" + ticket;
}

/// Threads: any; each client has one.
class Console {
public:
    Console(std::string secret, std::string control, std::string command,
            std::vector<std::string> places)
        : entrance_(std::move(secret)),
          control_(std::move(control)),
          command_(std::move(command)),
          places_(std::move(places)) {}

    http::Answer answer(const http::Request& request) {
        http::Answer answer = route(request);
        answer.headers["Content-Security-Policy"] = kContentPolicy;
        answer.headers["X-Content-Type-Options"] = "nosniff";
        answer.headers["Referrer-Policy"] = "no-referrer";
        answer.headers["Cross-Origin-Resource-Policy"] = "same-origin";
        answer.headers["Cache-Control"] = "no-store";
        return answer;
    }

    /// A change that is under way counts as use.
    bool is_idle_for(seconds time) const {
        return !is_changing() && std::time(nullptr) - last_use_ >= time.count();
    }
    bool is_changing() const { return tasks_.is_changing(); }
    std::string ticket() const { return entrance_.ticket(); }

private:
    http::Answer route(const http::Request& request) {
        if (!Entrance::is_from_here(request)) {
            return refusal(
                403,
                "request rejected: the console accepts only same-origin requests to localhost");
        }
        if (request.method != "POST") return page_at(request.path);
        if (request.path == "/api/enter") return enter(request);
        if (!entrance_.admits(request)) {
            return refusal(401, "not logged in; open the latest URL printed by cfsgate web");
        }
        json asked = parse_json(request.body);
        decode_byte_strings(asked);
        if (request.path == "/api/ask") return ask_daemon(std::move(asked));
        if (request.path == "/api/run") return run_command(asked);
        if (request.path == "/api/task") return look_at_task(asked);
        return refusal(404, request.path + ": unknown API endpoint");
    }

    http::Answer enter(const http::Request& request) {
        http::Answer answer = entrance_.enter(request);
        if (answer.status == kEntered) {
            std::fprintf(stderr, "Login URL for another tab, or after a reload:\n%s\n",
                         address_of(request.header("host"), ticket()).c_str());
        }
        return answer;
    }

    http::Answer ask_daemon(json asked) {
        auto read = read_request(std::move(asked));
        if (!read) return refusal(400, read.error().detail);
        note_use(read->asker);
        return start(
            [this, object = std::move(read->object)](const Tasks::Say&) -> json {
                const bool is_status = object.at("command") == requests::Status::kCommand;
                clients::Answer answer = clients::ask_encoded(
                    control_, object, is_status ? clients::kAnswerTimeout : seconds());
                if (!answer.response)
                    return {
                        {"ok", false}, {"error", answer.error.text}, {"code", answer.error.name}};
                json response = response_for_page(control_, object, std::move(*answer.response));
                if (object.contains(requests::kByteStrings)) encode_byte_strings(response);
                return response;
            },
            Tasks::AtEnd::GiveUp);
    }

    http::Answer run_command(const json& asked) {
        auto call = read_command(asked, places_);
        if (!call) return refusal(400, call.error().detail);
        note_use(call->asker);
        call->words.insert(call->words.begin(), command_);
        const auto at_end = call->changes ? Tasks::AtEnd::Wait : Tasks::AtEnd::GiveUp;
        return start([call = std::move(*call)](const Tasks::Say& say) { return run(call, say); },
                     at_end);
    }

    static json run(const CommandCall& call, const Tasks::Say& say) {
        const auto done = call.prints_json ? read_program(call.words, kForQuietCommand, call.input)
                                           : clients::follow_program(call.words, call.input, say);
        if (!done) return {{"ok", false}, {"error", done.error().detail}};
        return {
            {"ok", true}, {"code", done->code}, {"output", done->output}, {"errors", done->errors}};
    }

    http::Answer start(Tasks::Work work, Tasks::AtEnd at_end) {
        const std::uint64_t number = tasks_.start(std::move(work), at_end);
        if (number == 0) return refusal(503, "too many requests in progress; try again");
        return json_answer(tasks_.look(number, 0));
    }

    http::Answer look_at_task(const json& asked) {
        const auto number = [&](const char* name) {
            return asked.is_object() ? asked.value(name, std::uint64_t{0}) : 0;
        };
        const json news = tasks_.look(number("task"), number("seen"));
        return news.is_null() ? refusal(404, "unknown task, or its result has expired")
                              : json_answer(news);
    }

    void note_use(Asker asker) {
        if (asker == Asker::Person) last_use_ = std::time(nullptr);
    }

    Entrance entrance_;
    const std::string control_;
    const std::string command_;
    const std::vector<std::string> places_;
    std::atomic<std::time_t> last_use_ = std::time(nullptr);
    Tasks tasks_{kForNews};
};

void print_address(const std::string& place, const std::string& ticket) {
    const std::string port = place.substr(place.rfind(':') + 1);
    std::fprintf(stderr,
                 "Open the single-use URL below. From another machine, create a tunnel first:\n"
                 "    ssh -o ExitOnForwardFailure=yes -L %s:127.0.0.1:%s root@%s\n"
                 "Press Ctrl-C to stop the console. It also stops when idle.\n",
                 port.c_str(), port.c_str(), clients::host_name().c_str());
    std::puts(address_of(place, ticket).c_str());
    std::fflush(stdout);
}

/// Returns when a signal asks for the end, or nobody has used the console for that time.
void wait_for_end(const Console& console, const sigset_t& signals, seconds idle) {
    const timespec between_looks{.tv_sec = 1, .tv_nsec = 0};
    while (::sigtimedwait(&signals, nullptr, &between_looks) < 0) {
        if (console.is_idle_for(idle)) {
            std::fputs("The console stopped after its idle timeout.\n", stderr);
            return;
        }
    }
    if (console.is_changing()) {
        std::fputs("A cluster change is in progress; the console will stop when it finishes.\n",
                   stderr);
    }
    while (console.is_changing()) ::sigtimedwait(&signals, nullptr, &between_looks);
}

Status serve(const std::vector<std::string>& words) {
    // Before there are threads, which inherit it.
    sigset_t signals;
    sigemptyset(&signals);
    for (const int number : {SIGINT, SIGTERM, SIGHUP}) sigaddset(&signals, number);
    ::pthread_sigmask(SIG_BLOCK, &signals, nullptr);
    Console console(CFSGATE_TRY(make_secret()), words[2], words[3],
                    {words.begin() + 4, words.end()});
    const auto server = CFSGATE_TRY(
        http::Server::start({.place = "127.0.0.1:" + words[0],
                             .body_bytes_max = kRequestBytesMax,
                             .takes_both = true,
                             .handler_waits = true},
                            [&](const http::Request& request) { return console.answer(request); }));
    print_address(server->place(), console.ticket());
    wait_for_end(console, signals, seconds(std::strtol(words[1].c_str(), nullptr, 10)));
    // Questions to the daemon may still wait for it.
    std::_Exit(0);
}

}  // namespace
}  // namespace cfsgate::console

int main(int argc, char** argv) {
    constexpr int kWordsMin = 5;
    if (argc < kWordsMin) {
        std::fputs(
            "Usage: cfsgate-console PORT SECONDS CONTROL CFSGATE [PLACE...]; see cfsgate web\n",
            stderr);
        return 2;
    }
    const cfsgate::Status served = cfsgate::console::serve({argv + 1, argv + argc});
    std::fprintf(stderr, "cfsgate: %s\n", served.error().detail.c_str());
    return 1;
}
