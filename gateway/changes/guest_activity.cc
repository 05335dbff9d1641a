// SPDX-License-Identifier: Apache-2.0
#include "gateway/changes/guest_activity.h"

#include <string>

#include "store/base/json.h"
#include "store/base/numbers.h"
#include "store/model/origin.h"
#include "store/pve/text.h"

namespace cfsgate::gateway::daemon {
namespace {

using ActivityState = store::GuestActivity::State;

/// "FORMAT/VMID:UPTIME:NAME:STATUS:TEMPLATE:TIME:…"
void read_guest_report(std::string_view line, store::GuestActivities& guests) {
    constexpr std::size_t kTimeField = 5;
    const auto fields = pve::split_fields(pve::trim(line), ':');
    const auto key = pve::split_fields(fields.front(), '/');
    const bool is_of_guest =
        key.front() == "pve-vm-9.0" || key.front() == "pve2.3-vm" || key.front() == "pve2-vm";
    const auto vmid = parse_number<std::uint32_t>(key.back());
    if (!is_of_guest || !vmid || fields.size() < 2) return;
    const std::uint32_t uptime = parse_number<std::uint32_t>(fields[1]).value_or(0);
    const std::uint32_t time = fields.size() > kTimeField
                                   ? parse_number<std::uint32_t>(fields[kTimeField]).value_or(0)
                                   : 0;
    store::GuestActivity& report = guests[*vmid];
    // After a change of format, the last report with the former key stays for five minutes.
    if (report.state == ActivityState::Running || (uptime == 0 && time < report.reported)) return;
    report = {uptime > 0 ? ActivityState::Running : ActivityState::Stopped,
              time > uptime ? time - uptime : UINT32_MAX, time};
}

void read_guest_task(std::string_view message, std::uint32_t time, store::GuestActivities& guests) {
    const auto task =
        store::parse_task_id(message, message.starts_with("end") ? "end task " : "starting task ");
    const auto vmid = task ? parse_number<std::uint32_t>(task->subject) : std::nullopt;
    if (!vmid || (task->type != "qmstart" && task->type != "vzstart")) return;
    // An uptime of less than a second is reported as 0. Without a report, every start counts.
    store::GuestActivity& report = guests[*vmid];
    if (time + 1 >= report.reported) report.state = ActivityState::Starting;
}

}  // namespace

store::GuestActivities read_guest_activities(std::string_view metrics,
                                             std::string_view cluster_log) {
    store::GuestActivities guests;
    for (const std::string_view line : pve::split_lines(metrics)) read_guest_report(line, guests);
    const auto log = parse_json(cluster_log);
    const auto entries = log.find("data");
    if (entries == log.end()) return guests;
    for (const nlohmann::json& entry : *entries) {
        const auto message = entry.find("msg");
        const auto time = entry.find("time");
        if (message == entry.end() || time == entry.end() || !message->is_string() ||
            !time->is_number_unsigned()) {
            continue;
        }
        read_guest_task(message->get_ref<const std::string&>(), time->get<std::uint32_t>(), guests);
    }
    return guests;
}

}  // namespace cfsgate::gateway::daemon
