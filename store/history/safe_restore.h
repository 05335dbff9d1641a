// SPDX-License-Identifier: Apache-2.0
// What a restore leaves alone on a live cluster: runtime state and credentials.
#pragma once

#include <string>
#include <vector>

#include "store/history/restore_plan.h"
#include "store/history/saves/save.h"

namespace cfsgate::store {

struct RestoreRules {
    /// Paths that `then` says nothing about, in addition to runtime state.
    IgnoredPaths omitted = {};
    /// Also overwrite and delete existing credentials.
    bool credentials = false;
};

/// The key and the certificate or public key that `path` belongs to; empty for other files.
std::vector<std::string> key_files_of(const std::string& path);

/// plan_restore() with these rules for every entry except `request.path` itself:
/// - Runtime state and omitted paths stay as they are.
/// - Existing credentials stay unless `rules.credentials` is set; missing ones are restored.
/// - A key and its certificates are restored or kept together, even if only one is inside the path.
/// - authkey.pub.old stays as it is, because it would make old tickets valid again.
Result<RestorePlan> plan_safe_restore(const ReadView& now, const ReadView& then,
                                      RestoreRequest request, const RestoreRules& rules);

}  // namespace cfsgate::store
