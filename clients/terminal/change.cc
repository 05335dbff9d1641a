// SPDX-License-Identifier: Apache-2.0
#include "clients/terminal/change.h"

#include <cstdint>
#include <ctime>

#include "clients/terminal/json_fields.h"
#include "clients/terminal/listing.h"
#include "store/base/numbers.h"

namespace cfsgate::clients {
namespace {

using nlohmann::json;

std::string extent_of(const json& record) {
    const std::string offset = text_field(record, {"offset"});
    const std::string text = text_field(record, {"bytes"}) + " bytes at " + offset;
    if (!is_true(record, {"truncate"})) return text;
    return text + (offset == "0" ? ", the whole content" : ", the end of the file");
}

}  // namespace

std::string who_text(const json& record) {
    const json& by = field(record, {"by"});
    if (by.is_null()) return "";
    std::string who = text_field(by, {"user"});
    if (who.empty()) who = text_field(by, {"login"});
    if (who.empty()) who = text_field(by, {"uid"});
    // The kernel and sudo may both have told a number.
    if (const auto number = parse_number<std::uint32_t>(who)) who = user_text(*number);
    const std::string place = text_field(by, {"host"});
    const std::string program = text_field(by, {"program"});
    const std::string door = text_field(by, {"door"});
    if (!place.empty()) return who + ", " + door + " from " + place;
    if (!program.empty()) return who + ", " + program;
    if (door == "9p") return who + ", 9p";
    return door == "command" ? who + ", cfsgate" : who;
}

std::string change_text(const json& record) {
    const std::string what = text_field(record, {"what"});
    if (what == "takeover" || what == "replaced") {
        return "state from " + text_field(record, {"from"}) + ": " +
               text_field(record, {"removed"}) + " entries removed, " +
               text_field(record, {"entries"}) + " written";
    }
    std::string text = text_field(record, {"path"});
    if (what == "rename") text += " -> " + text_field(record, {"target"});
    if (what == "mtime") {
        text += " = " +
                time_text(static_cast<std::time_t>(number_field(record, {"mtime"}).value_or(0)));
    }
    if (what == "write" && record.contains("bytes")) text += " (" + extent_of(record) + ")";
    return text;
}

}  // namespace cfsgate::clients
