// SPDX-License-Identifier: Apache-2.0
#include "gateway/membership/membership.h"

#include <utility>

#include "gateway/file_system/await.h"
#include "gateway/membership/corosync_conf.h"
#include "replication/node/daemon_wait.h"
#include "store/base/clock.h"

namespace cfsgate::gateway::daemon {
namespace {

/// How long requests wait for corosync to report quorum.
constexpr std::chrono::seconds kQuorumTimeout{10};
/// The same in total if it has, so that the wait for other daemons and a state sync fit in.
constexpr std::chrono::seconds kSyncTimeout =
    replication::kWaitForDaemons + std::chrono::seconds(5);
constexpr std::chrono::milliseconds kSyncPollInterval{5};

/// The votes of another cluster would end a period of forced quorum that is still in effect.
Result<replication::Votes> votes_of_own_cluster(const replication::ClusterStatus& status) {
    if (status.is_other_corosync) return fail(Errno::NoAccess, status.why_not_quorate.value_or(""));
    return ask_corosync_for_votes();
}

}  // namespace

Membership::Membership(const store::Store& store, replication::ClusterSequencer& cluster,
                       replication::Values& values, MembershipOptions options, Logger log)
    : store_(store), cluster_(cluster), options_(std::move(options)), log_(std::move(log)) {
    // Shared with the sequencer, which still applies changes after this component has stopped.
    const auto conf = std::make_shared<CorosyncConf>(
        store_, options_.corosync_conf, options_.state_directory + "/corosync.conf.written", log_);
    conf->update(true);
    cluster_.observe_corosync_conf([conf](bool reload, std::function<void()> done) {
        conf->changed(reload, std::move(done));
    });
    stray_guests_ =
        std::make_unique<StrayGuests>(store_, options_.state_directory, options_.run_directory,
                                      options_.node_name, cluster_, values, log_);
    cluster_.start();
    links_ = std::make_unique<LinkWatch>();
    forced_quorum_ = std::make_unique<ForcedQuorum>(
        options_.state_directory + "/" + kForcedQuorumFile,
        ForcedQuorum::Ring{
            .votes = [this] { return votes_of_own_cluster(cluster_.cluster_status()); },
            .expect = tell_corosync_to_expect,
            .weigh = tell_corosync_own_votes,
            .reload = [conf] { conf->reload(); },
            .configured = [this] { return configured_votes(cluster_.cluster_status()); }},
        system_wall_clock(), log_);
    forks_ = std::make_unique<ForkNotices>(
        options_.state_directory, values, cluster_, [conf] { return conf->revert(); }, log_);
    cluster_id_ = std::make_unique<ClusterIdMaker>(
        store_, cluster_,
        ClusterIdMaker::Sources{.status = [this] { return cluster_.cluster_status(); },
                                .ring = ask_corosync_for_ring},
        log_);
}

void Membership::start_join_listener(Logger log) {
    const bool is_ipv6 = options_.address.find(':') != std::string::npos;
    const std::string host = is_ipv6 ? "[" + options_.address + "]" : options_.address;
    join_listener_ = std::make_unique<InviteListener>(
        store_,
        InviteListener::Options{.program = find_invite_program(),
                                .node = options_.node_name,
                                .place = host + ":" + std::to_string(options_.invite_port),
                                .directory = options_.state_directory},
        std::move(log));
}

void Membership::stop_join_listener() { join_listener_.reset(); }

void Membership::await_sync(FileSystem& files,
                            const std::function<bool(std::chrono::milliseconds)>& sleep) const {
    const auto start = std::chrono::steady_clock::now();
    const auto timeout = [this] { return cluster_.quorate() ? kSyncTimeout : kQuorumTimeout; };
    auto now = start;
    for (; now < start + timeout(); now = std::chrono::steady_clock::now()) {
        const auto status = cluster_.cluster_status();
        const auto& votes = status.votes;
        if (status.is_foreign || status.is_other_corosync) return;
        if (votes && !status.quorate && votes->total < votes->needed) return;
        if (status.quorate && status.configuration.state == replication::GroupState::InSync) {
            const auto caught_up = await<void>(
                [&files](FileSystem::Done<void> done) { files.catch_up(std::move(done)); },
                std::chrono::ceil<std::chrono::milliseconds>(start + kSyncTimeout - now), {});
            if (caught_up) return;
        }
        if (!sleep(kSyncPollInterval)) return;
    }
    log_->warn("cluster not ready after {} s; serving this node's local state",
               std::chrono::floor<std::chrono::seconds>(now - start).count());
}

void Membership::stop() {
    stop_join_listener();
    cluster_id_.reset();
    stray_guests_.reset();
    forks_.reset();
    forced_quorum_.reset();
    links_.reset();
}

std::map<std::uint32_t, std::string> Membership::nodes_of_stray_guests() const {
    std::map<std::uint32_t, std::string> nodes;
    for (const auto& node : cluster_.cluster_status().nodes) {
        for (const responses::StrayGuest& guest : stray_guests_->on(node.name))
            nodes.emplace(guest.vmid, node.name);
    }
    return nodes;
}

Status Membership::report(responses::Status& status) const {
    const replication::ClusterStatus known = cluster_.cluster_status();
    responses::Cluster& cluster = status.cluster.emplace();
    static_cast<replication::ClusterFacts&>(cluster) = known;
    cluster.node_id = known.self.value();
    if (cluster.votes) cluster.votes->configured = configured_votes(known).all;
    cluster.nodes_that_may_fail = nodes_that_may_fail(known);
    links_->report(cluster);
    for (responses::Node& node : cluster.nodes) {
        node.stays_out = node.id == cluster.node_id ? cluster.is_foreign
                                                    : node.online && forks_->stays_out(node.name);
    }
    cluster.forks = CFSGATE_TRY(forks_->list(cluster));
    for (const responses::Fork& fork : cluster.forks) {
        if (fork.node == cluster.node_id)
            cluster.lost_tree = {fork.at, fork.winner, fork.paths, "fork-" + fork.id};
    }
    cluster.forced_quorum = forced_quorum_->last();
    cluster.stray_guests = stray_guests_->list(cluster);
    return {};
}

}  // namespace cfsgate::gateway::daemon
