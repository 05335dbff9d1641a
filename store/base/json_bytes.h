// SPDX-License-Identifier: Apache-2.0
// Byte strings in JSON. File names can hold any byte, but a JSON string must be valid UTF-8, so the
// control protocol sends any other string as {"base64": "..."}.
#pragma once

#include "store/base/json.h"

namespace cfsgate {

/// Replaces each string in `value` that is not valid UTF-8 with its encoded form.
void encode_byte_strings(nlohmann::json& value);
/// Reverses encode_byte_strings(). An object with invalid base64 is left unchanged.
void decode_byte_strings(nlohmann::json& value);

}  // namespace cfsgate
