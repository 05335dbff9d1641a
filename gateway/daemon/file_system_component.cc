// SPDX-License-Identifier: Apache-2.0
#include "gateway/daemon/file_system_component.h"

#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "gateway/daemon/start_time.h"
#include "gateway/daemon/startup/inspection.h"
#include "gateway/file_system/activity.h"
#include "gateway/file_system/lock_table.h"
#include "gateway/membership/cluster_id_maker.h"
#include "replication/lineage/lineage_keeper.h"
#include "store/base/bytes.h"
#include "store/base/clock.h"
#include "store/base/files.h"
#include "store/model/corosync_conf.h"
#include "store/model/digest.h"

namespace cfsgate::gateway::daemon {
namespace {

/// Derives the ID from the cluster name, so that an NFS file handle is valid on every node.
Status name_file_system(store::Store& store, const Logger& log) {
    const auto view = CFSGATE_TRY(store.read());
    const Inode conf = CFSGATE_TRY(view->inode(CFSGATE_TRY(view->resolve(kCorosyncConfFile))));
    const auto name = cluster_name_of(CFSGATE_TRY(view->content(conf)));
    if (!name) {
        log->warn(
            "corosync.conf has no cluster name; NFS file handles are valid only on this node");
        return {};
    }
    const Digest digest = Sha256::of(*name);
    const std::string bytes(digest.begin(), digest.end());
    return store.set_file_system_id(ByteReader(bytes).take<std::uint64_t>());
}

}  // namespace

FileSystemComponent::FileSystemComponent(Database& database, const Options& options,
                                         const NodeIdentity& node, Logging& logging)
    : database_(database),
      options_(options),
      node_(node),
      logging_(logging),
      log_(logging.part("main")) {}

Status FileSystemComponent::start(std::unique_ptr<replication::Sequencer> sequencer) {
    sequencer_ = std::move(sequencer);
    purges_ = std::make_unique<PurgeWorker>(store(), options_.state_directory,
                                            logging_.part("history"), database_.renew_copy());
    values_ = std::make_unique<replication::Values>(node_.name, node_.address.value_or(""),
                                                    system_wall_clock());
    if (!sequencer_) CFSGATE_TRY(create_sequencer());
    FileSystemOptions options;
    options.node_name = node_.name;
    options.values = values_.get();
    options.www_data = node_.www_data;
    options.chmod_policy = options_.chmod_policy;
    options.tree_bytes_max = options_.tree_bytes_max;
    options.entries_max = options_.entries_max;
    options.deadline = options_.deadline;
    options.start_time =
        next_start_time(node_.start_time, {options_.run_directory, options_.state_directory}, log_);
    options.generations_file =
        std::filesystem::path(options_.control).replace_filename("nfs-handles");
    options.debug_enabled = [this] { return logging_.debug(); };
    options.set_debug = [this](bool on) { logging_.set_debug(on); };
    options.cluster = [this]() -> std::optional<replication::ClusterStatus> {
        if (cluster_ == nullptr) return {};
        return cluster_->cluster_status();
    };
    files_ = std::make_unique<FileSystem>(store(), *sequencer_, std::move(options),
                                          logging_.part("files"));
    return {};
}

Status FileSystemComponent::create_sequencer() {
    const bool is_configured = CFSGATE_TRY(is_member_store(store()));
    if (!is_configured || options_.local) {
        if (is_configured || exists(options_.state_directory + "/" + replication::kLineageFileName))
            replication::note_local_changes(store(), options_.state_directory, log_);
        if (!is_configured) {
            const Status provided = provide_cluster_id(store(), node_.start_time);
            if (!provided) log_->warn("cluster-id: {}", provided.error().detail);
        }
        store().recover_by_itself();
        sequencer_ = replication::make_local_sequencer(store(), system_wall_clock());
        return {};
    }
    if (!options_.cluster_mode_error.empty()) {
        return fail(Errno::Invalid, options_.cluster_mode_error);
    }
    if (!node_.address) return tl::unexpected(node_.address.error());
    CFSGATE_TRY(name_file_system(store(), log_));
    replication::ClusterOptions options;
    options.values = values_.get();
    options.deadline = options_.deadline;
    options.ack = options_.ack;
    options.run_directory = options_.run_directory;
    options.is_cold_start = !node_.is_handed_over;
    options.is_handing_over = [this] { return database_.may_hand_over(); };
    auto cluster = replication::make_cluster_sequencer(
        store(), startup_options(options_).store, std::move(options), logging_.part("cluster"));
    cluster->observe_purges(
        [this](std::string_view path, NodeId from) { purges_->order(path, from); });
    cluster_ = cluster.get();
    sequencer_ = std::move(cluster);
    return {};
}

void FileSystemComponent::stop() {
    if (sequencer_) sequencer_->stop();
    database_.stop();
    files_.reset();
    cluster_ = nullptr;
    sequencer_.reset();
    values_.reset();
    purges_.reset();
}

Status FileSystemComponent::report(responses::Status& status) const {
    status.mode =
        cluster_ == nullptr ? responses::DaemonMode::Local : responses::DaemonMode::Cluster;
    status.quorate = sequencer_->shows_quorum();
    status.sequencer = sequencer_->status();
    status.files = files_->counters();
    status.operations = Activity(*files_).operation_counts();
    status.locks = files_->locks().totals();
    return {};
}

}  // namespace cfsgate::gateway::daemon
