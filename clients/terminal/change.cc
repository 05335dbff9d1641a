// SPDX-License-Identifier: Apache-2.0
#include "clients/terminal/change.h"

#include <cstdint>

#include "clients/terminal/listing.h"
#include "store/base/numbers.h"

namespace cfsgate::clients {
namespace {

std::string extent_of(const responses::Record& record) {
    std::string text = count_text(record.bytes) + " bytes at " + count_text(record.offset);
    if (!record.truncate.value_or(false)) return text;
    return text + (record.offset == 0U ? ", the whole content" : ", the end of the file");
}

}  // namespace

std::string count_text(const std::optional<std::uint64_t>& count) {
    return count ? std::to_string(*count) : "";
}

std::string author_name(const responses::Author& by) {
    const std::string who = by.user.value_or(by.login.value_or(responses::kUnknownUser));
    // The kernel and sudo may both have told a number.
    const auto number = parse_number<std::uint32_t>(who);
    return number ? user_text(*number) : who;
}

std::string who_text(const responses::Occurrence& change) {
    if (!change.by) return "";
    const responses::Author& by = *change.by;
    const std::string who = author_name(by);
    if (by.host) return who + ", " + by.door + " from " + *by.host;
    if (by.program) return who + ", " + *by.program;
    if (by.door == "9p") return who + ", 9p";
    return by.door == "command" ? who + ", cfsgate" : who;
}

std::string change_text(const responses::Record& record) {
    if (record.what == "takeover" || record.what == "replaced") {
        return "state from " + record.from.value_or("") + ": " + count_text(record.removed) +
               " entries removed, " + count_text(record.entries) + " written";
    }
    std::string text = record.path.value_or("");
    if (record.target) text += " -> " + *record.target;
    if (record.mtime) text += " = " + time_text(*record.mtime);
    if (record.bytes) text += " (" + extent_of(record) + ")";
    return text;
}

}  // namespace cfsgate::clients
