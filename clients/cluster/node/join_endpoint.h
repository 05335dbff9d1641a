// SPDX-License-Identifier: Apache-2.0
// What a joining host needs from a member, independent of how the member is reached.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "clients/cluster/formats/configuration.h"
#include "clients/cluster/model/join.h"
#include "store/base/result.h"

namespace cfsgate::responses {
struct Status;
}

namespace cfsgate::clients {

/// Implementations: SSH (command_join_endpoint.h), a join token (token_join_endpoint.h) and the
/// Proxmox VE API (api_join_endpoint.h).
///
/// Errors:  the detail names the member and the cause, and can be shown as it is. After a failure
///          the change may or may not have been made. Every change can be repeated.
/// Threads: one call at a time.
class JoinEndpoint {
public:
    JoinEndpoint() = default;
    virtual ~JoinEndpoint() = default;
    JoinEndpoint(const JoinEndpoint&) = delete;
    JoinEndpoint& operator=(const JoinEndpoint&) = delete;
    JoinEndpoint(JoinEndpoint&&) = delete;
    JoinEndpoint& operator=(JoinEndpoint&&) = delete;

    /// Changes nothing. Fails only if the member cannot be reached or read; a host that is
    /// standalone or has no quorum is described in the result.
    virtual Result<JoinInfo> info() = 0;

    /// Makes the member answer probe packets at its own address for a few seconds while it probes
    /// the joining host, and returns its measurement. The caller runs the other half at the same
    /// time; see probe_links(). Errors: NotSupported on a pmxcfs node.
    virtual Result<LinkReport> probe(const LinkProbe& link) = 0;

    /// Adds the node with `member.votes` votes. A node that rejoins keeps its votes.
    virtual Result<JoinGrant> add_member(const NewMember& member, Admission admission) = 0;

    /// Errors: NotSupported on a pmxcfs node. The joined node has to change its own votes then.
    virtual Status set_votes(const MemberIdentity& member, std::uint32_t votes) = 0;

    /// Succeeds without a change if the node list has no node with this name and address.
    virtual Status remove_member(const MemberIdentity& member) = 0;
};

// For the implementations.

/// The fields that the status of a cfsgate daemon provides.
JoinInfo join_info_of(const responses::Status& status);

/// Errors: BadMessage, if corosync could not start on `member` with these files.
Status check_grant(const JoinGrant& grant, const NewMember& member, const std::string& endpoint);

/// The options of `pvecm addnode`, which are also the parameters of its API call.
std::vector<std::pair<std::string, std::string>> pvecm_addnode_options(const NewMember& member,
                                                                       Admission admission);

}  // namespace cfsgate::clients
