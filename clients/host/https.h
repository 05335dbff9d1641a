// SPDX-License-Identifier: Apache-2.0
// An HTTPS client for servers that are identified by their public key instead of a CA.
//
// libcurl is loaded on first use: linking it and its 30 dependencies doubles the startup time of
// every command. Requests never use a proxy and never follow a redirect.
//
// Errors:  TryAgain, if no response arrived; NoAccess, if the server has another key; Invalid, for
//          an address or a header that cannot be sent; NotSupported, if libcurl is missing. The
//          detail names the cause but not the server.
// Threads: any.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "store/base/result.h"

namespace cfsgate::clients {

using NamedValues = std::vector<std::pair<std::string, std::string>>;

struct HttpsRequest {
    std::string server;  ///< "HOST:PORT", with an IPv6 address in brackets
    std::string method = "POST";
    std::string path;  ///< begins with "/"
    NamedValues headers = {};
    std::string body = {};
    std::chrono::seconds timeout{30};
};

struct HttpsResponse {
    unsigned status = 0;
    std::string reason;  ///< the rest of the status line, where Proxmox VE puts its error message
    std::string body;
};

/// Sends nothing unless the server has the key `pin`, in the form of certificate_pin().
Result<HttpsResponse> send_https(const HttpsRequest& request, const std::string& pin);

/// An empty POST request to a server whose key is not known yet. The response is not authenticated.
Result<HttpsResponse> post_https_unverified(const std::string& server, const std::string& path);

/// The certificate that the server presents, in PEM. Sends no request.
Result<std::string> fetch_server_certificate(const std::string& server);

/// "HOST:PORT" for a name or a numeric address.
std::string server_address(const std::string& host, std::uint16_t port);

/// Percent-encoding for a form field, a cookie or a path segment.
Result<std::string> url_encode(std::string_view text);

}  // namespace cfsgate::clients
