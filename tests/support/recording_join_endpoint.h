// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "clients/cluster/node/join_endpoint.h"
#include "clients/cluster/node/join_protocol.h"

namespace cfsgate::test {

/// Records the requests that reach a member, and returns the values in its fields.
class RecordingJoinEndpoint : public clients::JoinEndpoint {
public:
    Result<clients::JoinInfo> info() override {
        CFSGATE_TRY(record(clients::join_protocol::GetInfo{}));
        return state;
    }
    Result<clients::LinkReport> probe(const clients::LinkProbe& link) override {
        CFSGATE_TRY(record(link));
        return report;
    }
    Result<clients::JoinGrant> add_member(const clients::NewMember& member,
                                          clients::Admission /*admission*/) override {
        CFSGATE_TRY(record(clients::join_protocol::AddMember{member}));
        return grant;
    }
    Status set_votes(const clients::MemberIdentity& member, std::uint32_t votes) override {
        return record(clients::join_protocol::SetVotes{member, votes});
    }
    Status remove_member(const clients::MemberIdentity& member) override {
        return record(clients::join_protocol::RemoveMember{member});
    }

    clients::JoinInfo state;
    clients::LinkReport report;
    clients::JoinGrant grant;
    Status outcome;  ///< of every request
    std::vector<clients::join_protocol::Request> received;

private:
    Status record(const clients::join_protocol::Request& request) {
        received.push_back(request);
        return outcome;
    }
};

}  // namespace cfsgate::test
