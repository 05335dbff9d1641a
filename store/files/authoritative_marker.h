// SPDX-License-Identifier: Apache-2.0
#pragma once

namespace cfsgate::store {

/// An empty file in the state directory: this state is to win over those of all other nodes. The
/// next start records that in the lineage, and deletes the file. It is set aside with its store.
inline constexpr const char* kAuthoritativeMarker = "authoritative";

}  // namespace cfsgate::store
