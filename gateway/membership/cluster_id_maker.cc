// SPDX-License-Identifier: Apache-2.0
#include "gateway/membership/cluster_id_maker.h"

#include <poll.h>
#include <sys/random.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <utility>

#include "replication/corosync/quorum_source.h"
#include "store/model/cluster_id.h"

namespace cfsgate::gateway::daemon {
namespace {

constexpr std::chrono::seconds kWithIdentifier{10};
constexpr std::chrono::seconds kWithout{2};
constexpr int kRingPatienceMs = 2000;
constexpr const char* kInTheWay =
    "cannot create the cluster ID because a directory with this name exists; remove the directory";

Result<std::string> new_content() {
    std::array<std::uint8_t, kClusterIdCharacters> random{};
    if (::getrandom(random.data(), random.size(), 0) != static_cast<ssize_t>(random.size())) {
        return fail_posix(errno, "getrandom");
    }
    return make_cluster_id(random);
}

}  // namespace

Result<ClusterIdState> look_at_cluster_id(const store::Store& store) {
    const auto view = CFSGATE_TRY(store.read());
    const auto number = view->lookup(kRootInode, kClusterIdFile);
    if (!number && number.error().code == Errno::NotFound) return ClusterIdState::Missing;
    const Inode inode = CFSGATE_TRY(view->inode(CFSGATE_TRY(Result<InodeNumber>(number))));
    if (inode.is_directory()) return ClusterIdState::Directory;
    const bool valid = is_cluster_id(CFSGATE_TRY(view->content(inode)));
    return valid ? ClusterIdState::Valid : ClusterIdState::Invalid;
}

std::vector<Operation> changes_for_cluster_id(ClusterIdState state, const std::string& content) {
    if (state == ClusterIdState::Valid || state == ClusterIdState::Directory) return {};
    const std::string path(kClusterIdFile);
    std::vector<Operation> changes;
    if (state == ClusterIdState::Missing) changes.emplace_back(CreateFile{path});
    changes.emplace_back(WriteFile{path, content, 0, true});
    return changes;
}

Status provide_cluster_id(store::Store& store, std::uint32_t now) {
    const ClusterIdState state = CFSGATE_TRY(look_at_cluster_id(store));
    if (state == ClusterIdState::Directory) return fail(Errno::IsDirectory, kInTheWay);
    const auto changes = changes_for_cluster_id(state, CFSGATE_TRY(new_content()));
    if (changes.empty()) return {};
    const auto batch = CFSGATE_TRY(store.begin());
    for (const Operation& change : changes) {
        const store::Applied applied = batch->apply(change, Stamp{NodeId(0), now});
        if (!applied.ok) return fail(applied.error, "cannot write cluster-id");
    }
    return store.sync(CFSGATE_TRY(batch->commit()));
}

bool is_turn_to_make_cluster_id(const ClusterView& view) {
    if (!view.quorate || view.configured.empty() || view.group.empty()) return false;
    if (*std::min_element(view.group.begin(), view.group.end()) != view.self) return false;
    const auto there =
        std::count_if(view.configured.begin(), view.configured.end(),
                      [&](NodeId node) { return std::ranges::count(view.ring, node) > 0; });
    if (2 * static_cast<std::size_t>(there) <= view.configured.size()) return false;
    return std::all_of(view.ring.begin(), view.ring.end(),
                       [&](NodeId node) { return std::ranges::count(view.group, node) > 0; });
}

ClusterIdMaker::ClusterIdMaker(const store::Store& store, replication::Sequencer& sequencer,
                               Sources sources, Logger log)
    : store_(store), sequencer_(sequencer), sources_(std::move(sources)), log_(std::move(log)) {
    worker_.repeat("cluster-id", "checking cluster-id", [this] { return look(); });
}

/// Returns the time until the next look.
std::chrono::seconds ClusterIdMaker::look() {
    const auto state = look_at_cluster_id(store_);
    if (!state) return kWithIdentifier;  // the store has said why
    if (*state == ClusterIdState::Directory && !std::exchange(told_of_directory_, true)) {
        log_->warn("cluster-id: {}", kInTheWay);
    }
    if (*state == ClusterIdState::Valid) content_.clear();
    if (changes_for_cluster_id(*state, {}).empty()) return kWithIdentifier;
    if (!is_turn()) return kWithout;
    if (content_.empty()) {
        auto content = new_content();
        if (!content) {
            log_->error("cluster-id: {}", content.error().detail);
            return kWithIdentifier;
        }
        content_ = std::move(*content);
    }
    log_->info("cluster-id: generating a new cluster ID");
    // Repeating them before they are delivered does no harm: the second creation fails.
    for (Operation& change : changes_for_cluster_id(*state, content_)) submit(std::move(change));
    return kWithIdentifier;
}

/// Corosync is only asked where nothing else speaks against it.
bool ClusterIdMaker::is_turn() const {
    const replication::ClusterStatus status = sources_.status();
    if (status.configuration.state != replication::GroupState::InSync) return false;
    // A missing node may have the cluster's only intact store, and would be foreign to a new ID.
    if (status.has_new_stores) return false;
    ClusterView view;
    for (const auto& node : status.nodes) view.configured.emplace_back(node.id);
    for (const std::uint32_t id : status.configuration.members) view.group.emplace_back(id);
    view.ring = view.group;
    view.self = status.self;
    view.quorate = status.quorate;
    if (!is_turn_to_make_cluster_id(view)) return false;
    auto ring = sources_.ring();
    if (!ring) {
        log_->debug("cluster-id: cannot read the corosync membership: {}", ring.error().detail);
        return false;
    }
    view.ring = std::move(*ring);
    return is_turn_to_make_cluster_id(view);
}

void ClusterIdMaker::submit(Operation operation) {
    replication::Submission submission;
    submission.operation = std::move(operation);
    submission.need = replication::Need::Applied;
    sequencer_.submit(std::move(submission),
                      [log = log_](const Result<replication::Outcome>& outcome) {
                          if (outcome || outcome.error().code == Errno::Exists) return;
                          log->debug("cluster-id: {}", to_string(outcome.error().code));
                      });
}

Result<std::vector<NodeId>> ask_corosync_for_ring() {
    std::vector<NodeId> ring;
    const auto source = CFSGATE_TRY(replication::QuorumSource::connect(
        [&ring](bool, std::vector<NodeId> members) { ring = std::move(members); }));
    // The present state is the first thing that it tells.
    pollfd ready{.fd = source->descriptor(), .events = POLLIN, .revents = 0};
    if (::poll(&ready, 1, kRingPatienceMs) <= 0)
        return fail(Errno::TimedOut, "corosync is not responding");
    CFSGATE_TRY(source->dispatch());
    return ring;
}

}  // namespace cfsgate::gateway::daemon
