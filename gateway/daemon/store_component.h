// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <memory>
#include <string>

#include "gateway/daemon/mass_deletions.h"
#include "gateway/daemon/options.h"
#include "gateway/daemon/startup/database.h"
#include "gateway/lifecycle/component.h"
#include "store/base/log.h"

namespace cfsgate::gateway::daemon {

/// The open store and its copy in config.db.
class StoreComponent final : public Component {
public:
    /// Borrows `options` and `phase`.
    StoreComponent(std::unique_ptr<Database> database, const Options& options,
                   std::string node_name, std::atomic<const char*>& phase, Logger log);

    /// Until stop().
    Database& database() const { return *database_; }

    const char* name() const override { return "the store"; }
    void stop() override;
    Status report(responses::Status& status) const override;

private:
    std::unique_ptr<Database> database_;
    const Options& options_;
    const std::string node_name_;
    std::atomic<const char*>& phase_;
    const Logger log_;
    mutable MassDeletions mass_deletions_;
};

}  // namespace cfsgate::gateway::daemon
