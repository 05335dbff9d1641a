// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/join_server/legacy_requests.h"

#include <ctime>
#include <map>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "clients/host/corosync_settings.h"
#include "store/base/default_paths.h"
#include "store/base/json.h"
#include "store/base/numbers.h"

namespace cfsgate::clients {
namespace {

using nlohmann::json;
using LegacyWords = std::vector<std::string>;

std::optional<LegacyOutput> legacy_info_command(const LegacyWords& words) {
    const std::string mount = default_paths::kMountPoint;
    const std::map<LegacyWords, LegacyOutput> commands{
        {LegacyWords{"true"}, LegacyOutput::Nothing},
        {LegacyWords{"date", "+%s"}, LegacyOutput::Time},
        {LegacyWords{"cfsgate", "status", "--json"}, LegacyOutput::DaemonStatus},
        {LegacyWords{"cfsgate", "cat", "corosync.conf"}, LegacyOutput::Configuration},
        {LegacyWords{"cat", mount + "/corosync.conf"}, LegacyOutput::Configuration},
        {LegacyWords{"cat", mount + "/.vmlist"}, LegacyOutput::GuestList},
        {LegacyWords{"cat", mount + "/storage.cfg"}, LegacyOutput::Storages},
        {LegacyWords{"cat", mount + "/datacenter.cfg"}, LegacyOutput::Datacenter}};
    const auto found = commands.find(words);
    return found == commands.end() ? std::nullopt : std::optional(found->second);
}

/// Without links if the node is not listed.
NewMember member_as_listed(const std::string& node, std::string_view configuration) {
    NewMember member;
    member.name = node;
    // If the node is removed before this request runs, it must not come back with a vote.
    member.votes = 0;
    const auto parsed = parse_corosync_conf(configuration);
    const auto members = parsed ? members_of(*parsed) : std::vector<ListedNode>();
    if (const ListedNode* const listed = find_member(members, node)) {
        for (const auto& [number, address] : listed->addresses) member.links[number] = {address};
    }
    return member;
}

std::optional<NewMember> legacy_addnode(const std::string& name,
                                        std::span<const std::string> options) {
    constexpr std::string_view kLinkOption = "--link";
    NewMember member;
    member.name = name;
    for (const std::string& option : options) {
        const std::size_t equals = option.find('=');
        if (equals == std::string::npos) return {};
        const std::string key = option.substr(0, equals);
        const std::string value = option.substr(equals + 1);
        const auto number = parse_number<std::uint32_t>(value);
        const auto link = key.starts_with(kLinkOption)
                              ? parse_number<unsigned>(key.substr(kLinkOption.size()))
                              : std::nullopt;
        if (link) {
            member.links[*link] = {value};
        } else if (key == "--votes" && number) {
            member.votes = *number;
        } else if (key == "--nodeid" && number) {
            member.id = number;
        } else {
            return {};
        }
    }
    return member;
}

/// `cfsgate cluster COMMAND OPERAND REST...`
std::optional<LegacyRequest> legacy_cluster_command(const std::string& command,
                                                    const std::string& operand,
                                                    const LegacyWords& rest,
                                                    std::string_view configuration) {
    constexpr std::string_view kAddressOption = "--address=";
    if (command == "probe" && rest == LegacyWords{"--answer", "--once", "--seconds=7"}) {
        return LegacyRequest{LinkProbe{operand, ""}};
    }
    if (command == "probe" && rest == LegacyWords{"--seconds=1", "--json"}) {
        return LegacyRequest{LinkProbe{"", operand}, LegacyOutput::Report};
    }
    if (command == "addnode") {
        auto member = legacy_addnode(operand, rest);
        if (member) return LegacyRequest{join_protocol::AddMember{std::move(*member)}};
    }
    if (command == "delnode" && rest.size() == 1 && rest[0].starts_with(kAddressOption)) {
        return LegacyRequest{
            join_protocol::RemoveMember{{operand, rest[0].substr(kAddressOption.size())}}};
    }
    if (command == "votes" && rest.size() == 1) {
        const auto votes = parse_number<std::uint32_t>(rest[0]);
        const Links links = member_as_listed(operand, configuration).links;
        if (!votes || links.empty()) return {};
        return LegacyRequest{
            join_protocol::SetVotes{{operand, links.begin()->second.address}, *votes}};
    }
    return {};
}

std::optional<LegacyRequest> legacy_command(const LegacyWords& words, const std::string& node,
                                            std::string_view configuration) {
    if (const auto output = legacy_info_command(words)) {
        return LegacyRequest{join_protocol::GetInfo{}, *output};
    }
    if (words == LegacyWords{"cat", kRingKey}) {
        // Only a listed node gets the key. Adding it again changes nothing and returns its grant.
        NewMember member = member_as_listed(node, configuration);
        if (member.links.empty()) return {};
        return LegacyRequest{join_protocol::AddMember{std::move(member)}, LegacyOutput::Authkey};
    }
    if (words.size() < 4 || words[0] != "cfsgate" || words[1] != "cluster") return {};
    return legacy_cluster_command(words[2], words[3], {words.begin() + 4, words.end()},
                                  configuration);
}

std::string legacy_info_output(LegacyOutput output, const JoinInfo& info) {
    switch (output) {
        case LegacyOutput::Time:
            return std::to_string(std::time(nullptr) + info.clock_ahead) + "\n";
        case LegacyOutput::DaemonStatus: {
            const json cluster{{"quorate", info.in_sync},
                               {"configuration", {{"mode", info.in_sync ? "synced" : ""}}}};
            return json{{"node", info.node}, {"cluster", cluster}}.dump();
        }
        case LegacyOutput::Configuration: return info.configuration.value_or("");
        case LegacyOutput::GuestList: {
            json ids = json::object();
            for (const std::uint64_t vmid : info.vmids) ids[std::to_string(vmid)] = json::object();
            return json{{"ids", ids}}.dump();
        }
        case LegacyOutput::Storages: return info.storages;
        case LegacyOutput::Datacenter: return info.datacenter;
        default: return "";
    }
}

}  // namespace

Result<LegacyRequest> translate_legacy_request(std::string_view body, const std::string& node,
                                               std::string_view configuration) {
    const json array = parse_json(body);
    LegacyWords words;
    if (array.is_array()) {
        for (const json& word : array) {
            words.push_back(word.is_string() ? word.get<std::string>() : "");
        }
    }
    auto translated = legacy_command(words, node, configuration);
    if (!translated) return fail(Errno::NoAccess, "a join token does not permit this request");
    CFSGATE_TRY(join_protocol::check_request(translated->request));
    return std::move(*translated);
}

std::string legacy_output(LegacyOutput output, const JoinResult& result) {
    if (const auto* const info = std::get_if<JoinInfo>(&result)) {
        return legacy_info_output(output, *info);
    }
    const auto* const report = std::get_if<LinkReport>(&result);
    if (report != nullptr && output == LegacyOutput::Report) {
        return join_protocol::encode_report(*report).dump();
    }
    const auto* const grant = std::get_if<JoinGrant>(&result);
    return grant != nullptr && output == LegacyOutput::Authkey ? grant->authkey : "";
}

}  // namespace cfsgate::clients
