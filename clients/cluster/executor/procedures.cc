// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/executor/procedures.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "clients/cluster/executor/member_survey.h"
#include "clients/cluster/executor/reconfiguration.h"
#include "clients/cluster/formats/lists.h"
#include "clients/cluster/formats/saved_qdevice.h"
#include "clients/cluster/model/qdevice_rules.h"
#include "store/base/check.h"
#include "store/base/default_paths.h"
#include "store/base/display.h"

namespace cfsgate::clients {
namespace {

constexpr std::chrono::milliseconds kPollInterval{100};
constexpr std::chrono::seconds kMembershipTimeout{120};
constexpr std::chrono::seconds kOthersTimeout{60};
constexpr std::chrono::seconds kExitCheckInterval{2};
/// A corosync that has just started needs a few seconds to bring up its links to a running member.
constexpr std::chrono::seconds kFirstContactTime{20};
constexpr std::chrono::seconds kQDeviceVoteTimeout{60};
/// corosync-qdevice rereads its settings after a reload, and the daemon polls the votes every second.
constexpr std::chrono::seconds kQDeviceReactionTime{3};
/// Quorum may depend on the vote, and the rollback must come before HA fences a node.
constexpr std::chrono::seconds kQDeviceReturnTimeout{20};

Result<std::string> perform_on(Environment& environment, const Target& target,
                               const NodeOperation& operation) {
    if (target.kind == Target::Kind::Ssh) return environment.remote(target)->perform(operation);
    CFSGATE_CHECK(target.kind == Target::Kind::Local);
    return environment.local().perform(operation);
}

Status install_saved_certificate(Environment& environment, const Target& target) {
    const TreeFiles tree = environment.local().tree();
    InstallQDeviceCertificate install;
    install.authority = CFSGATE_TRY(tree.read(saved_qdevice::kAuthority));
    install.keys = CFSGATE_TRY(tree.read(saved_qdevice::kKeys));
    if (install.keys.empty()) return fail(Errno::NotFound, "no QDevice certificate is saved");
    CFSGATE_TRY(perform_on(environment, target, install));
    return {};
}

Status start_restored_qdevice(Environment& environment) {
    LocalNode& local = environment.local();
    if (!local.tree().list(saved_qdevice::kDirectory)) return {};
    if (!has_qdevice(CFSGATE_TRY(local.tree().read("corosync.conf")))) {
        environment.report(
            "Note: the QDevice is suspended. It is restored when the node count is even, and all "
            "nodes are online and have corosync-qdevice installed.");
        return {};
    }
    if (CFSGATE_TRY(local.inspect()).runs_qdevice) return {};
    CFSGATE_TRY(install_saved_certificate(environment, Target()));
    CFSGATE_TRY(local.perform(RestartService{Service::QDevice}));
    return {};
}

/// Names those of `nodes` for which the QDevice does not vote; empty if there are none.
std::string missing_qdevice_votes(LocalNode& local, const std::vector<Target>& nodes) {
    const auto status = local.daemon_status();
    auto states = status ? local.qdevice_states() : tl::unexpected(status.error());
    if (!states) return "cannot read the QDevice's votes: " + states.error().detail;
    std::vector<std::string> missing;
    for (const Target& node : nodes) {
        const std::string& name = node.kind == Target::Kind::Local ? status->node : node.name;
        const DeviceState& state = (*states)[name];
        if (!state || !state->is_voting()) missing.push_back(name + " (" + flags_of(state) + ")");
    }
    return missing.empty() ? "" : "the QDevice does not vote for " + joined(missing);
}

Status await_earlier_votes(Environment& environment, const AwaitDevice& await) {
    for (const NodeOperation& operation : await.revival) {
        for (const Target& node : await.voters) {
            if (const auto done = perform_on(environment, node, operation); !done)
                environment.report("Warning: corosync-qdevice on " +
                                   (node.name.empty() ? "this node" : node.name) + ": " +
                                   done.error().detail);
        }
    }
    environment.clock().sleep(kQDeviceReactionTime);
    const std::string missing =
        CFSGATE_TRY(wait_or_interrupt(environment, kQDeviceReturnTimeout, [&] {
            return missing_qdevice_votes(environment.local(), await.voters);
        }));
    if (missing.empty()) return {};
    return fail(Errno::TimedOut,
                missing + "; see 'journalctl -u corosync-qdevice' there" +
                    (await.revival.empty()
                         ? ""
                         : ", then run: systemctl reset-failed corosync-qdevice; systemctl enable "
                           "corosync-qdevice; systemctl restart corosync-qdevice"));
}

/// corosync exits when it meets a member with a higher config version.
Result<std::string> explain_corosync_exit(Environment& environment, const std::string& self) {
    const std::string own = CFSGATE_TRY(environment.local().own_configuration());
    const std::uint64_t version = config_version_of(own).value_or(0);
    const Survey survey = survey_members(environment, other_members_in(own, self));
    const auto found = newest_first(self, own, survey);
    const std::string join =
        "run 'cfsgate cluster join HOST' with an online member. If no member has quorum, ";
    const std::string copy = "copy /etc/corosync/corosync.conf from that member, and ";
    const std::string fix = "run 'cfsgate doctor --fix' here";
    if (!found.empty() && found.front().version > version) {
        const SurveyedConfiguration& newest = found.front();
        return "corosync has exited, and its config version " + std::to_string(version) +
               " is older than version " + std::to_string(newest.version) + " on " +
               newest.member->name + "; " + join + (newest.text.empty() ? copy : "") + fix;
    }
    const std::string exited = "corosync has exited; see 'journalctl -u corosync'";
    const std::vector<std::string> failures = survey_failures(survey);
    if (failures.empty()) return exited;
    return exited + ". If a member that cannot be checked (" + joined(failures, "; ") +
           ") has a newer config version than " + std::to_string(version) + ", " + join + copy +
           fix;
}

Status await_membership(Environment& environment, const AwaitMember& await) {
    LocalNode& local = environment.local();
    CommandClock& clock = environment.clock();
    auto next_check = clock.elapsed() + kExitCheckInterval;
    std::optional<std::chrono::milliseconds> quorate_since;
    std::optional<std::string> exited_on;
    const auto obstacle = [&]() -> std::string {
        const auto status = local.daemon_status();
        if (!status) return status.error().detail;
        if (!status->member) return "the daemon is in local mode";
        if (status->in_sync && status->ring.config_version < await.version)
            return "an offline member runs the newer config version " +
                   std::to_string(await.version);
        if (status->in_sync) {
            if (!quorate_since) quorate_since = clock.elapsed();
            // corosync compares the versions only when it first meets another node.
            const bool may_exit = await.has_unchecked_member && status->online.size() < 2 &&
                                  clock.elapsed() < *quorate_since + kFirstContactTime;
            return may_exit ? "no other member has joined" : "";
        }
        if (status->is_disconnected && clock.elapsed() >= next_check) {
            next_check = clock.elapsed() + kExitCheckInterval;
            const auto facts = local.inspect();
            if (!facts) return "cannot check whether corosync runs: " + facts.error().detail;
            if (facts->corosync == Health::Down) {
                exited_on = status->node;
                return "";
            }
        }
        return status->quorate ? "the state sync is incomplete"
                               : "no quorum: " + status->why_not_quorate;
    };
    const std::string missing =
        CFSGATE_TRY(wait_or_interrupt(environment, kMembershipTimeout, obstacle));
    if (exited_on) {
        const auto text = explain_corosync_exit(environment, *exited_on);
        return fail(Errno::InputOutput,
                    text ? *text : "corosync has exited: " + text.error().detail);
    }
    if (missing.empty()) return {};
    return fail(Errno::TimedOut, missing + "; check that UDP ports 5405 to 5412 are open " +
                                     "between all nodes in both directions");
}

MemberIdentity identity_of(const NewMember& member) {
    return {member.name, member.links.empty() ? "" : member.links.begin()->second.address};
}

}  // namespace

struct ActionRunner::Procedures {
    ActionRunner& runner;
    const Target& target;
    Environment& environment = runner.environment_;
    LocalNode& local = environment.local();

    Status operator()(const auto& procedure) const { return run_procedure(environment, procedure); }

    Status operator()(const AwaitDevice& await) const {
        if (!await.is_restarted) return await_earlier_votes(environment, await);
        const std::string missing =
            CFSGATE_TRY(wait_or_interrupt(environment, kQDeviceVoteTimeout, [&] {
                return missing_qdevice_votes(local, await.voters);
            }));
        if (missing.empty()) return {};
        return fail(Errno::TimedOut, missing + "; check that all nodes are online, that " +
                                         "corosync-qnetd is running on the server, and that its " +
                                         "TCP port 5403 is open");
    }

    Status operator()(const AwaitMember& await) const {
        CFSGATE_TRY(await_membership(environment, await));
        return await_online(environment, await.others, kOthersTimeout,
                            " did not join; run 'cfsgate doctor' there");
    }

    Status operator()(const IssueQDeviceCertificate& issue) const {
        const std::string authority = CFSGATE_TRY(perform_on(environment, target, PrepareQnetd{}));
        const std::string request =
            CFSGATE_TRY(local.perform(RequestQDeviceCertificate{issue.cluster, authority}));
        const std::string certificate = CFSGATE_TRY(
            perform_on(environment, target, SignQDeviceRequest{issue.cluster, request}));
        CFSGATE_TRY(local.perform(AcceptQDeviceCertificate{certificate}));
        return {};
    }

    Status operator()(const CopyQDeviceCertificate&) const {
        InstallQDeviceCertificate install;
        install.authority = CFSGATE_TRY(local.perform(ExportQDeviceAuthority{}));
        install.keys = CFSGATE_TRY(local.perform(ExportQDeviceKeys{}));
        CFSGATE_TRY(perform_on(environment, target, install));
        return {};
    }

    Status operator()(const SaveQDevice& save) const {
        const TreeFiles tree = local.tree();
        CFSGATE_TRY(tree.write(saved_qdevice::kAuthority,
                               CFSGATE_TRY(local.perform(ExportQDeviceAuthority{}))));
        CFSGATE_TRY(
            tree.write(saved_qdevice::kKeys, CFSGATE_TRY(local.perform(ExportQDeviceKeys{}))));
        return tree.write(saved_qdevice::kConfiguration, save.configuration);
    }
    Status operator()(const InstallSavedQDeviceCertificate&) const {
        return install_saved_certificate(environment, target);
    }

    Status operator()(const AddMember& add) const {
        runner.grant_ = CFSGATE_TRY(endpoint().add_member(add.member, add.admission));
        return {};
    }
    Status operator()(const RemoveMember& remove) const {
        return endpoint().remove_member(identity_of(remove.member));
    }
    Status operator()(const GrantVotes& grant) const {
        CFSGATE_TRY(endpoint().set_votes(identity_of(grant.member), grant.member.votes));
        // The node is a full member now, with or without the QDevice.
        if (const Status started = start_restored_qdevice(environment); !started) {
            environment.report("Warning: the QDevice does not vote for this node: " +
                               started.error().detail + "; see 'cfsgate cluster qdevice-status'");
        }
        return {};
    }
    Status operator()(const ConfirmQDevice&) const {
        if (has_qdevice(CFSGATE_TRY(endpoint().info()).configuration.value_or(""))) return {};
        return fail(Errno::Busy,
                    "it is still suspended; when all nodes and the QNetd server are online, repeat "
                    "this command, or run 'cfsgate cluster qdevice-setup' on a member");
    }
    Status operator()(const InstallGrantedKey& install) const {
        CFSGATE_TRY(local.perform(WriteHostFile{install.path, grant().authkey, 0400}));
        return {};
    }
    Status operator()(const InstallGrantedConfiguration&) const {
        CFSGATE_TRY(
            local.perform(WriteHostFile{default_paths::kCorosyncConf, grant().configuration}));
        return {};
    }

    JoinEndpoint& endpoint() const {
        CFSGATE_CHECK(runner.endpoint_ != nullptr);
        return *runner.endpoint_;
    }
    const JoinGrant& grant() const {
        CFSGATE_CHECK(runner.grant_.has_value());
        return *runner.grant_;
    }
};

Status ActionRunner::perform(const Action& action) {
    if (const auto* const operation = std::get_if<NodeOperation>(&action.what)) {
        CFSGATE_TRY(perform_on(environment_, action.target, *operation));
        return {};
    }
    return std::visit(Procedures{*this, action.target}, std::get<Procedure>(action.what));
}

std::string wait_until(CommandClock& clock, std::chrono::seconds limit,
                       const std::function<std::string()>& missing) {
    const auto end = clock.elapsed() + limit;
    std::string text = missing();
    while (!text.empty() && clock.elapsed() < end) {
        clock.sleep(kPollInterval);
        text = missing();
    }
    return text;
}

Result<std::string> wait_or_interrupt(Environment& environment, std::chrono::seconds limit,
                                      const std::function<std::string()>& missing) {
    std::string text;
    wait_until(environment.clock(), limit, [&] {
        text = missing();
        return environment.is_interrupted() ? std::string() : text;
    });
    if (text.empty() || !environment.is_interrupted()) return text;
    return fail(Errno::Interrupted, "interrupted while waiting");
}

Status await_online(Environment& environment, const std::vector<std::string>& members,
                    std::chrono::seconds limit, const std::string& complaint) {
    if (members.empty()) return {};
    const std::string left = CFSGATE_TRY(wait_or_interrupt(environment, limit, [&] {
        const auto status = environment.local().daemon_status();
        if (!status) return status.error().detail;
        std::vector<std::string> names = members;
        std::erase_if(names, [&](const auto& name) { return contains(status->online, name); });
        return names.empty() ? std::string() : joined(names) + complaint;
    }));
    if (left.empty()) return {};
    return fail(Errno::TimedOut, left);
}

std::string outdated_member(Environment& environment, const DaemonStatus& status,
                            std::uint64_t version, std::uint64_t tolerated) {
    const auto is_current = [&](std::uint64_t loaded) {
        return loaded >= version || loaded == tolerated;
    };
    const auto text = [](const std::string& node, std::uint64_t loaded) {
        return "corosync on " + node + " still runs config version " + std::to_string(loaded);
    };
    if (!is_current(status.ring.config_version)) {
        return text(status.node, status.ring.config_version);
    }
    LocalNode& local = environment.local();
    for (const auto& [node, announced] : local.announced_versions()) {
        if (!contains(status.online, node) || is_current(announced)) continue;
        // The announcement is stale if the node has since reverted to pmxcfs.
        const auto stored = local.tree().read("corosync.conf");
        if (!stored) return "cannot read corosync.conf: " + stored.error().detail;
        const auto members = members_in(*stored);
        const ListedNode* const member = find_member(members, node);
        if (member != nullptr && node != status.node) {
            const auto ring = environment.remote(Target::member(*member))->ring_status();
            if (ring && is_current(ring->config_version)) continue;
        }
        return text(node, announced);
    }
    return "";
}

}  // namespace cfsgate::clients
