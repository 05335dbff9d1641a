// SPDX-License-Identifier: Apache-2.0
// Converts the control socket's messages to and from JSON.
//
// A message is a struct that lists its members with CFSGATE_FIELDS. Requests and responses use the
// same conversion, and no value is ever coerced: one of the wrong type or out of range leaves its
// member unchanged and is reported by its key. What follows from a mismatch is the caller's
// decision. The daemon refuses the request (request_codec.h), while a client still shows the rest of
// a response (responses.h).
#pragma once

#include <concepts>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "store/base/json.h"

namespace cfsgate::codec {

template <class T>
constexpr bool kIsOptional = false;
template <class T>
constexpr bool kIsOptional<std::optional<T>> = true;

template <class T>
constexpr bool kIsVector = false;
template <class T>
constexpr bool kIsVector<std::vector<T>> = true;

/// An Id or a Counter, which is a plain number in JSON.
template <class T>
concept WrappedInteger = std::integral<decltype(std::declval<T>().value())>;

template <class T>
nlohmann::json encode(const T& value);

/// The visitor that fields() is called with to encode a struct.
struct FieldWriter {
    nlohmann::json& object;

    template <class T>
    void operator()(const char* key, const T& value) const {
        object[key] = codec::encode(value);
    }
    template <class T>
    void if_set(const char* key, const std::optional<T>& value) const {
        if (value) (*this)(key, *value);
    }
};

template <class T>
nlohmann::json encode(const T& value) {
    if constexpr (std::is_arithmetic_v<T> || std::same_as<T, std::string>) {
        return value;
    } else if constexpr (WrappedInteger<T>) {
        return value.value();
    } else if constexpr (std::is_enum_v<T>) {
        return std::string(identifier(value));
    } else if constexpr (kIsOptional<T>) {
        return value ? codec::encode(*value) : nlohmann::json();
    } else if constexpr (kIsVector<T>) {
        nlohmann::json list = nlohmann::json::array();
        for (const auto& item : value) list.push_back(codec::encode(item));
        return list;
    } else {
        nlohmann::json object = nlohmann::json::object();
        T::fields(value, FieldWriter{object});
        if constexpr (requires { write_legacy_text(value, object); }) {
            write_legacy_text(value, object);
        }
        return object;
    }
}

/// The visitor that fields() is called with to decode a struct. A missing key leaves its member
/// unchanged.
class FieldReader {
public:
    /// Appends the keys that mismatch to `malformed`, after `prefix`, as in "cluster.votes.total".
    FieldReader(const nlohmann::json& object, std::string prefix,
                std::vector<std::string>& malformed)
        : object_(object), prefix_(std::move(prefix)), malformed_(malformed) {}

    template <class T>
    void operator()(const char* key, T& value) const {
        const auto found = object_.find(key);
        if (found == object_.end()) return;
        if (!read(*found, key, value)) malformed_.push_back(prefix_ + key);
    }
    template <class T>
    void if_set(const char* key, T& value) const {
        (*this)(key, value);
    }

private:
    template <class T>
    bool read(const nlohmann::json& from, const char* key, T& value) const {
        if constexpr (std::same_as<T, bool>) {
            if (!from.is_boolean()) return false;
            value = from.get<bool>();
        } else if constexpr (std::is_integral_v<T>) {
            if (!fits<T>(from)) return false;
            value = from.get<T>();
        } else if constexpr (WrappedInteger<T>) {
            auto number = value.value();
            if (!read(from, key, number)) return false;
            value = T(number);
        } else if constexpr (std::same_as<T, double>) {
            if (!from.is_number()) return false;
            value = from.get<double>();
        } else if constexpr (std::same_as<T, std::string>) {
            if (!from.is_string()) return false;
            value = from.get<std::string>();
        } else if constexpr (std::is_enum_v<T>) {
            if (!from.is_string()) return false;
            value = from_identifier<T>(from.get<std::string>());
        } else if constexpr (kIsOptional<T>) {
            T result;
            if (!from.is_null() && !read(from, key, result.emplace())) return false;
            value = std::move(result);
        } else if constexpr (kIsVector<T>) {
            if (!from.is_array()) return false;
            T items;
            for (const nlohmann::json& item : from) {
                if (!read(item, key, items.emplace_back())) return false;
            }
            value = std::move(items);
        } else {
            if (!from.is_object()) return false;
            value = T();
            if constexpr (requires { read_legacy_text(from, value); }) {
                read_legacy_text(from, value);
            }
            T::fields(value, FieldReader(from, prefix_ + key + ".", malformed_));
        }
        return true;
    }

    template <class Integer>
    static bool fits(const nlohmann::json& number) {
        if (number.is_number_unsigned()) return std::in_range<Integer>(number.get<std::uint64_t>());
        return number.is_number_integer() && std::in_range<Integer>(number.get<std::int64_t>());
    }

    template <class Enum>
    static Enum from_identifier(std::string_view text) {
        for (unsigned number = 0;; ++number) {
            // NOLINTNEXTLINE(clang-analyzer-optin.core.EnumCastOutOfRange): ends the search
            const auto value = static_cast<Enum>(number);
            if (identifier(value).empty()) return Enum::Unknown;
            if (identifier(value) == text) return value;
        }
    }

    const nlohmann::json& object_;
    std::string prefix_;
    std::vector<std::string>& malformed_;
};

}  // namespace cfsgate::codec
