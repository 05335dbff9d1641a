// SPDX-License-Identifier: Apache-2.0
// The text that the management stack's web page calls "Join Information": how a new node finds a member. It
// holds no secret. No I/O.
#pragma once

#include <string>
#include <string_view>

#include "store/base/result.h"

namespace cfsgate::clients {

struct JoinInformation {
    std::string address;      ///< of the member, numeric
    std::string fingerprint;  ///< SHA-256 of its certificate, pairs of hex digits with colons
    std::string cluster;      ///< its name
};

/// For the member `node` of this corosync.conf. Errors: NotFound; Invalid for the configuration.
Result<std::string> make_join_text(std::string_view configuration, const std::string& node,
                                   const std::string& address, const std::string& fingerprint);
/// Errors: Invalid, with what is missing.
Result<JoinInformation> read_join_text(std::string_view text);

}  // namespace cfsgate::clients
