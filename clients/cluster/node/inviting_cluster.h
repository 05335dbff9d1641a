// SPDX-License-Identifier: Apache-2.0
// A cluster, as the host that is invited reaches it: by HTTPS, with the invitation's line.
//
// The line names the members' addresses and the key of the cluster's authority. Each member shows its certificate
// and the authority's, to anybody. The host checks them against that key, and from then on knows the member by its
// own key. So the secret is given to members alone.
#pragma once

#include <chrono>
#include <string>
#include <vector>

#include "clients/cluster/formats/invitation.h"
#include "clients/command_process.h"
#include "store/base/result.h"

namespace cfsgate::clients {

class InvitingCluster {
public:
    explicit InvitingCluster(Invitation invitation) : invitation_(std::move(invitation)) {}

    const std::string& name() const { return invitation_.cluster; }
    /// Runs a program on a member. One that does not answer, or has no quorum, is left for the next one: so a program
    /// can run on two members, one after the other.
    /// Errors: NoAccess, where the invitation or the program is refused; InputOutput, with the reason of each member.
    Result<ProgramOutput> run(const std::vector<std::string>& words, std::chrono::seconds limit);

private:
    /// Errors: TryAgain, where another member may answer.
    Result<ProgramOutput> run_on(const std::string& member, const std::vector<std::string>& words,
                                 std::chrono::seconds limit);
    Result<std::string> find_key_of(const std::string& member) const;

    const Invitation invitation_;
    std::size_t current_ = 0;  ///< the member that is asked first: it has answered before
    std::string member_key_;   ///< its pin, once it is known
};

}  // namespace cfsgate::clients
