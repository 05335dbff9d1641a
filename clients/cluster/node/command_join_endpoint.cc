// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/node/command_join_endpoint.h"

#include <chrono>
#include <ctime>
#include <future>
#include <string_view>

#include "clients/cluster/formats/cluster_facts.h"
#include "clients/cluster/formats/lists.h"
#include "clients/cluster/formats/program_messages.h"
#include "clients/cluster/node/join_protocol.h"
#include "clients/host/corosync_settings.h"
#include "clients/instance/status_client.h"
#include "clients/terminal/output.h"
#include "store/base/default_paths.h"
#include "store/base/json.h"
#include "store/base/numbers.h"

namespace cfsgate::clients {
namespace {

std::vector<std::string> cfsgate_addnode(const NewMember& member) {
    std::vector<std::string> words{"cfsgate", "cluster", "addnode", member.name,
                                   "--votes=" + std::to_string(member.votes)};
    if (member.id) words.push_back("--nodeid=" + std::to_string(*member.id));
    for (const auto& [number, link] : member.links) {
        words.push_back("--link" + std::to_string(number) + "=" + link.address);
    }
    return words;
}

std::vector<std::string> pvecm_addnode(const NewMember& member, Admission admission) {
    std::vector<std::string> words{"pvecm", "addnode", member.name};
    for (const auto& [name, value] : pvecm_addnode_options(member, admission)) {
        append(words, {"--" + name, value});
    }
    return words;
}

}  // namespace

Result<ProgramOutput> CommandJoinEndpoint::run(const std::vector<std::string>& words) const {
    ProgramOutput done = CFSGATE_TRY(run_(words));
    if (done.output.starts_with(shell_output_)) done.output.erase(0, shell_output_.size());
    return done;
}

Result<std::string> CommandJoinEndpoint::output(const std::vector<std::string>& words) const {
    ProgramOutput done = CFSGATE_TRY(run(words));
    if (done.code == 0) return std::move(done.output);
    std::string cause = as_one_line(done.errors.empty() ? done.output : done.errors);
    if (cause.empty()) cause = words.front() + " exited with code " + std::to_string(done.code);
    return fail(Errno::InputOutput, name_ + " reports: " + cause);
}

Result<std::string> CommandJoinEndpoint::cluster_file(const std::string& path) const {
    ProgramOutput done =
        CFSGATE_TRY(run({"cat", std::string(default_paths::kMountPoint) + "/" + path}));
    if (done.code == 0) return std::move(done.output);
    // cat has the same exit code for every error, and its message may be translated. `.vmlist`
    // always exists, so it tells a missing file from a mount that does not work.
    CFSGATE_TRY(output({"cat", std::string(default_paths::kMountPoint) + "/.vmlist"}));
    return std::string();
}

Result<JoinInfo> CommandJoinEndpoint::membership() const {
    const ProgramOutput reported = CFSGATE_TRY(run({"cfsgate", "status", "--json"}));
    const auto status = parse_status(reported.output);
    JoinInfo info;
    if (status && !status->node.empty()) {
        info = join_info_of(*status);
        // Version 56b277a rejects the option, and its join server the whole command.
        const auto version = run({"cfsgate", "cluster", "join-info", "--protocol"});
        if (!version && version.error().code != Errno::NoAccess)
            return tl::unexpected(version.error());
        info.suspends_qdevice = version && version->code == 0;
    } else if (software_ != MemberSoftware::Cfsgate &&
               CFSGATE_TRY(run({"pvecm", "apiver"})).code == 0) {
        info.software = MemberSoftware::Pvecm;
        info.in_sync = CFSGATE_TRY(run({"corosync-quorumtool", "-s"})).code == 0;
        info.connected = online_in_members(CFSGATE_TRY(cluster_file(".members")));
    }
    return info;
}

Result<MemberSoftware> CommandJoinEndpoint::software() {
    if (software_ == MemberSoftware::None) CFSGATE_TRY(info());
    if (software_ != MemberSoftware::None) return software_;
    return fail(Errno::NotFound, "neither cfsgate nor pmxcfs is running on " + name_);
}

Result<JoinInfo> CommandJoinEndpoint::info() {
    shell_output_.clear();
    shell_output_ = CFSGATE_TRY(output({"true"}));
    JoinInfo info = CFSGATE_TRY(membership());
    info.shell_output = as_one_line(shell_output_);
    if (info.shell_output.empty() && !shell_output_.empty()) info.shell_output = "a blank line";
    const std::string date = CFSGATE_TRY(output({"date", "+%s"}));
    if (const auto time = parse_number<std::uint32_t>(as_one_line(date))) {
        info.clock_ahead = std::int64_t{*time} - std::time(nullptr);
    }
    if (info.software == MemberSoftware::None) return info;
    software_ = info.software;
    if (std::string text = CFSGATE_TRY(cluster_file("corosync.conf")); !text.empty()) {
        info.configuration = std::move(text);
    }
    info.vmids = vmids_in_vmlist(CFSGATE_TRY(cluster_file(".vmlist")));
    info.storages = CFSGATE_TRY(cluster_file("storage.cfg"));
    info.datacenter = CFSGATE_TRY(cluster_file("datacenter.cfg"));
    // The legacy route refuses this file.
    const auto firewall =
        run({"cat", std::string(default_paths::kMountPoint) + "/" + kClusterFirewallFile});
    info.has_firewall = firewall && enables_firewall(firewall->output);
    return info;
}

Result<LinkReport> CommandJoinEndpoint::probe(const LinkProbe& link) {
    if (CFSGATE_TRY(software()) != MemberSoftware::Cfsgate) {
        return fail(Errno::NotSupported, name_ + " cannot probe a link because it runs pmxcfs");
    }
    auto responder = std::async(std::launch::async, [&]() -> Result<std::string> {
        if (link.member_address.empty()) return std::string();
        return output({"cfsgate", "cluster", "probe", link.member_address, "--answer", "--once",
                       "--seconds=7"});
    });
    std::string report;
    if (!link.joining_address.empty()) {
        report = CFSGATE_TRY(
            output({"cfsgate", "cluster", "probe", link.joining_address, "--seconds=1", "--json"}));
    }
    // If its port is taken, it is usually by the responder for another joining host, which answers.
    responder.wait();
    return join_protocol::decode_report(parse_json(report));
}

Result<JoinGrant> CommandJoinEndpoint::add_member(const NewMember& member, Admission admission) {
    const bool is_cfsgate = CFSGATE_TRY(software()) == MemberSoftware::Cfsgate;
    CFSGATE_TRY(output(is_cfsgate ? cfsgate_addnode(member) : pvecm_addnode(member, admission)));
    JoinGrant grant;
    grant.configuration = CFSGATE_TRY(cluster_file("corosync.conf"));
    const ConfSection parsed = CFSGATE_TRY(parse_corosync_conf(grant.configuration));
    grant.authkey = CFSGATE_TRY(output({"cat", corosync_settings(parsed).key_file}));
    CFSGATE_TRY(check_grant(grant, member, name_));
    return grant;
}

Status CommandJoinEndpoint::set_votes(const MemberIdentity& member, std::uint32_t votes) {
    if (CFSGATE_TRY(software()) != MemberSoftware::Cfsgate) {
        return fail(Errno::NotSupported, name_ + " cannot change votes because it runs pmxcfs");
    }
    if (!lists_member(CFSGATE_TRY(cluster_file("corosync.conf")), member.name, member.address)) {
        return fail(Errno::NotFound, "the node list on " + name_ + " has no node " + member.name +
                                         " with the address " + member.address);
    }
    CFSGATE_TRY(output({"cfsgate", "cluster", "votes", member.name, std::to_string(votes)}));
    return {};
}

Status CommandJoinEndpoint::remove_member(const MemberIdentity& member) {
    // `delnode` takes an empty address for any address.
    if (member.address.empty()) return fail(Errno::Invalid, member.name + " has no address");
    if (CFSGATE_TRY(software()) == MemberSoftware::Cfsgate) {
        CFSGATE_TRY(
            output({"cfsgate", "cluster", "delnode", member.name, "--address=" + member.address}));
    } else if (lists_member(CFSGATE_TRY(cluster_file("corosync.conf")), member.name,
                            member.address)) {
        CFSGATE_TRY(output({"pvecm", "delnode", member.name}));
    }
    return {};
}

std::unique_ptr<JoinEndpoint> make_ssh_join_endpoint(SshClient ssh, std::string host) {
    auto run = [client = std::move(ssh),
                host](const std::vector<std::string>& words) -> Result<ProgramOutput> {
        constexpr std::chrono::seconds kCommandTimeout{120};
        std::vector<std::string> escaped;
        escaped.reserve(words.size());
        for (const std::string& word : words) escaped.push_back(quoted(word));
        auto done = client.run(host, escaped, kCommandTimeout);
        // pvecm exits with 255 on any error, as ssh does. Another connection tells them apart.
        if (done && done->code == kSshFailed && words.front() == "pvecm" &&
            ssh_failure(client.run(host, {"true"}, kCommandTimeout)).empty()) {
            return done;
        }
        const std::string failure = ssh_failure(done);
        if (failure.empty()) return done;
        return fail(Errno::TryAgain, "cannot reach " + host + " over SSH: " + failure);
    };
    return std::make_unique<CommandJoinEndpoint>(std::move(host), std::move(run),
                                                 MemberSoftware::None);
}

}  // namespace cfsgate::clients
