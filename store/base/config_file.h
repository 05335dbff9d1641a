// SPDX-License-Identifier: Apache-2.0
// The syntax of cfsgate.conf, shared by the daemon and the client. Callers validate keys and values.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "store/base/result.h"

namespace cfsgate {

struct ConfigEntry {
    std::string key;       ///< prefixed with its section, as in "backup.keep"
    std::string value;     ///< without quotes and trailing comment
    std::string location;  ///< "FILE:LINE"
    std::string warning;   ///< set if the value is accepted but the line should be corrected
};

/// Parses `key = value` lines, `[section]` lines and `#` comments. Accepts a UTF-8 BOM, CRLF, and
/// values in single or double quotes (without escapes). In `backup.command` and a mirror's `exec`, `#`
/// follows shell rules.
///
/// Earlier releases took quotes literally. If that created a state directory, `state` keeps
/// selecting it, with a warning, so that an upgrade does not switch stores.
/// Errors: Invalid, with the file and line in the detail.
Result<std::vector<ConfigEntry>> parse_config(std::string_view text, const std::string& file);

/// A missing file has no entries unless it is `required`.
/// Errors: those of parse_config(); FileTooBig; system errors.
Result<std::vector<ConfigEntry>> read_config_file(const std::string& file, bool required);

/// As read_config_file(), plus the entries of the optional FILE.defaults whose keys FILE does not set.
/// Packages write that file: changing cfsgate.conf would make dpkg prompt at each upgrade.
Result<std::vector<ConfigEntry>> read_config_with_defaults(const std::string& file, bool required);

/// Quotes `value` if parse_config() would otherwise change it.
std::string quote_config_value(const std::string& value);

/// Accepts yes, no, on, off, true, false, 1 and 0, in any case.
std::optional<bool> parse_boolean(std::string_view text);

}  // namespace cfsgate
