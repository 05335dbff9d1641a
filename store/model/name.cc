// SPDX-License-Identifier: Apache-2.0
#include "store/model/name.h"

namespace cfsgate {

std::optional<NameFault> find_name_fault(std::string_view name, std::size_t bytes_max) {
    if (name.empty()) return NameFault::Empty;
    if (name.size() > bytes_max) return NameFault::TooLong;
    if (name == "." || name == "..") return NameFault::Reserved;
    if (name.find_first_of(std::string_view("/\0", 2)) != name.npos) return NameFault::Separator;
    return std::nullopt;
}

std::string_view to_string(NameFault fault) {
    switch (fault) {
        case NameFault::Empty: return "is empty";
        case NameFault::TooLong: return "is too long";
        case NameFault::Reserved: return "is reserved";
        case NameFault::Separator: return "contains a slash or a NUL";
    }
    return {};
}

}  // namespace cfsgate
