// SPDX-License-Identifier: Apache-2.0
// The startup decision: a pure function from facts to a plan. A start executes the plan, and
// --check-start prints it. docs/internals/daemon.md has it as a table.
#pragma once

#include <cstdint>

#include "gateway/daemon/startup/startup_options.h"
#include "store/config_db/known_config_db.h"
#include "store/config_db/startup_choice.h"

namespace cfsgate::gateway::daemon {

enum class StoreCondition : std::uint8_t {
    Missing,
    Usable,     ///< as far as is known without opening it
    Corrupt,    ///< it cannot be opened
    Ambiguous,  ///< an archive was unpacked over it, and it is unclear which files are meant
};

struct StartupFacts {
    ConfigDbUse use = ConfigDbUse::Import;
    store::StartupChoice choice = store::StartupChoice::None;
    /// The choice comes from `cfsgate choose` and applies once. --use may have been left in a unit
    /// file, so it never discards changes in favor of an unchanged config.db.
    bool is_choice_recorded = false;

    StoreCondition store = StoreCondition::Missing;
    store::ConfigDbChange config_db = store::ConfigDbChange::Missing;
    bool is_config_db_invalid = false;  ///< false if it did not have to be read
    bool has_exact_copy = false;        ///< the last stop was clean and left config.db up to date
    bool has_written_copy = false;      ///< the store recorded that it had written config.db
    bool expects_no_config_db = false;  ///< the store was created or chosen without one
    bool is_join_interrupted = false;

    bool has_corosync_conf = false;  ///< corosync is configured, and --local is not given
    bool inherits_mount = false;
    bool is_tree_standalone = false;  ///< used, and without corosync.conf; see needs_tree_fact()
};

enum class StartupAction : std::uint8_t {
    Serve,         ///< the store as it is
    Import,        ///< a new store from config.db; an existing store is set aside
    Merge,         ///< the store, plus the edits made in config.db
    Replace,       ///< config.db's tree in the existing store, after a snapshot
    StartEmpty,    ///< a new, empty store; an existing store is set aside
    ResetForJoin,  ///< an empty tree in the existing store, after a snapshot
    Refuse,
};

enum class StartupRefusal : std::uint8_t {
    None,
    NoStore,     ///< the store was chosen but does not exist
    NoConfigDb,  ///< config.db was chosen but does not exist
    CorruptStore,
    AmbiguousStore,
    InvalidConfigDb,
    Conflict,       ///< config.db changed, and `config-db = import` does not apply changes
    AmbiguousJoin,  ///< config.db may have been deleted to join a cluster
};

struct StartupPlan {
    StartupAction action = StartupAction::Serve;
    StartupRefusal refusal = StartupRefusal::None;
    /// With Serve: config.db is a corrupt copy, or the administrator chose the store over a changed
    /// or missing one.
    bool overrides_config_db = false;

    friend bool operator==(const StartupPlan&, const StartupPlan&) = default;
};

StartupPlan plan_startup(const StartupFacts& facts);

/// Whether `is_tree_standalone`, which is costly to find out, affects the plan.
bool needs_tree_fact(StartupFacts facts);
/// Whether `is_config_db_invalid` can affect the plan, also if the store turns out to be corrupt.
bool needs_config_db_content(const StartupFacts& facts);

}  // namespace cfsgate::gateway::daemon
