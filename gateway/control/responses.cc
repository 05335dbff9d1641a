// SPDX-License-Identifier: Apache-2.0
// The JSON codec of the typed responses. Its templates are instantiated only here.
#include "gateway/control/responses.h"

#include <concepts>
#include <cstdint>
#include <type_traits>
#include <utility>

#include "gateway/control/responses_edits.h"
#include "gateway/control/responses_legacy.h"

namespace cfsgate::responses {
namespace {

using nlohmann::json;

template <class T>
constexpr bool kIsOptional = false;
template <class T>
constexpr bool kIsOptional<std::optional<T>> = true;

template <class T>
constexpr bool kIsVector = false;
template <class T>
constexpr bool kIsVector<std::vector<T>> = true;

template <class T>
json encode_value(const T& value);

/// The visitor that fields() is called with to encode a struct.
struct FieldWriter {
    json& object;

    template <class T>
    void operator()(const char* key, const T& value) const {
        object[key] = encode_value(value);
    }
    template <class T>
    void omit_if_empty(const char* key, const std::optional<T>& value) const {
        if (value) (*this)(key, *value);
    }
};

template <class T>
json encode_value(const T& value) {
    if constexpr (std::is_arithmetic_v<T> || std::same_as<T, std::string>) {
        return value;
    } else if constexpr (std::is_enum_v<T>) {
        return std::string(identifier(value));
    } else if constexpr (kIsOptional<T>) {
        return value ? encode_value(*value) : json();
    } else if constexpr (kIsVector<T>) {
        json list = json::array();
        for (const auto& item : value) list.push_back(encode_value(item));
        return list;
    } else {
        json object = json::object();
        T::fields(value, FieldWriter{object});
        if constexpr (requires { write_legacy_text(value, object); }) {
            write_legacy_text(value, object);
        }
        return object;
    }
}

/// The visitor that fields() is called with to decode a struct.
class FieldReader {
public:
    /// `prefix` is the object's path, such as "cluster.votes.". Appends to `malformed`.
    FieldReader(const json& object, std::string prefix, std::vector<std::string>& malformed)
        : object_(object), prefix_(std::move(prefix)), malformed_(malformed) {}

    template <class T>
    void operator()(const char* key, T& value) const {
        const auto found = object_.find(key);
        if (found == object_.end()) return;
        if (!read(*found, key, value)) malformed_.push_back(prefix_ + key);
    }
    template <class T>
    void omit_if_empty(const char* key, T& value) const {
        (*this)(key, value);
    }

private:
    /// Returns false, and leaves `value` unchanged, if `from` has the wrong type or is out of range.
    template <class T>
    bool read(const json& from, const char* key, T& value) const {
        if constexpr (std::same_as<T, bool>) {
            if (!from.is_boolean()) return false;
            value = from.get<bool>();
        } else if constexpr (std::is_integral_v<T>) {
            if (!fits<T>(from)) return false;
            value = from.get<T>();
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
            for (const json& item : from) {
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
    static bool fits(const json& number) {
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

    const json& object_;
    std::string prefix_;
    std::vector<std::string>& malformed_;
};

template <class Response>
Response decode_leniently(const json& object) {
    Response response;
    std::vector<std::string> malformed;
    Response::fields(response, FieldReader(object, "", malformed));
    return response;
}

}  // namespace

json encode(const Status& status) { return encode_value(status); }

json encode(const std::vector<Finding>& findings) { return encode_value(findings); }

json encode(const NodeHealth& health) { return encode_value(health); }

json encode(const Trial& trial) { return encode_value(trial); }

json encode(const Shadow& shadow) { return encode_value(shadow); }

json encode(const Position& position) { return encode_value(position); }

json encode(const Restored& restored) { return encode_value(restored); }

json encode(const Merged& merged) { return encode_value(merged); }

json encode(const Record& record) { return encode_value(record); }

json encode(const std::vector<RecordGap>& gaps) { return encode_value(gaps); }

json encode(const Log& log) { return encode_value(log); }

json encode(const Feed& feed) { return encode_value(feed); }

json encode(const EditedFile& file) { return encode_value(file); }

json encode(const Edits& edits) { return encode_value(edits); }

json encode(const SavedState& state) { return encode_value(state); }

json encode(const Saves& saves) { return encode_value(saves); }

NodeHealth decode_node_health(const json& value) { return decode_leniently<NodeHealth>(value); }

Restored decode_restored(const json& response) { return decode_leniently<Restored>(response); }

Merged decode_merged(const json& response) { return decode_leniently<Merged>(response); }

Trial decode_trial(const json& response) { return decode_leniently<Trial>(response); }

Log decode_log(const json& response) { return decode_leniently<Log>(response); }

Feed decode_feed(const json& response) { return decode_leniently<Feed>(response); }

Differences decode_differences(const json& response) {
    return decode_leniently<Differences>(response);
}

EditedFile decode_edited_file(const json& value) { return decode_leniently<EditedFile>(value); }

Edits decode_edits(const json& response) { return decode_leniently<Edits>(response); }

SavedState decode_saved_state(const json& response) {
    return decode_leniently<SavedState>(response);
}

Saves decode_saves(const json& response) { return decode_leniently<Saves>(response); }

Status decode_status(const json& response) {
    Status status;
    Status::fields(status, FieldReader(response, "", status.malformed_fields));
    return status;
}

}  // namespace cfsgate::responses
