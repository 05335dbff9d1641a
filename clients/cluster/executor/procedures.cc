// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/executor/procedures.h"

#include <algorithm>
#include <utility>
#include <vector>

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

/// The newest config version that is known to be in use, and where; 0 if there is none.
std::pair<std::uint64_t, std::string> newest_known_version(Environment& environment,
                                                           const std::string& self,
                                                           const std::string& own) {
    std::vector<ListedNode> others = members_in(own);
    std::erase_if(others, [&](const ListedNode& member) { return member.name == self; });
    std::vector<std::pair<std::uint64_t, std::string>> versions(others.size());
    environment.run_parallel(others.size(), [&](std::size_t i) {
        const auto ring = environment.remote(Target::member(others[i]))->ring_status();
        if (ring) versions[i] = {ring->config_version, "on " + others[i].name};
    });
    const std::string stored = environment.local().tree().read("corosync.conf").value_or("");
    versions.emplace_back(config_version_of(stored).value_or(0), "in /etc/pve");
    return std::ranges::max(versions, {}, [](const auto& one) { return one.first; });
}

/// corosync exits when it meets a member with a higher config version.
std::string explain_corosync_exit(Environment& environment, const std::string& self) {
    const std::string own = environment.local().own_configuration().value_or("");
    const std::uint64_t version = config_version_of(own).value_or(0);
    const auto [newest, place] = newest_known_version(environment, self, own);
    const std::string remedy =
        "run 'cfsgate cluster join HOST' with an online member. If no member has quorum, copy "
        "/etc/corosync/corosync.conf from the one with the newest version, and run "
        "'cfsgate doctor --fix' here";
    if (newest > version) {
        return "corosync has exited, and its config version " + std::to_string(version) +
               " is older than version " + std::to_string(newest) + " " + place + "; " + remedy;
    }
    return "corosync has exited; see 'journalctl -u corosync'. If the cluster has a newer config "
           "version than " +
           std::to_string(version) + ", " + remedy;
}

Status await_membership(Environment& environment, std::uint64_t version) {
    LocalNode& local = environment.local();
    CommandClock& clock = environment.clock();
    auto next_check = clock.elapsed() + kExitCheckInterval;
    std::optional<std::string> exited_on;
    const auto obstacle = [&]() -> std::string {
        const auto status = local.daemon_status();
        if (!status) return status.error().detail;
        if (!status->member) return "the daemon is in local mode";
        if (status->in_sync && status->ring.config_version < version)
            return "an offline member runs the newer config version " + std::to_string(version);
        if (status->in_sync) return "";
        if (status->is_disconnected && clock.elapsed() >= next_check) {
            next_check = clock.elapsed() + kExitCheckInterval;
            if (local.inspect().value_or(NodeFacts()).corosync == Health::Down) {
                exited_on = status->node;
                return "";
            }
        }
        return status->quorate ? "the state sync is incomplete"
                               : "no quorum: " + status->why_not_quorate;
    };
    const std::string missing =
        CFSGATE_TRY(wait_or_interrupt(environment, kMembershipTimeout, obstacle));
    if (exited_on) return fail(Errno::InputOutput, explain_corosync_exit(environment, *exited_on));
    if (missing.empty()) return {};
    return fail(Errno::TimedOut, missing + "; check that UDP ports 5405 to 5412 are open " +
                                     "between all nodes in both directions");
}

Status await_others(Environment& environment, const std::vector<std::string>& others) {
    if (others.empty()) return {};
    const auto offline = [&] {
        const auto status = environment.local().daemon_status().value_or(DaemonStatus());
        std::vector<std::string> names = others;
        std::erase_if(names, [&](const auto& name) { return contains(status.online, name); });
        return joined(names);
    };
    const std::string left = CFSGATE_TRY(wait_or_interrupt(environment, kOthersTimeout, offline));
    if (left.empty()) return {};
    return fail(Errno::TimedOut, left + " did not join; run 'cfsgate doctor' there");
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
        CFSGATE_TRY(await_membership(environment, await.version));
        return await_others(environment, await.others);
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
        const auto members = members_in(local.tree().read("corosync.conf").value_or(""));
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
