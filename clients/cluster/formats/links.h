// SPDX-License-Identifier: Apache-2.0
// Links as they are given on the command line.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "clients/cluster/formats/configuration.h"
#include "store/base/result.h"

namespace cfsgate::clients {

/// `[address=]ADDRESS[,priority=NUMBER]`, for one node. As read_links().
Result<Link> read_link(std::string_view text);
/// `[address=]ADDRESS[,priority=NUMBER]` by link. A name is resolved here and now, the first IPv4
/// address before the first IPv6 one: corosync would do it anew at each start, and a changed
/// /etc/hosts would split the ring. Errors: Invalid; NotFound for a name without an address.
Result<Links> read_links(const std::map<unsigned, std::string>& given);

}  // namespace cfsgate::clients
