// SPDX-License-Identifier: Apache-2.0
#include "clients/history/position.h"

#include <algorithm>
#include <ctime>

#include "clients/instance/offline_store.h"
#include "clients/terminal/listing.h"
#include "clients/terminal/moment.h"
#include "store/base/numbers.h"
#include "store/history/history.h"

namespace cfsgate::clients {
namespace {

bool has_snapshot_named(const Arguments& arguments, const std::string& name) {
    // The request that follows reports a failure.
    const responses::Snapshots list = ask_store(arguments, requests::SnapshotList{}).decoded();
    return std::ranges::count(list.snapshots, name, &responses::Snapshot::name) > 0;
}

}  // namespace

Result<std::string> daemon_position(const Arguments& arguments, const std::string& text) {
    if (text.empty() || text.starts_with('#') || parse_number(text)) return text;
    const std::time_t now = std::time(nullptr);
    const auto moment = parse_moment(text, now);
    if (!moment) {
        if (text.find_first_of(": ") == std::string::npos) return text;
        return fail(Errno::Invalid, "invalid position '" + text + "': " + moment.error().detail);
    }
    if (store::is_snapshot_name(text) && has_snapshot_named(arguments, text)) return text;
    if (*moment > now) {
        return fail(Errno::Invalid,
                    "invalid position '" + text + "': " + time_text(*moment) +
                        " is in the future; include the date, as in 'yesterday 23:50'");
    }
    return std::string(store::kTimePositionPrefix) + std::to_string(*moment);
}

Result<PathAt> resolve_path_at(const Arguments& arguments, const std::string& operand) {
    PathAt wanted = tree_path_at(arguments, operand);
    // The name of a time zone contains a slash.
    const std::size_t at = operand.rfind('@');
    if (wanted.position.empty() && at != std::string::npos &&
        parse_moment(operand.substr(at + 1), std::time(nullptr))) {
        wanted = {tree_path(arguments, operand.substr(0, at)), operand.substr(at + 1)};
    }
    wanted.position = CFSGATE_TRY(daemon_position(arguments, wanted.position));
    return wanted;
}

std::string position_label(const std::string& position) {
    if (!position.starts_with(store::kTimePositionPrefix)) return position;
    const auto seconds = parse_number(position.substr(store::kTimePositionPrefix.size()));
    return time_text(static_cast<std::time_t>(seconds.value_or(0)));
}

Status read_time_option(const Arguments& arguments, const Option& option, std::uint32_t& target) {
    if (!arguments.has(option)) return {};
    const auto moment = parse_moment(arguments.text(option), std::time(nullptr));
    if (!moment) {
        return fail(Errno::Invalid, "invalid value '" + arguments.text(option) + "' for --" +
                                        option.name + ": " + moment.error().detail);
    }
    target = *moment;
    return {};
}

}  // namespace cfsgate::clients
