// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <string>
#include <utility>

#include "clients/cluster/node/command_join_endpoint.h"
#include "clients/cluster/node/join_endpoint.h"

namespace cfsgate::clients {

/// The member on which `cfsgate-invite` runs. It reads from the daemon. Each change runs as a
/// `cfsgate cluster` process, which finishes or rolls back even if the server exits.
class LocalMember final : public JoinEndpoint {
public:
    static constexpr std::chrono::seconds kChangeTimeout{110};

    LocalMember(const std::string& node, std::string control);

    std::string name() const override { return commands_.name(); }
    /// Errors: TryAgain, if the daemon does not respond.
    Result<JoinInfo> info() override;
    Result<LinkReport> probe(const LinkProbe& link) override { return commands_.probe(link); }
    Result<JoinGrant> add_member(const NewMember& member, Admission admission) override {
        return commands_.add_member(member, admission);
    }
    Status set_votes(const MemberIdentity& member, std::uint32_t votes) override {
        return commands_.set_votes(member, votes);
    }
    Status remove_member(const MemberIdentity& member) override {
        return commands_.remove_member(member);
    }

private:
    std::string control_;
    CommandJoinEndpoint commands_;
};

}  // namespace cfsgate::clients
