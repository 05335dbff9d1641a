// SPDX-License-Identifier: Apache-2.0
#include "gateway/control/read_request.h"

#include <algorithm>
#include <limits>

namespace cfsgate::gateway::daemon {
namespace {

using nlohmann::json;

template <class Number>
Status read_number(const json& object, const char* name, Number& value) {
    constexpr std::uint64_t kMost = std::numeric_limits<Number>::max();
    const auto field = object.find(name);
    if (field == object.end()) return {};
    if (!field->is_number_unsigned() || field->get<std::uint64_t>() > kMost) {
        return fail(Errno::Invalid, std::string("\"") + name + "\" must be an integer from 0 to " +
                                        std::to_string(kMost));
    }
    value = field->get<Number>();
    return {};
}

template <class Value>
Status read_optional(const json& object, const char* name, std::optional<Value>& value) {
    if (!object.contains(name)) return {};
    return read_field(object, name, value.emplace());
}

}  // namespace

Status read_field(const json& object, const char* name, std::string& value) {
    const auto field = object.find(name);
    if (field == object.end() || !field->is_string()) {
        return fail(Errno::Invalid,
                    std::string("invalid request: missing string field \"") + name + "\"");
    }
    value = field->get<std::string>();
    return {};
}

Status read_field(const json& object, const char* name, std::optional<std::string>& value) {
    return read_optional(object, name, value);
}

Status read_field(const json& object, const char* name, std::vector<std::string>& value) {
    const auto field = object.find(name);
    if (field == object.end()) return {};
    const bool is_list =
        field->is_array() &&
        std::all_of(field->begin(), field->end(), [](const json& one) { return one.is_string(); });
    if (!is_list)
        return fail(Errno::Invalid, std::string("\"") + name + "\" must be an array of strings");
    value = field->get<std::vector<std::string>>();
    return {};
}

Status read_field(const json& object, const char* name, bool& value) {
    const auto field = object.find(name);
    value = field != object.end() && field->is_boolean() && field->get<bool>();
    return {};
}

Status read_field(const json& object, const char* name, std::uint32_t& value) {
    return read_number(object, name, value);
}

Status read_field(const json& object, const char* name, std::uint64_t& value) {
    return read_number(object, name, value);
}

Status read_field(const json& object, const char* name, std::optional<std::uint32_t>& value) {
    return read_optional(object, name, value);
}

Status read_field(const json& object, const char* name, std::optional<std::uint64_t>& value) {
    return read_optional(object, name, value);
}

}  // namespace cfsgate::gateway::daemon
