// SPDX-License-Identifier: Apache-2.0
#include "clients/host/https.h"

#include <curl/curl.h>
#include <dlfcn.h>

#include <algorithm>
#include <cerrno>
#include <cstddef>
#include <memory>
#include <system_error>

namespace cfsgate::clients {
namespace {

constexpr std::chrono::seconds kHttpsConnectTimeout{10};
/// With the kernel's nine probes, a server that loses power is given up after 20 s.
constexpr std::chrono::seconds kHttpsKeepAlive{2};
/// The largest response is the guest list of a Proxmox VE cluster.
constexpr std::size_t kHttpsResponseBytesMax = std::size_t{64} << 20U;

struct CurlLibrary {
    decltype(&::curl_global_init) global_init = nullptr;
    decltype(&::curl_easy_init) init = nullptr;
    decltype(&::curl_easy_cleanup) cleanup = nullptr;
    decltype(&::curl_easy_setopt) set = nullptr;
    decltype(&::curl_easy_perform) perform = nullptr;
    decltype(&::curl_easy_getinfo) get = nullptr;
    decltype(&::curl_easy_strerror) describe = nullptr;
    decltype(&::curl_easy_escape) escape = nullptr;
    decltype(&::curl_free) free = nullptr;
    decltype(&::curl_slist_append) append = nullptr;
    decltype(&::curl_slist_free_all) free_list = nullptr;
};

template <class Function>
bool find_curl_function(void* library, const char* name, Function& function) {
    // NOLINTNEXTLINE(cppcoreguidelines-pro-type-reinterpret-cast): dlsym requires it
    function = reinterpret_cast<Function>(::dlsym(library, name));
    return function != nullptr;
}

Result<CurlLibrary> open_curl_library() {
    void* const library = ::dlopen("libcurl.so.4", RTLD_NOW | RTLD_LOCAL);
    if (library == nullptr) {
        return fail(Errno::NotSupported,
                    "libcurl is not installed; install it with 'apt install libcurl4'");
    }
    CurlLibrary curl;
    const bool complete = find_curl_function(library, "curl_global_init", curl.global_init) &&
                          find_curl_function(library, "curl_easy_init", curl.init) &&
                          find_curl_function(library, "curl_easy_cleanup", curl.cleanup) &&
                          find_curl_function(library, "curl_easy_setopt", curl.set) &&
                          find_curl_function(library, "curl_easy_perform", curl.perform) &&
                          find_curl_function(library, "curl_easy_getinfo", curl.get) &&
                          find_curl_function(library, "curl_easy_strerror", curl.describe) &&
                          find_curl_function(library, "curl_easy_escape", curl.escape) &&
                          find_curl_function(library, "curl_free", curl.free) &&
                          find_curl_function(library, "curl_slist_append", curl.append) &&
                          find_curl_function(library, "curl_slist_free_all", curl.free_list);
    if (!complete || curl.global_init(CURL_GLOBAL_DEFAULT) != CURLE_OK) {
        return fail(Errno::NotSupported, "cannot initialize libcurl");
    }
    return curl;
}

Result<CurlLibrary> curl_library() {
    static const Result<CurlLibrary> loaded = open_curl_library();
    return loaded;
}

/// Anything else could move the host name into another part of the URL.
bool is_server_address(std::string_view server) {
    constexpr std::string_view kAllowed =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_:[]";
    return !server.empty() && server.find_first_not_of(kAllowed) == std::string_view::npos;
}

/// One connection and at most one request.
class HttpsTransfer {
public:
    explicit HttpsTransfer(const CurlLibrary& curl)
        : curl_(curl), headers_(nullptr, curl.free_list), handle_(curl.init(), curl.cleanup) {}

    /// An option that libcurl rejects is an error: without the pin, any server would be accepted.
    template <class Value>
    Status set(CURLoption option, Value value) {
        if (handle_ && curl_.set(handle_.get(), option, value) == CURLE_OK) return {};
        return fail(Errno::NotSupported, "libcurl rejected option " + std::to_string(option));
    }

    Status set_target(const std::string& server, const std::string& path,
                      std::chrono::seconds timeout) {
        if (!is_server_address(server)) return fail(Errno::Invalid, "invalid host name or address");
        CFSGATE_TRY(set(CURLOPT_URL, ("https://" + server + path).c_str()));
        CFSGATE_TRY(set(CURLOPT_PROXY, ""));  // overrides https_proxy and all_proxy
        CFSGATE_TRY(set(CURLOPT_NOSIGNAL, 1L));
        // HTTP/2 has no reason phrase.
        CFSGATE_TRY(set(CURLOPT_HTTP_VERSION, long{CURL_HTTP_VERSION_1_1}));
        CFSGATE_TRY(set(CURLOPT_SSLVERSION, long{CURL_SSLVERSION_TLSv1_2}));
        // libcurl checks the pinned key regardless of these two options.
        CFSGATE_TRY(set(CURLOPT_SSL_VERIFYPEER, 0L));
        CFSGATE_TRY(set(CURLOPT_SSL_VERIFYHOST, 0L));
        CFSGATE_TRY(set(CURLOPT_CONNECTTIMEOUT, long{kHttpsConnectTimeout.count()}));
        CFSGATE_TRY(set(CURLOPT_TIMEOUT, long{timeout.count()}));
        CFSGATE_TRY(set(CURLOPT_TCP_KEEPALIVE, 1L));
        CFSGATE_TRY(set(CURLOPT_TCP_KEEPIDLE, long{kHttpsKeepAlive.count()}));
        return set(CURLOPT_TCP_KEEPINTVL, long{kHttpsKeepAlive.count()});
    }

    Result<HttpsResponse> exchange(const HttpsRequest& request) {
        CFSGATE_TRY(set_target(request.server, request.path, request.timeout));
        CFSGATE_TRY(add_header("Expect", ""));  // an empty value removes libcurl's own header
        for (const auto& [name, value] : request.headers) CFSGATE_TRY(add_header(name, value));
        CFSGATE_TRY(set(CURLOPT_HTTPHEADER, headers_.get()));
        if (request.method == "POST") {
            CFSGATE_TRY(set(CURLOPT_POSTFIELDSIZE, static_cast<long>(request.body.size())));
            CFSGATE_TRY(set(CURLOPT_POSTFIELDS, request.body.c_str()));
        } else {
            CFSGATE_TRY(set(CURLOPT_CUSTOMREQUEST, request.method.c_str()));
        }
        HttpsResponse response;
        CFSGATE_TRY(set(CURLOPT_HEADERFUNCTION, &on_header));
        CFSGATE_TRY(set(CURLOPT_HEADERDATA, &response));
        CFSGATE_TRY(set(CURLOPT_WRITEFUNCTION, &on_body));
        CFSGATE_TRY(set(CURLOPT_WRITEDATA, &response));
        CFSGATE_TRY(perform());
        response.status = static_cast<unsigned>(get<long>(CURLINFO_RESPONSE_CODE));
        return response;
    }

    Result<std::string> certificate(const std::string& server) {
        CFSGATE_TRY(set_target(server, "/", kHttpsConnectTimeout));
        CFSGATE_TRY(set(CURLOPT_CONNECT_ONLY, 1L));
        CFSGATE_TRY(set(CURLOPT_CERTINFO, 1L));
        CFSGATE_TRY(perform());
        constexpr std::string_view kField = "Cert:";
        const auto* const chain = get<curl_certinfo*>(CURLINFO_CERTINFO);
        const curl_slist* item =
            chain != nullptr && chain->num_of_certs > 0 ? *chain->certinfo : nullptr;
        for (; item != nullptr; item = item->next) {
            const std::string_view text = item->data;
            if (text.starts_with(kField)) return std::string(text.substr(kField.size()));
        }
        return fail(Errno::TryAgain, "the server presented no certificate");
    }

private:
    static std::size_t on_header(char* data, std::size_t size, std::size_t count, void* target) {
        const std::string_view line(data, size * count);
        if (!line.starts_with("HTTP/")) return line.size();
        constexpr std::size_t kBeforeReason = std::string_view("HTTP/1.1 200 ").size();
        const std::string_view reason = line.substr(std::min(kBeforeReason, line.size()));
        static_cast<HttpsResponse*>(target)->reason =
            reason.substr(0, reason.find_first_of("\r\n"));
        return line.size();
    }

    static std::size_t on_body(char* data, std::size_t size, std::size_t count, void* target) {
        std::string& body = static_cast<HttpsResponse*>(target)->body;
        if (body.size() + size * count > kHttpsResponseBytesMax) return 0;
        body.append(data, size * count);
        return size * count;
    }

    /// Zero if libcurl does not have the value.
    template <class Value>
    Value get(CURLINFO what) const {
        Value value{};
        return curl_.get(handle_.get(), what, &value) == CURLE_OK ? value : Value{};
    }

    Status add_header(const std::string& name, const std::string& value) {
        if (value.find_first_of(std::string_view("\r\n\0", 3)) != std::string::npos) {
            return fail(Errno::Invalid, "invalid character in the " + name + " header");
        }
        const std::string line = name + (value.empty() ? ":" : ": " + value);
        curl_slist* const list = curl_.append(headers_.get(), line.c_str());
        if (list == nullptr) return fail_posix(ENOMEM, "cannot add the " + name + " header");
        if (!headers_) headers_.reset(list);
        return {};
    }

    Status perform() {
        const CURLcode code = curl_.perform(handle_.get());
        if (code == CURLE_OK) return {};
        if (code == CURLE_SSL_PINNEDPUBKEYNOTMATCH) {
            return fail(Errno::NoAccess,
                        "the server's key does not match its verified certificate");
        }
        return fail(code == CURLE_URL_MALFORMAT ? Errno::Invalid : Errno::TryAgain, cause(code));
    }

    std::string cause(CURLcode code) const {
        const auto system_error = static_cast<int>(get<long>(CURLINFO_OS_ERRNO));
        switch (code) {
            case CURLE_URL_MALFORMAT: return "invalid host name or address";
            case CURLE_COULDNT_RESOLVE_HOST: return "cannot resolve the host name";
            case CURLE_COULDNT_CONNECT:
                return system_error == 0 ? "cannot connect"
                                         : std::generic_category().message(system_error);
            case CURLE_OPERATION_TIMEDOUT:
                return get<long>(CURLINFO_REQUEST_SIZE) == 0 ? "the connection timed out"
                                                             : "the response timed out";
            case CURLE_SSL_CONNECT_ERROR: return "the TLS handshake failed";
            case CURLE_GOT_NOTHING:
            case CURLE_PARTIAL_FILE:
            case CURLE_RECV_ERROR:
            case CURLE_SEND_ERROR: return "the connection was lost";
            case CURLE_WRITE_ERROR: return "the response is too large";
            default: return std::string("the request failed: ") + curl_.describe(code);
        }
    }

    CurlLibrary curl_;
    std::unique_ptr<curl_slist, decltype(CurlLibrary::free_list)> headers_;
    std::unique_ptr<CURL, decltype(CurlLibrary::cleanup)> handle_;
};

}  // namespace

Result<HttpsResponse> send_https(const HttpsRequest& request, const std::string& pin) {
    // libcurl takes any other text for the name of a file.
    if (!pin.starts_with("sha256//")) return fail(Errno::Invalid, "invalid public key pin");
    HttpsTransfer transfer(CFSGATE_TRY(curl_library()));
    CFSGATE_TRY(transfer.set(CURLOPT_PINNEDPUBLICKEY, pin.c_str()));
    return transfer.exchange(request);
}

Result<HttpsResponse> post_https_unverified(const std::string& server, const std::string& path) {
    HttpsTransfer transfer(CFSGATE_TRY(curl_library()));
    return transfer.exchange({.server = server, .path = path, .timeout = kHttpsConnectTimeout});
}

Result<std::string> fetch_server_certificate(const std::string& server) {
    HttpsTransfer transfer(CFSGATE_TRY(curl_library()));
    return transfer.certificate(server);
}

std::string server_address(const std::string& host, std::uint16_t port) {
    const bool is_ipv6 = host.find(':') != std::string::npos;
    return (is_ipv6 ? "[" + host + "]" : host) + ":" + std::to_string(port);
}

Result<std::string> url_encode(std::string_view text) {
    if (text.empty()) return std::string();  // libcurl would look for a terminating zero
    const CurlLibrary curl = CFSGATE_TRY(curl_library());
    const std::unique_ptr<char, decltype(curl.free)> encoded(
        curl.escape(nullptr, text.data(), static_cast<int>(text.size())), curl.free);
    if (!encoded) return fail_posix(ENOMEM, "cannot encode a request");
    return std::string(encoded.get());
}

}  // namespace cfsgate::clients
