// SPDX-License-Identifier: Apache-2.0
// Who may talk to the console. Other programs and users of this host reach its port, and so do the pages of other
// sites in the same browser.
//
// The printed address has a ticket, which is good once. The page exchanges it for a cookie, which no script can read,
// and a key. A browser sends the cookie to every port of this host, and a page that is open goes on asking when a tunnel
// has ended and another user has taken its port. So the key is never sent again: the page proves with each request that it
// has it, by a sum that is good for this request alone.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "gateway/http/server.h"
#include "store/base/mutex.h"
#include "store/base/result.h"

namespace cfsgate::console {

/// Random bytes, in hex. Errors: what the system says.
Result<std::string> make_secret();

/// Threads: any.
class Entrance {
public:
    /// Tickets, cookie and keys come from the secret.
    explicit Entrance(std::string secret);

    /// Whether the request was made for this host, by a page of the console or by no page. Otherwise a name of
    /// somebody's domain leads here, or the page of another site asks.
    static bool is_from_here(const gateway::http::Request& request);
    /// For the next page that enters.
    std::string ticket() const CFSGATE_EXCLUDES(mutex_);
    /// The answer to a request with that ticket in its body: cookie and key, once.
    gateway::http::Answer enter(const gateway::http::Request& request) CFSGATE_EXCLUDES(mutex_);
    /// Whether the request has the cookie and a header "X-Cfsgate-Proof: PAGE COUNT SUM" that is new. The sum is that of
    /// "COUNT PATH BODY" with the page's key.
    bool admits(const gateway::http::Request& request) CFSGATE_EXCLUDES(mutex_);

private:
    std::string secret_for(std::string_view use, std::size_t page = 0) const;

    const std::string secret_;
    const std::string cookie_name_;
    mutable Mutex mutex_;
    /// For each page that has entered the last counts of its requests, which can overtake each other.
    std::vector<std::set<std::uint64_t>> pages_ CFSGATE_GUARDED_BY(mutex_);
};

}  // namespace cfsgate::console
