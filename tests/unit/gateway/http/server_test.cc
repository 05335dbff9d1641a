// SPDX-License-Identifier: Apache-2.0
#include "gateway/http/server.h"

#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>

#include <atomic>
#include <cstring>
#include <future>
#include <thread>
#include <vector>

#include <gtest/gtest.h>

#include "gateway/net/socket_address.h"
#include "store/base/unique_fd.h"
#include "tests/support/temp_directory.h"

namespace cfsgate::gateway::http {
namespace {

Answer echo(const Request& request) {
    const std::string& path = request.path;
    if (path == "/throws") throw std::runtime_error("on purpose");
    return {.status = path == "/missing" ? 404U : 200U, .type = "text/x-echo", .body = path + "\n"};
}

UniqueFd connect_to(const std::string& place) {
    sockaddr_storage address{};
    socklen_t size = 0;
    if (place.starts_with('/')) {
        auto* const local = reinterpret_cast<sockaddr_un*>(&address);
        local->sun_family = AF_UNIX;
        std::memcpy(local->sun_path, place.data(), place.size());
        size = sizeof(sockaddr_un);
    } else {
        address = SocketAddress::parse(place).value().to_sockaddr(size);
    }
    UniqueFd socket(::socket(address.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0));
    EXPECT_EQ(::connect(socket.get(), reinterpret_cast<const sockaddr*>(&address), size), 0);
    return socket;
}

void send_text(const UniqueFd& socket, const std::string& text) {
    EXPECT_EQ(::send(socket.get(), text.data(), text.size(), MSG_NOSIGNAL),
              static_cast<ssize_t>(text.size()));
}

std::string read_all(const UniqueFd& socket) {
    std::string all;
    std::array<char, 1024> piece{};
    ssize_t count = 0;
    while ((count = ::recv(socket.get(), piece.data(), piece.size(), 0)) > 0) {
        all.append(piece.data(), static_cast<std::size_t>(count));
    }
    return all;
}

std::string ask(const std::string& place, const std::string& line, const std::string& more = "") {
    const UniqueFd socket = connect_to(place);
    send_text(socket, line + " HTTP/1.1\r\nHost: x\r\nConnection: close\r\n" + more + "\r\n");
    return read_all(socket);
}

TEST(HttpServerTest, AnswersByTcpAndByAUnixSocket) {
    const test::TempDirectory directory;
    const std::string path = directory.file("socket");
    for (const std::string& place : {std::string("127.0.0.1:0"), path}) {
        const auto server = Server::start({.place = place}, echo);
        ASSERT_TRUE(server) << server.error().detail;
        const std::string answer = ask((*server)->place(), "GET /a/b?c=d");
        EXPECT_TRUE(answer.starts_with("HTTP/1.1 200 ")) << answer;
        EXPECT_NE(answer.find("Content-Type: text/x-echo\r\n"), std::string::npos) << answer;
        EXPECT_TRUE(answer.ends_with("\r\n\r\n/a/b\n")) << answer;
    }
    EXPECT_NE(::access(path.c_str(), F_OK), 0) << "the socket is left over";
}

TEST(HttpServerTest, SaysWhatIsWrong) {
    const auto server = Server::start({.place = "127.0.0.1:0"}, echo).value();
    const std::string& place = server->place();
    EXPECT_TRUE(ask(place, "GET /missing").starts_with("HTTP/1.1 404 "));
    EXPECT_TRUE(ask(place, "POST /a", "Content-Length: 0\r\n").starts_with("HTTP/1.1 405 "));
    EXPECT_TRUE(ask(place, "GET /throws").starts_with("HTTP/1.1 500 "));
    EXPECT_TRUE(ask(place, "GET /a").starts_with("HTTP/1.1 200 ")) << "after an exception";
}

TEST(HttpServerTest, BodiesAreTakenUpToTheirLimit) {
    const auto server =
        Server::start({.place = "127.0.0.1:0", .body_bytes_max = 5}, [](const Request& request) {
            return Answer{.body = request.header("authorization") + request.body};
        }).value();
    const auto post = [&](const std::string& body) {
        const UniqueFd socket = connect_to(server->place());
        send_text(socket,
                  "POST /a HTTP/1.1\r\nHost: x\r\nConnection: close\r\nAuthorization: me\r\n"
                  "Content-Length: " +
                      std::to_string(body.size()) + "\r\n\r\n" + body);
        return read_all(socket);
    };
    EXPECT_TRUE(post("12345").ends_with("\r\n\r\nme12345"));
    EXPECT_TRUE(post("123456").starts_with("HTTP/1.1 413 "));
    EXPECT_TRUE(ask(server->place(), "GET /a").starts_with("HTTP/1.1 405 "));
}

TEST(HttpServerTest, HandlersThatWaitHoldUpNobody) {
    std::atomic<bool> second_is_there = false;
    const auto server =
        Server::start({.place = "127.0.0.1:0",
                       .body_bytes_max = 5,
                       .takes_both = true,
                       .handler_waits = true},
                      [&](const Request& request) {
                          if (request.path == "/second") second_is_there = true;
                          while (!second_is_there) std::this_thread::yield();
                          return Answer{.body = request.method, .headers = {{"X-Mine", "yes"}}};
                      })
            .value();
    std::string first;
    std::thread waiting([&] { first = ask(server->place(), "GET /first"); });
    EXPECT_TRUE(ask(server->place(), "POST /second", "Content-Length: 0\r\n").ends_with("\nPOST"));
    waiting.join();
    EXPECT_NE(first.find("X-Mine: yes\r\n"), std::string::npos) << first;
    EXPECT_TRUE(
        ask(server->place(), "PUT /a", "Content-Length: 0\r\n").starts_with("HTTP/1.1 405 "));
}

TEST(HttpServerTest, TheEndOfAnAnswerIsToldWhenItHasBeenSent) {
    std::atomic<int> ended = 0;
    const auto server =
        Server::start({.place = "127.0.0.1:0", .after_answer = [&] { ++ended; }},
                      [&](const Request&) { return Answer{.body = std::to_string(ended) + "\n"}; })
            .value();
    EXPECT_TRUE(ask(server->place(), "GET /").ends_with("\n0\n"));
    while (ended == 0) std::this_thread::yield();
    EXPECT_TRUE(ask(server->place(), "GET /").ends_with("\n1\n"));
}

TEST(HttpServerTest, ClientsThatAreSlowOrSilentHoldUpNobody) {
    const auto server = Server::start({.place = "127.0.0.1:0"}, echo).value();
    std::vector<UniqueFd> others;
    for (int i = 0; i < 120; ++i) {
        others.push_back(connect_to(server->place()));
        if (i % 2 == 0) send_text(others.back(), "GET /half HTT");
    }
    EXPECT_TRUE(ask(server->place(), "GET /a").starts_with("HTTP/1.1 200 "));
}

/// On this host any user can make them.
TEST(HttpServerTest, NobodyIsKeptOutByIdleConnections) {
    for (const bool handler_waits : {false, true}) {
        const auto server =
            Server::start({.place = "127.0.0.1:0", .handler_waits = handler_waits}, echo).value();
        std::vector<UniqueFd> others;
        for (int i = 0; i < 300; ++i) others.push_back(connect_to(server->place()));
        EXPECT_TRUE(ask(server->place(), "GET /a").starts_with("HTTP/1.1 200 ")) << handler_waits;
        EXPECT_EQ(read_all(others.front()), "") << "the longest idle one ends";
    }
}

TEST(HttpServerTest, AtMost256HandlersRunAtOnce) {
    constexpr int kMost = 256;
    std::atomic<int> entered = 0;
    std::promise<void> release;
    const std::shared_future<void> released = release.get_future();
    const auto server =
        Server::start({.place = "127.0.0.1:0", .handler_waits = true}, [&](const Request& request) {
            ++entered;
            if (request.path == "/waits") released.wait();
            return echo(request);
        }).value();
    std::vector<UniqueFd> others;
    for (int i = 0; i < kMost; ++i) {
        others.push_back(connect_to(server->place()));
        send_text(others.back(), "GET /waits HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n");
        while (entered <= i) std::this_thread::yield();
    }
    EXPECT_EQ(ask(server->place(), "GET /a"), "");
    release.set_value();
    EXPECT_TRUE(read_all(others.back()).starts_with("HTTP/1.1 200 "));
}

TEST(HttpServerTest, ASilentConnectionIsClosedAfterTheTimeThatIsSet) {
    const auto server =
        Server::start({.place = "127.0.0.1:0", .silence_seconds_max = 1}, echo).value();
    const UniqueFd silent = connect_to(server->place());
    const timeval patience{.tv_sec = 25, .tv_usec = 0};  // less than the time that others have
    ASSERT_EQ(::setsockopt(silent.get(), SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof(patience)), 0);
    char byte = 0;
    EXPECT_EQ(::recv(silent.get(), &byte, 1, 0), 0);
}

TEST(HttpServerTest, APlaceIsAnAddressOrAPath) {
    EXPECT_TRUE(check_place("127.0.0.1:80"));
    EXPECT_TRUE(check_place("[::1]:80"));
    EXPECT_TRUE(check_place("/run/x"));
    for (const char* place : {"", "80", "localhost:80", "127.0.0.1", "run/x"}) {
        EXPECT_FALSE(check_place(place)) << place;
    }
}

TEST(HttpServerTest, APortThatIsTakenIsAnError) {
    const auto first = Server::start({.place = "127.0.0.1:0"}, echo).value();
    EXPECT_FALSE(Server::start({.place = first->place()}, echo));
}

}  // namespace
}  // namespace cfsgate::gateway::http
