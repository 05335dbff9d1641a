// SPDX-License-Identifier: Apache-2.0
// When the certificates end that the management stack of this node serves with.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "gateway/api/responses_store.h"
#include "store/base/result.h"
#include "store/store.h"

namespace cfsgate::gateway::daemon {

/// The end of the first certificate in a PEM text; none if there is none.
std::optional<std::int64_t> certificate_end(std::string_view pem);

/// The authority's, this node's, and its own one for the web interface, as far as they are there.
std::vector<responses::Certificate> read_certificate_times(const store::ReadView& view,
                                                           const std::string& node);

}  // namespace cfsgate::gateway::daemon
