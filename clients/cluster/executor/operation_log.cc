// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/executor/operation_log.h"

#include "clients/text/json_fields.h"
#include "store/base/base64.h"
#include "store/base/numbers.h"

namespace cfsgate::clients {
namespace {

using nlohmann::json;

constexpr unsigned kOperationLogFormat = 1;

json target_json(const Target& target) {
    json addresses = json::object();
    for (const auto& [link, address] : target.addresses) addresses[std::to_string(link)] = address;
    return {{"node", target.name}, {"addresses", addresses}};
}

Target target_in(const json& entry) {
    const std::string name = text_field(entry, {"node"});
    if (name.empty()) return {};
    Target target = Target::host(name);
    const json& addresses = field(entry, {"addresses"});
    for (const auto& item : addresses.items()) {
        target.addresses[parse_number<unsigned>(item.key()).value_or(0)] =
            text_field(addresses, {item.key().c_str()});
    }
    return target;
}

Status restore_logged_key(Environment& environment, const json& entry) {
    const Target target = target_in(entry);
    const std::string path = text_field(entry, {"path"});
    const std::string key = CFSGATE_TRY(decode_base64(text_field(entry, {"key"})));
    const std::string previous = CFSGATE_TRY(decode_base64(text_field(entry, {"previous"})));
    const auto remote = target.kind == Target::Kind::Ssh ? environment.remote(target) : nullptr;
    Node& node = remote ? *remote : environment.local();
    // Otherwise the step never took effect, or a later rotation has replaced its key.
    if (CFSGATE_TRY(node.read_file(path)) != key) return {};
    environment.report("rolling back: " + describe(Action{target, RestoreKey{path, previous}}));
    CFSGATE_TRY(node.perform(RestoreKey{path, previous}));
    return {};
}

}  // namespace

OperationLog::OperationLog(Environment& environment, const std::string& state_directory)
    : environment_(environment),
      path_(state_directory + "/cluster-operation.json"),
      id_(std::to_string(environment.clock().wall_time())) {}

Result<std::vector<Action>> OperationLog::recover() {
    std::vector<Action> due;
    const auto text = environment_.local().read_file(path_);
    if (!text && text.error().code == Errno::NotFound) return due;
    const json log = json::parse(CFSGATE_TRY(text), nullptr, false);
    if (number_field(log, {"format"}) != kOperationLogFormat) {
        return fail(Errno::BadMessage, "cannot read the operation log " + path_ +
                                           ": unknown format; delete it and repeat this command");
    }
    environment_.report("Note: operation " + text_field(log, {"id"}) + " was interrupted at step " +
                        text_field(log, {"step"}) + ": " + text_field(log, {"action"}));
    for (const json& entry : list_field(log, {"keys"})) {
        // An offline node must not block other changes. The validator reports keys that differ.
        if (const Status restored = restore_logged_key(environment_, entry); !restored) {
            environment_.report("Warning: cannot restore the previous authkey: " +
                                restored.error().detail + "; run 'cfsgate cluster rekey'");
        }
    }
    for (const json& entry : list_field(log, {"start"})) {
        for (const Service service : {Service::HaCrm, Service::HaLrm}) {
            if (text_field(entry, {"service"}) == service_name(service))
                due.emplace_back(target_in(entry), StartService{service});
        }
    }
    return due;
}

Status OperationLog::record(const Plan& plan, std::size_t step) {
    json keys = json::array();
    for (std::size_t left = step + 1; left > 0 && !plan.steps[left - 1].stays; --left) {
        const Action& action = plan.steps[left - 1].action;
        const auto* const install = action.as<InstallKey>();
        if (install == nullptr || install->previous.empty()) continue;
        json entry = target_json(action.target);
        entry["path"] = install->path;
        entry["key"] = encode_base64(install->key);
        entry["previous"] = encode_base64(install->previous);
        keys.push_back(entry);
    }
    json services = json::array();
    for (const Action& action : plan.afterwards) {
        const auto* const start = action.as<StartService>();
        if (start == nullptr) continue;
        json entry = target_json(action.target);
        entry["service"] = service_name(start->service);
        services.push_back(entry);
    }
    const json log{{"format", kOperationLogFormat},
                   {"id", id_},
                   {"goal", plan.done},
                   {"step", step + 1},
                   {"action", describe(plan.steps[step].action)},
                   {"keys", keys},
                   {"start", services}};
    const std::string text = log.dump(2, ' ', false, json::error_handler_t::replace) + "\n";
    const auto written = environment_.local().perform(WriteHostFile{path_, text, 0600});
    // A full disk must not prevent a repair, unless recovery depends on the record.
    if (written || (keys.empty() && services.empty())) return {};
    return fail(written.error().code, "cannot write the operation log: " + written.error().detail);
}

Status OperationLog::finish() {
    CFSGATE_TRY(environment_.local().perform(RemoveFile{path_}));
    return {};
}

}  // namespace cfsgate::clients
