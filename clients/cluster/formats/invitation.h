// SPDX-License-Identifier: Apache-2.0
// An invitation lets one host join a cluster, once and for a short time, without ssh and passwords. It has two
// halves: a line for the new host, with the secret, and a file of the tree, with the secret's digest, so that every
// member can answer. No I/O.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "clients/cluster/formats/certificates.h"
#include "store/base/fields.h"
#include "store/base/result.h"

namespace cfsgate::clients {

/// The line.
struct Invitation {
    std::string node;                  ///< the one that is invited
    std::string cluster;               ///< its name
    std::vector<std::string> members;  ///< address and port of each: "192.0.2.1:8010"
    std::string pin;                   ///< of the cluster's authority, as certificate_pin() has it
    std::string secret;
    Moment until = 0;

    CFSGATE_FIELDS(node, cluster, members, pin, secret, until);
};
std::string invitation_text(const Invitation& invitation);
/// Whether the text is meant as one.
bool is_invitation(std::string_view text);
/// Errors: Invalid, with what is wrong and what to do.
Result<Invitation> read_invitation(std::string_view text);

/// A join that has begun has so much longer: it must not lose the members that can take it back.
inline constexpr Moment kForJoin = 600;

/// The file. Nobody writes it again, so one that was removed never comes back.
struct InvitationRecord {
    std::string node;
    std::string secret_digest;  ///< SHA-256, in hex
    Moment until = 0;           ///< as in the line
    std::string made_on;        ///< the member
    bool is_member = false;     ///< the node was on the list of members before
};
std::string digest_of_secret(std::string_view secret);
std::string invitation_record_text(const InvitationRecord& record);
/// `node`: the file's name. Errors: BadMessage.
Result<InvitationRecord> read_invitation_record(const std::string& node, const std::string& text);
/// `configuration`: the cluster's corosync.conf. A node that has come on its list has begun to join.
/// Takes the same time whatever is wrong with the secret.
bool admits(const InvitationRecord& record, std::string_view secret, Moment now,
            std::string_view configuration);

}  // namespace cfsgate::clients
