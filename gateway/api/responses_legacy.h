// SPDX-License-Identifier: Apache-2.0
// Releases 455f11f and 56b277a report some states only as English text, and their clients and
// users' scripts match that text. This is the only code that may write or interpret it. The text is
// part of the protocol: never reword it.
#pragma once

#include "gateway/api/responses_cluster.h"
#include "gateway/api/responses_frontends.h"
#include "store/base/json.h"

namespace cfsgate::responses {

/// Adds the text to the encoded `object`.
void write_legacy_text(const Group& group, nlohmann::json& object);
void write_legacy_text(const Votes& votes, nlohmann::json& object);
void write_legacy_text(const NetworkServer& server, nlohmann::json& object);

/// Derives the typed members from the text. Runs before the typed keys are read, so that these
/// take precedence.
void read_legacy_text(const nlohmann::json& object, Group& group);
void read_legacy_text(const nlohmann::json& object, Votes& votes);
void read_legacy_text(const nlohmann::json& object, NetworkServer& server);

}  // namespace cfsgate::responses
