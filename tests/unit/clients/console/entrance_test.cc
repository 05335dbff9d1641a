// SPDX-License-Identifier: Apache-2.0
#include "clients/console/entrance.h"

#include <gtest/gtest.h>

#include "store/base/json.h"
#include "store/model/digest.h"

namespace cfsgate::console {
namespace {

gateway::http::Request with(std::map<std::string, std::string> headers, std::string body = "") {
    return {.method = "POST", .path = "/", .headers = std::move(headers), .body = std::move(body)};
}

TEST(EntranceTest, TheHostIsThisOneWhateverThePortOfATunnel) {
    for (const char* host : {"127.0.0.1:8000", "localhost:1", "[::1]:8000", "[::1]", "localhost"}) {
        EXPECT_TRUE(Entrance::is_from_here(with({{"host", host}}))) << host;
    }
    for (const char* host : {"", "example.org", "127.0.0.1.example.org:80", "localhost.example.org",
                             "[::2]:80", ":80"}) {
        EXPECT_FALSE(Entrance::is_from_here(with({{"host", host}}))) << host;
    }
}

TEST(EntranceTest, APageOfAnotherOriginIsRefused) {
    const auto is_taken = [](const char* origin) {
        return Entrance::is_from_here(with({{"host", "127.0.0.1:80"}, {"origin", origin}}));
    };
    EXPECT_TRUE(is_taken("http://127.0.0.1:80"));
    for (const char* origin :
         {"http://127.0.0.1:81", "https://127.0.0.1:80", "http://localhost:80", "null"}) {
        EXPECT_FALSE(is_taken(origin)) << origin;
    }
}

TEST(EntranceTest, SumsAreThoseOfTheStandard) {
    // RFC 4231, 4.2 and 4.3.
    EXPECT_EQ(sum_with_key(std::string(20, '\x0b'), "Hi There"),
              "b0344c61d8db38535ca8afceaf0bf12b881dc200c9833da726e9376c2e32cff7");
    EXPECT_EQ(sum_with_key("Jefe", "what do ya want for nothing?"),
              "5bdcc146bf60754e6a042426089575c75a003f089d2739839dec58b964ec3843");
}

/// A page that has entered.
class OpenPage {
public:
    explicit OpenPage(Entrance& entrance) {
        const auto answer = entrance.enter(with({}, R"({"ticket":")" + entrance.ticket() + "\"}"));
        const auto got = nlohmann::json::parse(answer.body);
        page_ = std::to_string(got.value("page", 99));
        key_ = got.value("key", "");
        const std::string set = answer.headers.at("Set-Cookie");
        cookie = set.substr(0, set.find(';'));
    }

    gateway::http::Request request(int count, const std::string& body) const {
        const std::string number = std::to_string(count);
        const std::string sum = sum_with_key(key_, number + " / " + body);
        return with({{"cookie", cookie}, {"x-cfsgate-proof", page_ + " " + number + " " + sum}},
                    body);
    }

    std::string cookie;

private:
    std::string page_;
    std::string key_;
};

TEST(EntranceTest, ATicketIsGoodOnce) {
    Entrance entrance("secret");
    const std::string ticket = entrance.ticket();
    const auto enter = [&](const std::string& body) {
        return entrance.enter(with({}, body)).status;
    };
    EXPECT_EQ(enter(R"({"ticket":"ticket"})"), 403U);
    EXPECT_EQ(enter("no JSON"), 403U);
    EXPECT_EQ(enter(R"({"ticket":")" + ticket + "\"}"), 200U);
    EXPECT_EQ(enter(R"({"ticket":")" + ticket + "\"}"), 403U);
    EXPECT_NE(entrance.ticket(), ticket);
    EXPECT_NE(Entrance("another secret").ticket(), ticket);
}

TEST(EntranceTest, EachRequestNeedsTheCookieAndAProofOfItsOwn) {
    Entrance entrance("secret");
    const OpenPage page(entrance);
    const OpenPage other(entrance);
    EXPECT_TRUE(entrance.admits(page.request(1, "a")));
    EXPECT_FALSE(entrance.admits(page.request(1, "a"))) << "sent again";
    EXPECT_TRUE(entrance.admits(other.request(1, "a")));

    auto request = page.request(2, "a");
    request.body = "b";
    EXPECT_FALSE(entrance.admits(request));
    request = page.request(2, "a");
    request.path = "/other";
    EXPECT_FALSE(entrance.admits(request));
    request = page.request(2, "a");
    request.headers["cookie"] = "a=b; " + page.cookie + "c";
    EXPECT_FALSE(entrance.admits(request));
    request.headers["cookie"] = "a=b; " + page.cookie + "; c=d";
    EXPECT_TRUE(entrance.admits(request));
    for (const char* proof : {"", "0", "0 3", "0 3 x", "9 3 x", "-1 -1 -1"}) {
        request.headers["x-cfsgate-proof"] = proof;
        EXPECT_FALSE(entrance.admits(request)) << proof;
    }
}

TEST(EntranceTest, RequestsOvertakeEachOtherAndNoneIsHeldBackForLong) {
    Entrance entrance("secret");
    const OpenPage page(entrance);
    for (int count = 100; count > 40; --count) {
        EXPECT_TRUE(entrance.admits(page.request(count, ""))) << count;
    }
    for (int count = 101; count < 200; ++count) {
        EXPECT_TRUE(entrance.admits(page.request(count, ""))) << count;
    }
    EXPECT_FALSE(entrance.admits(page.request(40, "")));
    EXPECT_FALSE(entrance.admits(page.request(100, "")));
}

}  // namespace
}  // namespace cfsgate::console
