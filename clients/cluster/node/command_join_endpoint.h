// SPDX-License-Identifier: Apache-2.0
// A JoinEndpoint that runs `cfsgate` or `pvecm` on the member.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "clients/cluster/node/join_endpoint.h"
#include "clients/cluster/node/ssh.h"
#include "clients/host/command_process.h"

namespace cfsgate::clients {

/// Shared by the transports that can start programs on a member: SSH, `cfsgate-invite` on its own
/// host, and the legacy route of `cfsgate-invite`. That route accepts only certain spellings of
/// these commands; see join_server/legacy_requests.h before changing one.
class CommandJoinEndpoint : public JoinEndpoint {
public:
    /// Runs a program as root; no shell interprets the words. Fails if the member was not reached,
    /// and that error is passed on unchanged. Must allow two calls at the same time.
    using Runner = std::function<Result<ProgramOutput>(const std::vector<std::string>& words)>;

    /// With MemberSoftware::None, the software is detected on first use.
    CommandJoinEndpoint(std::string name, Runner run, MemberSoftware software)
        : name_(std::move(name)), run_(std::move(run)), software_(software) {}

    Result<JoinInfo> info() override;
    Result<LinkReport> probe(const LinkProbe& link) override;
    Result<JoinGrant> add_member(const NewMember& member, Admission admission) override;
    Status set_votes(const MemberIdentity& member, std::uint32_t votes) override;
    Status remove_member(const MemberIdentity& member) override;

private:
    /// Without the output of root's shell.
    Result<ProgramOutput> run(const std::vector<std::string>& words) const;
    /// Fails with the program's message unless it exits with 0.
    Result<std::string> output(const std::vector<std::string>& words) const;
    /// A file in /etc/pve; empty if it is missing.
    Result<std::string> cluster_file(const std::string& path) const;
    /// The software and its view of the cluster.
    Result<JoinInfo> membership() const;
    Result<MemberSoftware> software();

    std::string name_;
    Runner run_;
    MemberSoftware software_;
    std::string shell_output_;
};

/// A member that root reaches over SSH. It may run any version of cfsgate, or pmxcfs.
std::unique_ptr<JoinEndpoint> make_ssh_join_endpoint(SshClient ssh, std::string host);

}  // namespace cfsgate::clients
