// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/formats/invitation.h"

#include <algorithm>
#include <array>
#include <cstdint>

#include "clients/cluster/formats/configuration.h"
#include "clients/corosync_settings.h"
#include "clients/text/json_fields.h"
#include "store/base/base64.h"
#include "store/base/default_paths.h"
#include "store/model/digest.h"
#include "store/model/invitations.h"

namespace cfsgate::clients {
namespace {

using nlohmann::json;
using Words = std::vector<std::string>;

/// So that nobody takes it for the web page's text.
constexpr std::string_view kBegin = "cfsgate-invitation:";
constexpr std::uint64_t kLineVersion = 2;
constexpr const char* kGetAnother = "; get another one on a member: cfsgate cluster invite NODE";

bool is_plain(const std::string& word) {
    return std::all_of(word.begin(), word.end(), [](char letter) {
        return (letter >= 'a' && letter <= 'z') || (letter >= 'A' && letter <= 'Z') ||
               (letter >= '0' && letter <= '9') ||
               std::string_view("-_.:=").find(letter) != std::string_view::npos;
    });
}

bool is_on_list(std::string_view configuration, std::string_view node) {
    const auto conf = parse_corosync_conf(configuration);
    return conf && find_member(members_of(*conf), node) != nullptr;
}

}  // namespace

std::string invitation_text(const Invitation& invitation) {
    const json object{{"version", kLineVersion},       {"node", invitation.node},
                      {"cluster", invitation.cluster}, {"members", invitation.members},
                      {"pin", invitation.pin},         {"secret", invitation.secret},
                      {"until", invitation.until}};
    return std::string(kBegin) + encode_base64(object.dump());
}

bool is_invitation(std::string_view text) { return text.starts_with(kBegin); }

Result<Invitation> read_invitation(std::string_view text) {
    if (!is_invitation(text)) return fail(Errno::Invalid, "this is no invitation");
    const auto bytes = decode_base64(std::string(text.substr(kBegin.size())));
    const json object = json::parse(bytes.value_or(""), nullptr, false);
    if (!object.is_object()) {
        return fail(Errno::Invalid, "the invitation is not whole: copy all of the line");
    }
    if (number_field(object, {"version"}) != kLineVersion) {
        return fail(Errno::Invalid,
                    std::string("the invitation is of another version of cfsgate") + kGetAnother);
    }
    Invitation found;
    found.node = text_field(object, {"node"});
    found.cluster = text_field(object, {"cluster"});
    for (const json& member : list_field(object, {"members"})) {
        if (member.is_string()) found.members.push_back(member.get<std::string>());
    }
    found.pin = text_field(object, {"pin"});
    found.secret = text_field(object, {"secret"});
    found.until = static_cast<Moment>(number_field(object, {"until"}).value_or(0));
    if (found.node.empty() || found.cluster.empty() || found.members.empty() || found.pin.empty() ||
        found.secret.empty()) {
        return fail(Errno::Invalid,
                    std::string("something is missing in the invitation") + kGetAnother);
    }
    return found;
}

std::string digest_of_secret(std::string_view secret) { return to_hex(Sha256::of(secret)); }

std::string invitation_record_text(const InvitationRecord& record) {
    const json object{{"secret_sha256", record.secret_digest},
                      {kInvitationEnd, record.until + kForJoin},
                      {"made_on", record.made_on},
                      {"is_member", record.is_member}};
    return object.dump() + "\n";
}

Result<InvitationRecord> read_invitation_record(const std::string& node, const std::string& text) {
    const json object = json::parse(text, nullptr, false);
    InvitationRecord record;
    record.node = node;
    record.secret_digest = text_field(object, {"secret_sha256"});
    record.until =
        static_cast<Moment>(number_field(object, {kInvitationEnd}).value_or(0)) - kForJoin;
    record.made_on = text_field(object, {"made_on"});
    record.is_member = is_true(object, {"is_member"});
    if (record.secret_digest.size() != 2 * Digest().size()) {
        return fail(Errno::BadMessage,
                    std::string(kInvitationsDirectory) + "/" + node + " is no invitation");
    }
    return record;
}

bool admits(const InvitationRecord& record, std::string_view secret, Moment now,
            std::string_view configuration) {
    const std::string given = digest_of_secret(secret);
    unsigned char difference = given.size() == record.secret_digest.size() ? 0 : 1;
    for (std::size_t i = 0; i < given.size() && i < record.secret_digest.size(); ++i) {
        difference |= static_cast<unsigned char>(given[i] ^ record.secret_digest[i]);
    }
    if (difference != 0 || now >= record.until + kForJoin) return false;
    const bool has_begun = !record.is_member && is_on_list(configuration, record.node);
    return now < record.until || has_begun;
}

bool may_run(const Words& words, const std::string& node) {
    const std::string tree = default_paths::kMountPoint;
    const std::array<Words, 9> fixed{{{"true"},
                                      {"date", "+%s"},
                                      {"cfsgate", "status", "--json"},
                                      {"cfsgate", "cat", "corosync.conf"},
                                      {"cat", kRingKey},
                                      {"cat", tree + "/corosync.conf"},
                                      {"cat", tree + "/.vmlist"},
                                      {"cat", tree + "/storage.cfg"},
                                      {"cat", tree + "/datacenter.cfg"}}};
    if (std::find(fixed.begin(), fixed.end(), words) != fixed.end()) return true;
    const bool is_trial = words.size() >= 4 && words[0] == "cfsgate" && words[1] == "cluster" &&
                          words[2] == "probe" && std::all_of(words.begin(), words.end(), is_plain);
    if (is_trial) return true;
    const bool is_about_it = words.size() >= 4 && words[0] == "cfsgate" && words[1] == "cluster" &&
                             words[3] == node && std::all_of(words.begin(), words.end(), is_plain);
    if (!is_about_it) return false;
    // Without an address it could take another host of this name out.
    if (words[2] == "delnode")
        return words.size() == 5 && words[4].starts_with("--address=") && !words[4].ends_with('=');
    if (words[2] == "votes") return words.size() == 5;
    return words[2] == "addnode" &&
           std::all_of(words.begin() + 4, words.end(), [](const auto& word) {
               return word.starts_with("--link") || word.starts_with("--votes=") ||
                      word.starts_with("--nodeid=");
           });
}

}  // namespace cfsgate::clients
