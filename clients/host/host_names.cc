// SPDX-License-Identifier: Apache-2.0
#include "clients/host/host_names.h"

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <netdb.h>
#include <netinet/in.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <memory>
#include <optional>

#include "store/base/numbers.h"
#include "store/base/unique_fd.h"

namespace cfsgate::clients {
namespace {

std::optional<std::string> numeric(const sockaddr* address, socklen_t length) {
    std::array<char, NI_MAXHOST> text{};
    if (::getnameinfo(address, length, text.data(), text.size(), nullptr, 0, NI_NUMERICHOST) != 0) {
        return {};
    }
    return std::string(text.data());
}

using AddressBytes = std::array<unsigned char, sizeof(in6_addr)>;

/// Empty: no address.
std::size_t read_address(const std::string& text, AddressBytes& bytes) {
    if (::inet_pton(AF_INET, text.c_str(), bytes.data()) == 1) return sizeof(in_addr);
    return ::inet_pton(AF_INET6, text.c_str(), bytes.data()) == 1 ? sizeof(in6_addr) : 0;
}

bool begin_alike(const AddressBytes& one, const AddressBytes& other, std::size_t bits) {
    for (std::size_t i = 0; i < bits; ++i) {
        const unsigned mask = 0x80U >> (i % 8);
        if ((one.at(i / 8) & mask) != (other.at(i / 8) & mask)) return false;
    }
    return true;
}

}  // namespace

std::string host_name() {
    std::array<char, 256> name{};
    if (::gethostname(name.data(), name.size() - 1) != 0) return "localhost";
    const std::string whole = name.data();
    return whole.substr(0, whole.find('.'));
}

Result<std::vector<std::string>> resolve(const std::string& name) {
    addrinfo hints{};
    hints.ai_socktype = SOCK_STREAM;
    addrinfo* found = nullptr;
    const int error = ::getaddrinfo(name.c_str(), nullptr, &hints, &found);
    if (error != 0) return fail(Errno::NotFound, ::gai_strerror(error));
    const std::unique_ptr<addrinfo, decltype(&::freeaddrinfo)> owner(found, &::freeaddrinfo);
    std::vector<std::string> addresses;
    for (const addrinfo* entry = found; entry != nullptr; entry = entry->ai_next) {
        if (auto text = numeric(entry->ai_addr, entry->ai_addrlen)) addresses.push_back(*text);
    }
    return addresses;
}

bool is_loopback(std::string_view address) {
    return address.starts_with("127.") || address.starts_with("::ffff:127.") || address == "::1";
}

std::vector<InterfaceAddress> addresses_by_interface() {
    ifaddrs* found = nullptr;
    if (::getifaddrs(&found) != 0) return {};
    const std::unique_ptr<ifaddrs, decltype(&::freeifaddrs)> owner(found, &::freeifaddrs);
    std::vector<InterfaceAddress> addresses;
    for (const ifaddrs* entry = found; entry != nullptr; entry = entry->ifa_next) {
        if (entry->ifa_addr == nullptr || (entry->ifa_flags & IFF_UP) == 0) continue;
        const int family = entry->ifa_addr->sa_family;
        if (family != AF_INET && family != AF_INET6) continue;
        const socklen_t length = family == AF_INET ? sizeof(sockaddr_in) : sizeof(sockaddr_in6);
        if (auto text = numeric(entry->ifa_addr, length)) {
            addresses.push_back({entry->ifa_name, std::move(*text)});
        }
    }
    return addresses;
}

std::vector<std::string> interface_addresses() {
    std::vector<std::string> addresses;
    for (InterfaceAddress& one : addresses_by_interface()) {
        addresses.push_back(std::move(one.address));
    }
    return addresses;
}

Result<std::string> address_towards(const std::string& host) {
    addrinfo hints{};
    hints.ai_socktype = SOCK_DGRAM;
    addrinfo* found = nullptr;
    constexpr const char* kAnyPort = "9";
    const int error = ::getaddrinfo(host.c_str(), kAnyPort, &hints, &found);
    if (error != 0) return fail(Errno::NotFound, host + ": " + ::gai_strerror(error));
    const std::unique_ptr<addrinfo, decltype(&::freeaddrinfo)> owner(found, &::freeaddrinfo);
    const UniqueFd socket(::socket(found->ai_family, SOCK_DGRAM | SOCK_CLOEXEC, 0));
    sockaddr_storage own{};
    socklen_t length = sizeof own;
    auto* const address = reinterpret_cast<sockaddr*>(&own);
    if (!socket.valid() || ::connect(socket.get(), found->ai_addr, found->ai_addrlen) != 0 ||
        ::getsockname(socket.get(), address, &length) != 0) {
        return fail_posix(errno, host);
    }
    const auto text = numeric(address, length);
    if (text) return *text;
    return fail(Errno::NotFound, host);
}

Result<std::string> address_in(const std::string& network,
                               const std::vector<std::string>& addresses) {
    const std::size_t slash = std::min(network.find('/'), network.size());
    AddressBytes wanted{};
    const std::size_t size = read_address(network.substr(0, slash), wanted);
    const auto bits = parse_number(network.substr(std::min(slash + 1, network.size())));
    if (size == 0 || !bits || *bits > size * 8) {
        return fail(Errno::Invalid, "invalid network '" + network +
                                        "': expected CIDR notation such as 192.0.2.0/24");
    }
    std::string found;
    for (const std::string& address : addresses) {
        AddressBytes bytes{};
        if (read_address(address, bytes) != size || !begin_alike(bytes, wanted, *bits)) continue;
        if (!found.empty() && found != address) {
            return fail(Errno::NotFound, "this node has more than one address in " + network);
        }
        found = address;
    }
    if (found.empty()) return fail(Errno::NotFound, "this node has no address in " + network);
    return found;
}

}  // namespace cfsgate::clients
