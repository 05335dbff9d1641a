// SPDX-License-Identifier: Apache-2.0
// The next free id for a guest, by the same rule as the management stack.
#include <algorithm>
#include <set>
#include <string_view>

#include "clients/cluster/formats/cluster_facts.h"
#include "clients/cluster/node/tree_files.h"
#include "clients/commands/cluster/run.h"
#include "clients/commands/command_table.h"
#include "clients/instance/control_client.h"
#include "store/base/base64.h"
#include "store/base/json.h"
#include "store/model/path_rules.h"
#include "store/pve/datacenter.h"

namespace cfsgate::clients {

namespace {

Result<int> run_guests_next_id(const Arguments& arguments, Environment& environment) {
    const auto answer = ask(arguments.control, requests::Get{".vmlist"});
    if (!answer.response) return report(answer.error);
    const std::string text = decode_base64(answer.decoded().data).value_or("");
    if (!parse_json(text).is_object())
        return refuse(arguments, "cannot parse .vmlist from the daemon", kFailed);
    const auto datacenter = CFSGATE_TRY(environment.local().tree().read("datacenter.cfg"));
    const std::set<std::uint64_t> taken = vmids_in_vmlist(text);
    const pve::VmidRange range = pve::vmid_range(datacenter);
    const auto used = CFSGATE_TRY(environment.local().tree().read(kUsedGuestIdsFile));
    const auto id = pve::next_free_vmid(taken, range, pve::UsedGuestIds(used));
    if (!id) {
        return refuse(arguments,
                      "no VMID from " + std::to_string(range.lower) + " to " +
                          std::to_string(range.upper - 1) +
                          " is free; widen the next-id range in datacenter.cfg",
                      kFailed);
    }
    return report_success(arguments, {{"ok", true}, {"id", *id}}, {std::to_string(*id)});
}

}  // namespace

const DeclaredCommand kGuestsNextIdCommand({
    .name = "guests next-id",
    .summary = "Print the lowest unused VMID",
    .description = "Respects the setting next-id in datacenter.cfg. The VMID is not reserved.",
    .run = on_this_host<run_guests_next_id>,
    .listed = {Section::Guests, 2},
    .use = {Reach::Daemon, InShadow::Refused},
});

}  // namespace cfsgate::clients
