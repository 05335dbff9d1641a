// SPDX-License-Identifier: Apache-2.0
#include "clients/console/calls.h"

#include <algorithm>
#include <array>
#include <map>
#include <sstream>

#include "clients/diagnosis/host_findings.h"
#include "clients/instance/status_client.h"
#include "clients/terminal/change.h"

namespace cfsgate::console {
namespace {

using nlohmann::json;

struct Known {
    std::string_view name;
    Asker asker = Asker::Person;
};

constexpr std::array kRequests{
    Known{"status", Asker::Page},
    Known{"metrics", Asker::Page},
    Known{"ls"},
    Known{"get"},
    Known{"log"},
    Known{"history"},
    Known{"show"},
    Known{"diff"},
    Known{"search"},
    Known{"restore"},
    Known{"snapshot-list"},
};

constexpr std::array kCommands{
    Known{"cluster nodes", Asker::Page},
    Known{"cluster networks"},
    Known{"cluster create"},
    Known{"cluster join"},
    Known{"cluster invite"},
    Known{"cluster invitations"},
    Known{"cluster delnode"},
    Known{"cluster remove"},
    Known{"cluster qdevice-setup"},
    Known{"cluster qdevice-remove"},
    Known{"confirm"},
    Known{"guests take"},
    Known{"log"},
    Known{"restore"},
    Known{"try"},
    Known{"undo"},
};

template <class List>
Result<Asker> find_known(const List& known, const json& object) {
    const std::string name = object.is_object() ? object.value("command", "") : "";
    const auto* const found = std::find_if(known.begin(), known.end(),
                                           [&](const Known& one) { return one.name == name; });
    if (found != known.end()) return found->asker;
    return fail(Errno::NoAccess, "command '" + name + "' is not available in the console");
}

bool is_option_name(std::string_view name) {
    return !name.empty() && name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-") ==
                                std::string_view::npos;
}

/// One word each, so that no value is taken for an option.
Status add_option(const std::string& name, const json& value, std::vector<std::string>& words) {
    if (!is_option_name(name)) return fail(Errno::Invalid, "invalid option name '" + name + "'");
    if (value.is_array()) {
        for (const json& one : value) CFSGATE_TRY(add_option(name, one, words));
        return {};
    }
    if (value.is_boolean()) {
        if (value.get<bool>()) words.push_back("--" + name);
        return {};
    }
    if (!value.is_string())
        return fail(Errno::Invalid, "invalid value for " + name + ": expected a string");
    words.push_back("--" + name + "=" + value.get<std::string>());
    return {};
}

/// Adds `login_name` to each author, because the page cannot look up a UID. `names` caches them by login.
void name_authors(json& value, std::map<std::string, std::string>& names) {
    if (!value.is_structured()) return;
    for (json& part : value) name_authors(part, names);
    const auto by = value.find("by");
    if (by == value.end() || !by->contains("login") || !by->at("login").is_string()) return;
    const auto [name, is_new] = names.try_emplace(by->at("login").get<std::string>());
    if (is_new) name->second = clients::author_name({.door = "", .login = name->first});
    (*by)["login_name"] = name->second;
}

}  // namespace

Result<Request> read_request(json object) {
    const Asker asker = CFSGATE_TRY(find_known(kRequests, object));
    return Request{std::move(object), asker};
}

json response_for_page(const std::string& control, const json& request, json response) {
    if (request.at("command") != requests::Status::kCommand) {
        std::map<std::string, std::string> names;
        name_authors(response, names);
        return response;
    }
    const responses::Status status = responses::decode_status(response);
    json completed = responses::encode(status);
    completed.update(response, /*merge_objects=*/true);
    completed[responses::Status::kFindings] =
        responses::encode(health::with_others(status, clients::find_own_problems(control, status)));
    return completed;
}

Result<CommandCall> read_command(const json& object, const std::vector<std::string>& places) {
    CommandCall call;
    call.asker = CFSGATE_TRY(find_known(kCommands, object));
    std::istringstream name(object.value("command", ""));
    for (std::string word; name >> word;) call.words.push_back(word);
    const json options = object.value("options", json::object());
    for (const auto& [option, value] : options.items()) {
        CFSGATE_TRY(add_option(option, value, call.words));
    }
    call.words.insert(call.words.end(), places.begin(), places.end());
    call.words.emplace_back("--");
    for (const json& operand : object.value("operands", json::array())) {
        if (!operand.is_string())
            return fail(Errno::Invalid, "invalid argument: expected a string");
        call.words.push_back(operand.get<std::string>());
    }
    call.input = object.value("input", "");
    call.prints_json = options.value("json", false);
    call.changes = call.asker == Asker::Person && !options.value("dry-run", false);
    return call;
}

}  // namespace cfsgate::console
