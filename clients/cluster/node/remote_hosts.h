// SPDX-License-Identifier: Apache-2.0
// Programs on other hosts, as root: by ssh, or by HTTPS, with an invitation or to the web API of the original.
#pragma once

#include <chrono>
#include <memory>
#include <string>
#include <vector>

#include "clients/cluster/formats/invitation.h"
#include "clients/cluster/node/inviting_cluster.h"
#include "clients/cluster/node/ssh.h"
#include "clients/cluster/node/web_member.h"
#include "clients/command_process.h"
#include "store/base/result.h"

namespace cfsgate::clients {

class RemoteHosts {
public:
    explicit RemoteHosts(SshClient ssh) : ssh_(std::move(ssh)) {}

    const SshClient& ssh() const { return ssh_; }
    void use(SshClient ssh) { ssh_ = std::move(ssh); }

    /// From now on the name of the inviting cluster stands for any member of it, which is asked with the invitation.
    void use(Invitation invitation) {
        inviting_ = std::make_unique<InvitingCluster>(std::move(invitation));
    }

    /// The same for a host with the web API.
    void use(WebMember member) { web_member_ = std::make_unique<WebMember>(std::move(member)); }

    /// Errors: the way there does not work, with the reason.
    Result<ProgramOutput> run(const std::string& host, const std::vector<std::string>& words,
                              std::chrono::seconds limit) const;

private:
    SshClient ssh_;
    std::unique_ptr<InvitingCluster> inviting_;
    std::unique_ptr<WebMember> web_member_;
};

}  // namespace cfsgate::clients
