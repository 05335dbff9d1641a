// SPDX-License-Identifier: Apache-2.0
#include "replication/core/purge_message.h"

#include <algorithm>

#include "store/model/limits.h"
#include "store/model/name.h"
#include "store/model/path.h"

namespace cfsgate::replication {
namespace {

constexpr std::string_view kPrefix = "../cfsgate-purge/";

bool is_control(char character) {
    const auto value = static_cast<unsigned char>(character);
    return value < 0x20 || value == 0x7f;
}

}  // namespace

Operation purge_message(std::string_view path) { return Delete{std::string(kPrefix).append(path)}; }

std::optional<std::string_view> purge_path_of(const Operation& operation) {
    const auto* const message = std::get_if<Delete>(&operation);
    if (message == nullptr || !message->path.starts_with(kPrefix)) return {};
    return std::string_view(message->path).substr(kPrefix.size());
}

Status check_purge_path(std::string_view path) {
    if (path.size() > limits::kPathBytesMax)
        return fail(Errno::NameTooLong, "the path is too long");
    const auto components = path_components(path);
    if (components.empty()) return fail(Errno::Invalid, "the path is the root directory");
    std::string normalised;
    for (const std::string_view component : components) {
        if (const auto fault = find_name_fault(component, limits::kNameBytesMax)) {
            const Errno code = *fault == NameFault::TooLong ? Errno::NameTooLong : Errno::Invalid;
            // Others may hold characters that a log must not.
            const std::string name = *fault == NameFault::Reserved
                                         ? "'" + std::string(component) + "'"
                                         : std::string("a name");
            return fail(code, name + " in the path " + std::string(to_string(*fault)));
        }
        normalised = join_path(normalised, component);
    }
    if (path != normalised) return fail(Errno::Invalid, "the path contains redundant slashes");
    if (std::any_of(path.begin(), path.end(), is_control)) {
        return fail(Errno::Invalid, "the path contains control characters");
    }
    return {};
}

}  // namespace cfsgate::replication
