// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/plans/catch_up.h"

#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <utility>

#include "clients/cluster/executor/system_environment.h"
#include "clients/cluster/formats/lists.h"
#include "clients/commands/cluster/cluster_commands.h"
#include "clients/commands/cluster/options.h"
#include "clients/commands/cluster/run.h"
#include "clients/commands/command_table.h"
#include "clients/host/corosync_settings.h"
#include "clients/terminal/output.h"

namespace cfsgate::clients {
namespace {

/// How long to retry members, which are queried in parallel. The kernel needs slightly longer to
/// find that a host on the same network is off, so such a member is tried once.
constexpr std::chrono::milliseconds kForMember{2500};
/// The same while this host has no route to them. corosync could not reach them either.
constexpr std::chrono::milliseconds kForOwnNetwork{8000};

/// The exit code with which corosync's unit does not start: etc/corosync.service.conf.in.
constexpr int kIsNoMember = 6;

/// The best response so far.
enum class Heard : std::uint8_t { Nobody, Somebody, Quorum };

/// Whether SSH reached the host and failed for a reason that waiting does not remove. ssh has one
/// exit code for all failures, and does not translate its messages.
bool is_ssh_rejection(std::string_view error) {
    constexpr std::array kRejections{"Permission denied", "Host key verification failed",
                                     "Too many authentication failures",
                                     "No such file or directory"};
    return std::ranges::any_of(
        kRejections, [&](const char* text) { return error.find(text) != std::string_view::npos; });
}

/// Retries until any member with quorum has responded, because the network or the other hosts may
/// still be starting. A member without quorum may have missed the same changes.
Result<CorosyncFiles> ask_for_files(Environment& environment, const ListedNode& member,
                                    const std::string& key_path, std::atomic<Heard>& heard) {
    constexpr std::chrono::milliseconds kRetryInterval{500};
    const auto node =
        environment.remote({Target::Kind::Ssh, member.name, {{0, address_of(member)}}});
    const auto start = environment.clock().elapsed();
    while (true) {
        auto files = node->corosync_files(key_path);
        if (files && files->configuration.empty())
            files = fail(Errno::NotFound, "it has no /etc/pve/corosync.conf yet");
        Heard nobody = Heard::Nobody;
        if (files) heard.compare_exchange_strong(nobody, Heard::Somebody);
        if (files && files->quorate) heard = Heard::Quorum;
        if (!files && is_ssh_rejection(files.error().detail)) return files;
        const bool has_no_route =
            !files && files.error().detail.ends_with("Network is unreachable");
        const auto limit = heard == Heard::Nobody && has_no_route ? kForOwnNetwork : kForMember;
        const bool is_late = environment.clock().elapsed() > start + limit;
        if (files || heard == Heard::Quorum || is_late) return files;
        environment.clock().sleep(kRetryInterval);
    }
}

struct MemberResponses {
    std::vector<RingFiles> files;
    std::vector<std::string> failures;
};

MemberResponses ask_members(Environment& environment, const std::vector<ListedNode>& members,
                            const std::string& key_path) {
    std::atomic<Heard> heard{Heard::Nobody};
    std::vector<Result<CorosyncFiles>> results(members.size());
    environment.run_parallel(members.size(), [&](std::size_t i) {
        results[i] = ask_for_files(environment, members[i], key_path, heard);
    });
    MemberResponses responses;
    for (std::size_t i = 0; i < members.size(); ++i) {
        const Result<CorosyncFiles>& files = results[i];
        if (!files) {
            responses.failures.push_back(members[i].name + ": " + files.error().detail);
            continue;
        }
        const std::string host = address_of(members[i]);
        responses.files.push_back({host, files->configuration, files->quorate ? files->key : ""});
        if (files->quorate && !files->previous_key.empty())
            responses.files.push_back({host, files->configuration, files->previous_key});
    }
    return responses;
}

}  // namespace

Result<int> run_catch_up(const Arguments& arguments, Environment& environment) {
    // The daemon may be stopped, hung or pmxcfs, so it is not inspected.
    ClusterState state;
    state.local = environment.local().installation();
    const std::string& name = state.local.name;
    const RingFiles own{"", state.local.file.value_or(""), state.local.key.value_or("")};
    if (!parse_corosync_conf(own.configuration) || is_example(own.configuration)) {
        Plan nothing;
        nothing.done = "this node is not in a cluster";
        return run_plan(arguments, environment, state, nothing);
    }
    std::vector<ListedNode> others = members_in(own.configuration);
    std::erase_if(others, [&](const ListedNode& member) { return member.name == name; });
    const MemberResponses responses = ask_members(environment, others, state.local.key_path);
    Plan plan = plan_catch_up(name, own, responses.files);
    if (responses.files.empty() && !responses.failures.empty()) {
        plan.problems.push_back(
            {"",
             "cannot check for missed changes, because no member is reachable over SSH: " +
                 joined(responses.failures, "; "),
             "this is normal if the other nodes are off. If they run, and this node does not get "
             "quorum: cfsgate cluster join HOST"});
    }
    const int code = run_plan(arguments, environment, state, plan);
    return is_removed(name, own, responses.files) ? kIsNoMember : code;
}

const DeclaredCommand kClusterCatchUpCommand({
    .name = "cluster catch-up",
    .summary = "Fetch a missed corosync.conf and authkey",
    .description =
        "corosync.service runs this before corosync starts. It queries the other members over SSH. "
        "Exits with 6 if this node has been removed from the cluster.",
    .options = change_options(),
    .run =
        [](const Arguments& arguments) {
            return run_in(*make_system_environment(arguments, HostKeySource::AtBoot), run_catch_up,
                          arguments);
        },
});

}  // namespace cfsgate::clients
