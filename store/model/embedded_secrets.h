// SPDX-License-Identifier: Apache-2.0
// Secrets inside ordinary files, which the rules for paths cannot keep out of exports and notifications.
//
// They are recognized by their text alone, so also in a copy such as domains.cfg.bak, and in a key
// that is uploaded under another name before it is renamed.
#pragma once

#include <functional>
#include <string>
#include <string_view>

namespace cfsgate {

/// Stands for a secret. A file that contains it must not be restored.
inline constexpr std::string_view kHiddenSecret = "<hidden by cfsgate>";

/// Replaces private keys in PEM format, and the values of Proxmox VE's secret properties. All other
/// bytes are unchanged. The replacement of several lines begins a line, so that it cannot pass for part of
/// a comment. With `first_line_only`, the caller must hide the further lines of a key.
std::string without_secrets(std::string_view content, bool first_line_only,
                            const std::function<std::string(std::string_view)>& replacement);

}  // namespace cfsgate
