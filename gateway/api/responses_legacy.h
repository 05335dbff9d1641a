// SPDX-License-Identifier: Apache-2.0
// Releases 455f11f and 56b277a report some states only as English text, and their clients and
// users' scripts match that text. This is the only code that may write or interpret it. The text is
// part of the protocol: never reword it.
#pragma once

#include "gateway/api/responses_cluster.h"
#include "gateway/api/responses_frontends.h"
#include "store/base/json.h"

// write_legacy_text() adds the text to the encoded `object`. read_legacy_text() derives the typed
// members from it, and runs before the typed keys are read, so that these take precedence. The codec
// finds both in the namespace of the struct.

namespace cfsgate::replication {

void write_legacy_text(const GroupStatus& group, nlohmann::json& object);
void write_legacy_text(const Votes& votes, nlohmann::json& object);
void read_legacy_text(const nlohmann::json& object, GroupStatus& group);
void read_legacy_text(const nlohmann::json& object, Votes& votes);

}  // namespace cfsgate::replication

namespace cfsgate::responses {

void write_legacy_text(const NetworkServer& server, nlohmann::json& object);
void read_legacy_text(const nlohmann::json& object, NetworkServer& server);

}  // namespace cfsgate::responses
