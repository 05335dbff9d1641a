// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/formats/join_text.h"

#include "clients/cluster/formats/configuration.h"
#include "clients/terminal/json_fields.h"
#include "store/base/base64.h"
#include "store/base/json.h"

namespace cfsgate::clients {
namespace {

using nlohmann::json;

/// As the web page reads it: links by their numbers.
json totem_as_json(const ConfSection& totem) {
    json object = json::object();
    for (const ConfValue& value : totem.values) object[value.key] = value.value;
    json interfaces = json::object();
    for (const ConfSection& section : totem.sections) {
        if (section.name != "interface") continue;
        json& interface = interfaces[section.value("linknumber", "0")];
        for (const ConfValue& value : section.values) interface[value.key] = value.value;
    }
    object["interface"] = std::move(interfaces);
    return object;
}

}  // namespace

Result<std::string> make_join_text(std::string_view configuration, const std::string& node,
                                   const std::string& address, const std::string& fingerprint) {
    const ConfSection root = CFSGATE_TRY(parse_corosync_conf(configuration));
    const auto members = members_of(root);
    const ListedNode* const member = find_member(members, node);
    if (member == nullptr) return fail(Errno::NotFound, node + " is not a member of the cluster");
    json links = json::object();
    json addresses = json::array();
    for (const auto& [number, link] : member->addresses) {
        links[std::to_string(number)] = link;
        addresses.push_back(link);
    }
    const json information{{"ipAddress", address},
                           {"fingerprint", fingerprint},
                           {"peerLinks", std::move(links)},
                           {"ring_addr", std::move(addresses)},
                           {"totem", totem_as_json(root.section("totem"))}};
    return encode_base64(information.dump());
}

Result<JoinInformation> read_join_text(std::string_view text) {
    const auto bytes = decode_base64(std::string(text));
    const json information = parse_json(bytes.value_or(""));
    if (!information.is_object()) {
        return fail(Errno::Invalid, "invalid join information; copy the entire text");
    }
    JoinInformation found;
    found.address = text_field(information, {"ipAddress"});
    found.fingerprint = text_field(information, {"fingerprint"});
    found.cluster = text_field(information, {"totem", "cluster_name"});
    if (found.address.empty() || found.cluster.empty()) {
        return fail(
            Errno::Invalid,
            "the join information lacks the address or the cluster name; copy the entire text");
    }
    return found;
}

}  // namespace cfsgate::clients
