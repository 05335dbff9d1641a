// SPDX-License-Identifier: Apache-2.0
// Names of hosts and their addresses, as this host resolves them.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "store/base/result.h"

namespace cfsgate::clients {

/// This host's, without its domain.
std::string host_name();
/// All addresses of a name, numeric. Errors: NotFound.
Result<std::vector<std::string>> resolve(const std::string& name);
/// Which only this host itself can reach.
bool is_loopback(std::string_view address);
struct InterfaceAddress {
    std::string interface;  ///< such as eth0
    std::string address;    ///< numeric
};
/// Those of all interfaces that are up.
std::vector<InterfaceAddress> addresses_by_interface();
/// The addresses alone.
std::vector<std::string> interface_addresses();

/// The address of this host from which packets go to another one. Nothing is sent. Errors: NotFound.
Result<std::string> address_towards(const std::string& host);

/// The one of these addresses that is in a network "192.0.2.0/24". Errors: Invalid; NotFound, where there is none, or
/// more than one.
Result<std::string> address_in(const std::string& network,
                               const std::vector<std::string>& addresses);

}  // namespace cfsgate::clients
