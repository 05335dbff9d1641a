// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/formats/invitation.h"

#include <cstdint>
#include <utility>

#include "clients/cluster/formats/cluster_facts.h"
#include "clients/terminal/json_fields.h"
#include "gateway/api/responses.h"
#include "store/base/base64.h"
#include "store/base/json.h"
#include "store/model/digest.h"
#include "store/model/invitations.h"

namespace cfsgate::clients {
namespace {

using nlohmann::json;

/// So that nobody takes it for the web page's text.
constexpr std::string_view kBegin = "cfsgate-invitation:";
constexpr std::uint64_t kLineVersion = 2;
constexpr const char* kGetAnother =
    "; create a new one on a member with 'cfsgate cluster invite NODE'";

/// A time that does not fit counts as expired.
Moment expiry_in(const json& object, const char* name) {
    const std::uint64_t time = number_field(object, {name}).value_or(0);
    return std::in_range<Moment>(time) ? static_cast<Moment>(time) : 0;
}

}  // namespace

std::string invitation_text(const Invitation& invitation) {
    json object = codec::encode(invitation);
    object["version"] = kLineVersion;
    return std::string(kBegin) + encode_base64(object.dump());
}

bool is_invitation(std::string_view text) { return text.starts_with(kBegin); }

Result<Invitation> read_invitation(std::string_view text) {
    if (!is_invitation(text)) return fail(Errno::Invalid, "not a join token");
    const auto bytes = decode_base64(std::string(text.substr(kBegin.size())));
    const json object = parse_json(bytes.value_or(""));
    if (!object.is_object()) {
        return fail(Errno::Invalid, "the join token is incomplete; copy the entire line");
    }
    if (number_field(object, {"version"}) != kLineVersion) {
        return fail(
            Errno::Invalid,
            std::string("the join token is from an incompatible version of cfsgate") + kGetAnother);
    }
    auto found = responses::decode<Invitation>(object);
    if (found.node.empty() || found.cluster.empty() || found.members.empty() || found.pin.empty() ||
        found.secret.empty()) {
        return fail(Errno::Invalid,
                    std::string("a required field is missing from the join token") + kGetAnother);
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
    const json object = parse_json(text);
    InvitationRecord record;
    record.node = node;
    record.secret_digest = text_field(object, {"secret_sha256"});
    record.until = expiry_in(object, kInvitationEnd) - kForJoin;
    record.made_on = text_field(object, {"made_on"});
    record.is_member = is_true(object, {"is_member"});
    if (record.secret_digest.size() != 2 * Digest().size()) {
        return fail(Errno::BadMessage, std::string(kInvitationsDirectory) + "/" + node +
                                           " is not a valid join token record");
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
    const bool has_begun = !record.is_member && has_member(configuration, record.node);
    return now < record.until || has_begun;
}

}  // namespace cfsgate::clients
