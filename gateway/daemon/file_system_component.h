// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>

#include "gateway/control/purge_worker.h"
#include "gateway/daemon/logging.h"
#include "gateway/daemon/node.h"
#include "gateway/daemon/options.h"
#include "gateway/daemon/startup/database.h"
#include "gateway/file_system/file_system.h"
#include "gateway/lifecycle/component.h"
#include "replication/cluster_sequencer.h"
#include "replication/sequencer.h"
#include "replication/values/values.h"

namespace cfsgate::gateway::daemon {

/// Everything between the store and the front ends: the sequencer, node status data, history purges
/// and the file system layer.
class FileSystemComponent final : public Component {
public:
    /// Borrows all of them.
    FileSystemComponent(Database& database, const Options& options, const NodeIdentity& node,
                        Logging& logging);

    /// Without a sequencer, selects local or cluster mode. The accessors are valid from its success
    /// until stop().
    Status start(std::unique_ptr<replication::Sequencer> sequencer = {});

    store::Store& store() const { return database_.store(); }
    FileSystem& files() const { return *files_; }
    replication::Sequencer& sequencer() const { return *sequencer_; }
    /// The same sequencer, not yet started; null in local mode.
    replication::ClusterSequencer* cluster() const { return cluster_; }
    replication::Values& values() const { return *values_; }
    PurgeWorker& purges() const { return *purges_; }

    const char* name() const override { return "the file system layer"; }
    void stop() override;
    Status report(responses::Status& status) const override;

private:
    Status create_sequencer();

    Database& database_;
    const Options& options_;
    const NodeIdentity& node_;
    Logging& logging_;
    const Logger log_;
    std::unique_ptr<PurgeWorker> purges_;
    std::unique_ptr<replication::Values> values_;
    std::unique_ptr<replication::Sequencer> sequencer_;
    replication::ClusterSequencer* cluster_ = nullptr;
    std::unique_ptr<FileSystem> files_;
};

}  // namespace cfsgate::gateway::daemon
