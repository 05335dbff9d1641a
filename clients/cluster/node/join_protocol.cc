// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/node/join_protocol.h"

#include <array>
#include <ctime>
#include <limits>
#include <utility>

#include "clients/terminal/json_fields.h"
#include "gateway/api/responses.h"
#include "store/base/base64.h"
#include "store/base/json.h"
#include "store/base/numbers.h"

namespace cfsgate::clients::join_protocol {
namespace {

using nlohmann::json;

/// In the order of the alternatives of Request.
constexpr std::array<std::string_view, std::variant_size_v<Request>> kRoutes{
    "/join/info", "/join/probe", "/join/add-member", "/join/set-votes", "/join/remove-member"};
constexpr std::uint32_t kNodeVotesMax = 255;
constexpr std::size_t kAddressBytesMax = 253;

tl::unexpected<Error> invalid_field(const std::string& name) {
    return fail(Errno::Invalid, "invalid or missing field '" + name + "' in the join request");
}

/// corosync.conf may list a node by a host name instead of a numeric address.
Status check_address(std::string_view address) {
    constexpr std::string_view kAllowed =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_:";
    const bool valid = !address.empty() && address.size() <= kAddressBytesMax &&
                       address.front() != '-' &&
                       address.find_first_not_of(kAllowed) == std::string_view::npos;
    return valid ? Status() : invalid_field("address");
}

Status check_identity(const MemberIdentity& member) {
    return is_name(member.name) ? check_address(member.address) : invalid_field("name");
}

struct RequestChecker {
    Status operator()(const GetInfo&) const { return {}; }
    Status operator()(const LinkProbe& link) const {
        if (link.member_address.empty()) return check_address(link.joining_address);
        CFSGATE_TRY(check_address(link.member_address));
        return link.joining_address.empty() ? Status() : check_address(link.joining_address);
    }
    Status operator()(const AddMember& add) const {
        const NewMember& member = add.member;
        if (!is_name(member.name)) return invalid_field("name");
        if (member.id == 0U) return invalid_field("id");
        if (member.votes > kNodeVotesMax) return invalid_field("votes");
        if (member.links.empty()) return invalid_field("links");
        for (const auto& [number, link] : member.links) {
            if (number >= kLinksMax) return invalid_field("links");
            CFSGATE_TRY(check_address(link.address));
        }
        return {};
    }
    Status operator()(const SetVotes& set) const {
        return set.votes > kNodeVotesMax ? invalid_field("votes") : check_identity(set.member);
    }
    Status operator()(const RemoveMember& remove) const { return check_identity(remove.member); }
};

struct RequestEncoder {
    json operator()(const GetInfo&) const { return json::object(); }
    json operator()(const LinkProbe& link) const {
        return {{"member_address", link.member_address}, {"joining_address", link.joining_address}};
    }
    json operator()(const AddMember& add) const {
        json links = json::object();
        for (const auto& [number, link] : add.member.links) {
            links[std::to_string(number)] = link.address;
        }
        json object{{"name", add.member.name}, {"votes", add.member.votes}, {"links", links}};
        if (add.member.id) object["id"] = *add.member.id;
        return object;
    }
    json operator()(const SetVotes& set) const {
        return {{"name", set.member.name}, {"address", set.member.address}, {"votes", set.votes}};
    }
    json operator()(const RemoveMember& remove) const {
        return {{"name", remove.member.name}, {"address", remove.member.address}};
    }
};

std::string string_or_empty(const json& value) {
    return value.is_string() ? value.get<std::string>() : "";
}

std::string string_in(const json& object, const char* name) {
    return string_or_empty(field(object, {name}));
}

Result<std::uint32_t> required_number(const json& object, const char* name) {
    const json& value = field(object, {name});
    if (!value.is_number_unsigned() ||
        value.get<std::uint64_t>() > std::numeric_limits<std::uint32_t>::max()) {
        return invalid_field(name);
    }
    return value.get<std::uint32_t>();
}

Result<NewMember> decode_new_member(const json& object) {
    NewMember member;
    member.name = string_in(object, "name");
    member.votes = CFSGATE_TRY(required_number(object, "votes"));
    if (object.contains("id")) member.id = CFSGATE_TRY(required_number(object, "id"));
    const json& links = field(object, {"links"});
    if (!links.is_object()) return invalid_field("links");
    for (const auto& [key, address] : links.items()) {
        const auto number = parse_number<unsigned>(key);
        if (!number) return invalid_field("links");
        member.links[*number] = {string_or_empty(address)};
    }
    return member;
}

Result<Request> decode_unchecked(std::string_view route, const json& object) {
    const auto is_route_of = [&](const Request& kind) { return route == kRoutes.at(kind.index()); };
    const MemberIdentity member{string_in(object, "name"), string_in(object, "address")};
    if (is_route_of(GetInfo{})) return Request(GetInfo{});
    if (is_route_of(LinkProbe{})) {
        return Request(
            LinkProbe{string_in(object, "member_address"), string_in(object, "joining_address")});
    }
    if (is_route_of(AddMember{})) {
        NewMember added = CFSGATE_TRY(decode_new_member(object));
        return Request(AddMember{std::move(added)});
    }
    if (is_route_of(SetVotes{})) {
        const std::uint32_t votes = CFSGATE_TRY(required_number(object, "votes"));
        return Request(SetVotes{member, votes});
    }
    if (is_route_of(RemoveMember{})) return Request(RemoveMember{member});
    return fail(Errno::NotFound, "unknown join request; upgrade cfsgate on this member");
}

/// Files are sent in base64, because JSON strings hold only UTF-8.
std::string file_in(const json& object, const char* name) {
    return decode_base64(string_in(object, name)).value_or("");
}

}  // namespace

EncodedRequest encode_request(const Request& request) {
    const json body = std::visit(RequestEncoder(), request);
    return {std::string(kRoutes.at(request.index())),
            body.dump(-1, ' ', false, json::error_handler_t::replace)};
}

Result<Request> decode_request(std::string_view route, std::string_view body) {
    const json object = parse_json(body);
    if (!object.is_object()) return fail(Errno::Invalid, "the join request is not a JSON object");
    Request request = CFSGATE_TRY(decode_unchecked(route, object));
    CFSGATE_TRY(check_request(request));
    return request;
}

Status check_request(const Request& request) { return std::visit(RequestChecker(), request); }

bool is_limited_to(const Request& request, const std::string& node) {
    return std::visit(
        [&](const auto& typed) {
            if constexpr (requires { typed.member; }) return typed.member.name == node;
            return true;
        },
        request);
}

json encode_info(const JoinInfo& info) {
    json object = codec::encode(info);
    object["connected"] = info.connected;
    object["configuration"] = encode_base64(info.configuration.value_or(""));
    object["time"] = static_cast<std::uint64_t>(std::time(nullptr) + info.clock_ahead);
    object["vmids"] = info.vmids;
    object["storages"] = encode_base64(info.storages);
    object["datacenter"] = encode_base64(info.datacenter);
    return object;
}

JoinInfo decode_info(const json& object) {
    auto info = responses::decode<JoinInfo>(object);
    info.software = MemberSoftware::Cfsgate;
    for (const json& node : list_field(object, {"connected"})) {
        if (node.is_string()) info.connected.insert(node.get<std::string>());
    }
    if (std::string text = file_in(object, "configuration"); !text.empty()) {
        info.configuration = std::move(text);
    }
    if (const auto time = number_field(object, {"time"})) {
        const auto now = static_cast<std::uint64_t>(std::time(nullptr));
        info.clock_ahead = static_cast<std::int64_t>(*time - now);
    }
    for (const json& vmid : list_field(object, {"vmids"})) {
        if (vmid.is_number_unsigned()) info.vmids.insert(vmid.get<std::uint64_t>());
    }
    info.storages = file_in(object, "storages");
    info.datacenter = file_in(object, "datacenter");
    return info;
}

json encode_report(const LinkReport& report) {
    json object = codec::encode(report);
    object["ok"] = true;
    return object;
}

LinkReport decode_report(const json& object) { return responses::decode<LinkReport>(object); }

json encode_grant(const JoinGrant& grant) {
    return {{"configuration", encode_base64(grant.configuration)},
            {"authkey", encode_base64(grant.authkey)}};
}

JoinGrant decode_grant(const json& object) {
    return {file_in(object, "configuration"), file_in(object, "authkey")};
}

}  // namespace cfsgate::clients::join_protocol
