// SPDX-License-Identifier: Apache-2.0
#include "store/base/json_bytes.h"

#include <string>
#include <utility>

#include "store/base/base64.h"
#include "store/base/quoting.h"

namespace cfsgate {
namespace {

constexpr const char* kByteStringKey = "base64";
/// Deeper than any message of the protocol. Keeps a malformed one from overflowing the stack.
constexpr int kJsonDepthMax = 16;

void decode_to_depth(nlohmann::json& value, int depth) {
    if (depth == 0 || !value.is_structured()) return;
    if (value.size() == 1 && value.contains(kByteStringKey) && value.front().is_string()) {
        if (auto bytes = decode_base64(value.front().get<std::string>())) value = std::move(*bytes);
        return;
    }
    for (nlohmann::json& child : value) decode_to_depth(child, depth - 1);
}

}  // namespace

void encode_byte_strings(nlohmann::json& value) {
    if (value.is_structured()) {
        for (nlohmann::json& child : value) encode_byte_strings(child);
    } else if (const auto* text = value.get_ptr<const std::string*>(); text && !is_utf8(*text)) {
        value = nlohmann::json{{kByteStringKey, encode_base64(*text)}};
    }
}

void decode_byte_strings(nlohmann::json& value) { decode_to_depth(value, kJsonDepthMax); }

}  // namespace cfsgate
