// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/formats/links.h"

#include <algorithm>
#include <cstdint>

#include "clients/host/host_names.h"
#include "store/base/numbers.h"
#include "store/base/text.h"

namespace cfsgate::clients {
namespace {

Result<std::string> address_of(const std::string& name) {
    auto addresses = resolve(name);
    if (!addresses)
        return fail(Errno::NotFound, "cannot resolve " + name + ": " + addresses.error().detail);
    std::erase_if(*addresses, [&](const std::string& one) {
        return is_loopback(one) || one.find('%') != std::string::npos;
    });
    if (addresses->empty())
        return fail(Errno::NotFound, name + " has only loopback or link-local addresses");
    const auto ipv4 = std::find_if(addresses->begin(), addresses->end(), [](const auto& one) {
        return one.find(':') == std::string::npos;
    });
    return ipv4 == addresses->end() ? addresses->front() : *ipv4;
}

Result<unsigned> priority_of(std::string_view text) {
    const auto priority = parse_number<std::uint8_t>(text);
    if (priority) return *priority;
    return fail(Errno::Invalid,
                "invalid priority '" + std::string(text) + "': expected an integer from 0 to 255");
}

}  // namespace

Result<Link> read_link(std::string_view text) {
    Link link;
    while (!text.empty()) {
        std::string_view part = take_until(text, ',');
        constexpr std::string_view kAddress = "address=";
        constexpr std::string_view kPriority = "priority=";
        if (part.starts_with(kPriority)) {
            link.priority = CFSGATE_TRY(priority_of(part.substr(kPriority.size())));
            continue;
        }
        if (part.starts_with(kAddress)) part.remove_prefix(kAddress.size());
        if (!link.address.empty()) return fail(Errno::Invalid, "a link takes only one address");
        link.address = CFSGATE_TRY(address_of(std::string(part)));
    }
    if (link.address.empty()) return fail(Errno::Invalid, "the address is missing");
    return link;
}

Result<Links> read_links(const std::map<unsigned, std::string>& given) {
    Links links;
    for (const auto& [number, text] : given) {
        auto link = read_link(text);
        if (!link) {
            return fail(link.error().code,
                        "--link" + std::to_string(number) + ": " + link.error().detail);
        }
        links[number] = std::move(*link);
    }
    return links;
}

}  // namespace cfsgate::clients
