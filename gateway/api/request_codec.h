// SPDX-License-Identifier: Apache-2.0
// Encodes a request in the client, and decodes it in the daemon.
//
// The daemon runs a request only if it has understood every value: a `dry_run` that it took for
// false would run the real restore. A request that changes something is also refused for a key that
// the daemon does not know.
//
// The client omits what is empty or false. A later client can therefore still use this daemon, as
// long as it does not need its new fields.
#pragma once

#include <algorithm>
#include <concepts>
#include <cstdint>
#include <limits>
#include <string>
#include <utility>
#include <vector>

#include "gateway/api/codec.h"
#include "store/base/result.h"

namespace cfsgate::requests {

/// A request with this field set accepts byte strings (store/base/json_bytes.h) in its response.
inline constexpr const char* kByteStrings = "byte_strings";

template <class Request>
nlohmann::json encode(const Request& request) {
    nlohmann::json object = {{"command", Request::kCommand}};
    Request::fields(request, [&]<class T>(const char* key, const T& value) {
        if constexpr (std::same_as<T, bool> || codec::kIsOptional<T> || codec::kIsVector<T>) {
            if (value == T()) return;
        }
        object[key] = codec::encode(value);
    });
    if constexpr (requires { request.path; }) object[kByteStrings] = true;
    if constexpr (requires { request.paths; }) object[kByteStrings] = true;
    if constexpr (requires { Request::kReturnsPaths; }) object[kByteStrings] = true;
    return object;
}

template <class T>
std::string expected_value() {
    if constexpr (codec::kIsOptional<T>) {
        return expected_value<typename T::value_type>();
    } else if constexpr (std::same_as<T, bool>) {
        return "true or false";
    } else if constexpr (std::unsigned_integral<T>) {
        return "an integer from 0 to " + std::to_string(std::numeric_limits<T>::max());
    } else if constexpr (std::same_as<T, std::string>) {
        return "a string";
    } else {
        static_assert(std::same_as<T, std::vector<std::string>>);
        return "an array of strings";
    }
}

/// Only a string that is not optional is required. A boolean also accepts 0 and null as false.
/// Errors: Invalid, with the key.
template <class T>
Status decode_field(const nlohmann::json& object, const std::string& key, T& value) {
    const auto found = object.find(key);
    if (found == object.end()) {
        if (!std::same_as<T, std::string>) return {};
        return fail(Errno::Invalid, "invalid request: missing string field \"" + key + "\"");
    }
    if (std::same_as<T, bool> && (found->is_null() || *found == 0)) return {};
    std::vector<std::string> malformed;
    codec::FieldReader(object, "", malformed)(key.c_str(), value);
    if (malformed.empty() && !found->is_null()) return {};
    return fail(Errno::Invalid, "\"" + key + "\" must be " + expected_value<T>());
}

enum class UnknownKeys : std::uint8_t { Refused, Ignored };

/// Errors: Invalid, for the first field that is missing, malformed or unknown.
template <class Request>
Result<Request> decode(const nlohmann::json& object, UnknownKeys unknown_keys) {
    Request request{};
    Status status;
    std::vector<std::string> known{"command", kByteStrings};
    Request::fields(request, [&](const char* key, auto& value) {
        known.emplace_back(key);
        if (status) status = decode_field(object, key, value);
    });
    CFSGATE_TRY(std::move(status));
    if (unknown_keys == UnknownKeys::Ignored) return request;
    for (const auto& field : object.items()) {
        if (std::ranges::find(known, field.key()) != known.end()) continue;
        return fail(Errno::Invalid, std::string("invalid request: ") + Request::kCommand +
                                        " has no field \"" + field.key() +
                                        "\" in this version of the daemon");
    }
    return request;
}

}  // namespace cfsgate::requests
