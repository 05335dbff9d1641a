// SPDX-License-Identifier: Apache-2.0
// What a change set does to the entries of shared files: logins, SDN subnets, and anything that
// another file refers to by name.
#pragma once

#include <array>

#include "store/changeset/change_set.h"
#include "store/changeset/plan.h"
#include "store/model/path_rules.h"
#include "store/pve/user_config.h"

namespace cfsgate::store {

inline constexpr const char* kRealmFile = "domains.cfg";
inline constexpr const char* kTokenSecretFile = "priv/token.cfg";
inline constexpr std::array kLoginFiles{pve::kUserFile, kRealmFile, kPasswordFile,
                                        kTokenSecretFile};

/// Adds to the plan's effects and refusals. References are found as words in any file, so that an
/// unknown kind of reference is named too, at the price of false matches.
void check_entries(const ChangeSet& changes, const PathListing& source, const Proposal& proposal,
                   const ClusterFacts& facts, Plan& plan);

}  // namespace cfsgate::store
