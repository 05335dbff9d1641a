// SPDX-License-Identifier: Apache-2.0
#include "clients/console/entrance.h"

#include <algorithm>
#include <sstream>
#include <utility>

#include "clients/console/json_answer.h"
#include "store/base/json.h"
#include "store/base/random_secret.h"
#include "store/model/digest.h"

namespace cfsgate::console {
namespace {

namespace http = gateway::http;

constexpr std::size_t kCookieNameLetters = 12;
/// A browser has six requests on their way at once. An older one was held back by somebody.
constexpr std::size_t kCountsKept = 64;
constexpr std::string_view kScheme = "http://";

/// Takes as long for a guess that is nearly right as for any other.
bool is_same(std::string_view given, std::string_view secret) {
    return Sha256::of(given) == Sha256::of(secret);
}

/// The port may be any: that of a tunnel by ssh.
bool is_this_host(std::string_view place) {
    const std::size_t colon = place.rfind(':');
    const bool has_port =
        colon != std::string_view::npos && place.find(']', colon) == std::string_view::npos;
    const std::string_view name = has_port ? place.substr(0, colon) : place;
    return name == "127.0.0.1" || name == "localhost" || name == "[::1]";
}

std::string_view cookie_in(std::string_view cookies, std::string_view name) {
    while (!cookies.empty()) {
        const std::size_t end = std::min(cookies.find("; "), cookies.size());
        const std::string_view one = cookies.substr(0, end);
        if (one.starts_with(name) && one.substr(name.size()).starts_with('=')) {
            return one.substr(name.size() + 1);
        }
        cookies.remove_prefix(std::min(end + 2, cookies.size()));
    }
    return {};
}

/// Each count is good once.
bool is_new(std::uint64_t count, std::set<std::uint64_t>& known) {
    const bool is_old = known.size() == kCountsKept && count < *known.begin();
    if (is_old || !known.insert(count).second) return false;
    if (known.size() > kCountsKept) known.erase(known.begin());
    return true;
}

}  // namespace

Result<std::string> make_secret() { return to_hex(Sha256::of(CFSGATE_TRY(random_secret()))); }

// Cookies do not know ports, so the consoles of two nodes, by two tunnels, need two names.
Entrance::Entrance(std::string secret)
    : secret_(std::move(secret)),
      cookie_name_("cfsgate-" + secret_for("name").substr(0, kCookieNameLetters)) {}

std::string Entrance::secret_for(std::string_view use, std::size_t page) const {
    return sum_with_key(secret_, std::string(use) + " " + std::to_string(page));
}

std::string Entrance::ticket() const {
    const MutexLock lock(mutex_);
    return secret_for("ticket", pages_.size());
}

bool Entrance::is_from_here(const http::Request& request) {
    const std::string host = request.header("host");
    const std::string origin = request.header("origin");
    return is_this_host(host) && (origin.empty() || origin == std::string(kScheme) + host);
}

http::Answer Entrance::enter(const http::Request& request) {
    const auto body = parse_json(request.body);
    const std::string ticket = body.is_object() ? body.value("ticket", "") : "";
    const MutexLock lock(mutex_);
    const std::size_t page = pages_.size();
    if (!is_same(ticket, secret_for("ticket", page))) {
        return refusal(
            403,
            "this login URL has already been used; open the latest URL printed by cfsgate web");
    }
    pages_.emplace_back();
    http::Answer answer =
        json_answer({{"ok", true}, {"page", page}, {"key", secret_for("key", page)}});
    answer.headers["Set-Cookie"] =
        cookie_name_ + "=" + secret_for("cookie") + "; Path=/; HttpOnly; SameSite=Strict";
    return answer;
}

bool Entrance::admits(const http::Request& request) {
    if (!is_same(cookie_in(request.header("cookie"), cookie_name_), secret_for("cookie")))
        return false;
    std::istringstream proof(request.header("x-cfsgate-proof"));
    std::size_t page = 0;
    std::uint64_t count = 0;
    std::string sum;
    if (!(proof >> page >> count >> sum)) return false;
    const std::string text = std::to_string(count) + " " + request.path + " " + request.body;
    if (!is_same(sum, sum_with_key(secret_for("key", page), text))) return false;
    const MutexLock lock(mutex_);
    return page < pages_.size() && is_new(count, pages_[page]);
}

}  // namespace cfsgate::console
