// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/model/operation_record.h"

#include <utility>

#include "clients/terminal/json_fields.h"
#include "gateway/api/codec.h"
#include "store/base/base64.h"
#include "store/base/json.h"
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

Result<Target> target_in(const json& entry) {
    const std::string name = text_field(entry, {"node"});
    if (name.empty()) return Target();
    Target target = Target::host(name);
    const json& addresses = field(entry, {"addresses"});
    for (const auto& item : addresses.items()) {
        const auto link = parse_number<unsigned>(item.key());
        if (!link) return fail(Errno::BadMessage, "invalid link number");
        target.addresses[*link] = text_field(addresses, {item.key().c_str()});
    }
    return target;
}

Result<Action> key_action_in(const json& entry) {
    const auto key = decode_base64(text_field(entry, {"key"}));
    const auto previous = decode_base64(text_field(entry, {"previous"}));
    if (!key || !previous || previous->empty()) return fail(Errno::BadMessage, "invalid authkey");
    Target target = CFSGATE_TRY(target_in(entry));
    return Action(std::move(target), InstallKey{text_field(entry, {"path"}), *key, *previous});
}

Result<Action> start_action_in(const json& entry) {
    Target target = CFSGATE_TRY(target_in(entry));
    for (const Service service : {Service::HaCrm, Service::HaLrm}) {
        if (text_field(entry, {"service"}) == service_name(service))
            return Action(std::move(target), StartService{service});
    }
    return fail(Errno::BadMessage, "unknown service");
}

}  // namespace

bool OperationProgress::is_settled_by(const std::string& later) const {
    // join and leave run these on a member, and undo each with another.
    const auto edits_node_list = [](const std::string& name) {
        return name == "cluster addnode" || name == "cluster delnode" || name == "cluster votes";
    };
    if (edits_node_list(command)) return edits_node_list(later) || later == "cluster remove";
    return command.empty() || later == command || later == "cluster clean";
}

std::string operation_log_path(const std::string& state_directory, LogScope scope) {
    return state_directory +
           (scope == LogScope::Cluster ? "/cluster-operation.json" : "/host-operation.json");
}

OperationRecord record_before(const Plan& plan, std::size_t step, std::string id) {
    OperationRecord record{{"", plan.done, step + 1, describe(plan.steps[step].action)},
                           std::move(id)};
    record.kept_configuration = plan.kept_configuration;
    for (std::size_t left = step + 1; left > 0 && !plan.steps[left - 1].stays; --left) {
        const Action& action = plan.steps[left - 1].action;
        const auto* const install = action.as<InstallKey>();
        if (install != nullptr && !install->previous.empty()) record.keys.push_back(action);
    }
    for (const Action& action : plan.afterwards) {
        const auto* const start = action.as<StartService>();
        if (start == nullptr) continue;
        if (start->service == Service::HaCrm || start->service == Service::HaLrm)
            record.starts.push_back(action);
    }
    return record;
}

std::string encode_operation_record(const OperationRecord& record) {
    json keys = json::array();
    for (const Action& action : record.keys) {
        const InstallKey& install = *action.as<InstallKey>();
        json entry = target_json(action.target);
        entry["path"] = install.path;
        entry["key"] = encode_base64(install.key);
        entry["previous"] = encode_base64(install.previous);
        keys.push_back(entry);
    }
    json services = json::array();
    for (const Action& action : record.starts) {
        json entry = target_json(action.target);
        entry["service"] = service_name(action.as<StartService>()->service);
        services.push_back(entry);
    }
    json log = codec::encode<OperationProgress>(record);
    log["format"] = kOperationLogFormat;
    log["id"] = record.id;
    if (record.command.empty()) log.erase("command");
    if (!record.earlier.empty()) log["earlier"] = codec::encode(record.earlier);
    log["keys"] = std::move(keys);
    log["start"] = std::move(services);
    if (!record.kept_configuration.empty())
        log["configuration"] = encode_base64(record.kept_configuration);
    return log.dump(2, ' ', false, json::error_handler_t::replace) + "\n";
}

Result<OperationRecord> parse_operation_record(const std::string& text) {
    const json log = parse_json(text);
    if (number_field(log, {"format"}) != kOperationLogFormat)
        return fail(Errno::BadMessage, "unknown format");
    OperationRecord record{{}, text_field(log, {"id"})};
    std::vector<std::string> malformed;
    const codec::FieldReader read(log, "", malformed);
    OperationProgress::fields(record, read);
    read("earlier", record.earlier);
    if (!malformed.empty()) return fail(Errno::BadMessage, "invalid " + malformed.front());
    for (const json& entry : list_field(log, {"keys"}))
        record.keys.push_back(CFSGATE_TRY(key_action_in(entry)));
    for (const json& entry : list_field(log, {"start"}))
        record.starts.push_back(CFSGATE_TRY(start_action_in(entry)));
    auto kept = decode_base64(text_field(log, {"configuration"}));
    if (!kept) return fail(Errno::BadMessage, "invalid configuration");
    record.kept_configuration = std::move(*kept);
    return record;
}

std::string describe(const OperationProgress& record) {
    return "step " + std::to_string(record.step) + " (" + record.action +
           "); intended result: " + record.goal;
}

}  // namespace cfsgate::clients
