// SPDX-License-Identifier: Apache-2.0
// One thing that somebody does to a daemon, its store or the store's files; and sequences of them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tests/random/fault.h"

namespace cfsgate::sequences {

struct Act {
    enum class Kind : std::uint8_t {
        // On the mount.
        Write,    ///< the whole file; creates it
        Append,   ///< to a file that is there
        WriteAt,  ///< in the middle of one
        Truncate,
        MakeDirectory,
        Remove,
        Rename,
        Touch,  ///< sets the time
        // By `cfsgate`, with the daemon.
        Mark,  ///< remembers the tree's version under `number`
        Restore,
        RestoreAll,
        RestoreTime,  ///< all, as it was when `number` was marked
        Purge,
        Snapshot,
        CreateSnapshot,
        DeleteSnapshot,
        Heal,  ///< one attempt of the store to recover from an I/O error
        // With or without a daemon.
        Backup,
        Export,
        // The daemon.
        Start,
        Stop,
        Kill,
        PowerCut,
        // By `cfsgate`, without a daemon.
        Repair,
        Recover,
        Import,
        // The store's files, while nobody uses them.
        Lose,
        Cut,
        Spoil,  ///< overwrites some bytes
        // With `config-db = keep` (admin_run.h).
        KeepConfigDb,  ///< the first action of such a sequence
        Save,          ///< writes a temporary file and renames it, as Proxmox VE does
        UpdateCopy,    ///< the daemon brings config.db up to date
        CopyDatabase,  ///< `number`: 0 cp, 1 .backup
        PutBack,       ///< `number`: 0 cp, 1 rm and cp, 2 .restore
        SetRow,        ///< UPDATE or INSERT
        DeleteRow,
        Vacuum,
        DeleteDatabase,  ///< `number`: 1 also deletes the WAL
        Archive,
        Unpack,  ///< the first `offset` thousandths; `size`: 1 cuts a file; `number`: 0 tar, 1 cp
        Choose,  ///< does what the last refusal suggests
        Acknowledge,
    };

    Kind kind = Kind::Write;
    std::string path = {};    ///< in the tree; of a file act: which kind of file
    std::string target = {};  ///< of a rename; the name of a snapshot, a backup or an export
    std::uint64_t number =
        0;                   ///< of a text or a mark; of a file act: which of them, from the newest
    std::uint64_t size = 0;  ///< bytes
    std::uint64_t offset = 0;  ///< of a write; of a file act: in thousandths of the file
    bool dry_run = false;      ///< of a restore or a repair
    Fault fault = {};

    friend bool operator==(const Act&, const Act&) = default;
};

/// Whether only a running daemon can do it.
bool needs_daemon(Act::Kind kind);

std::string_view name_of(Fault::Kind kind);

/// A line that parse_act() understands.
std::string to_text(const Act& act);
std::optional<Act> parse_act(std::string_view line);

/// The same seed gives the same acts. With an odd one files of the store are lost and damaged, too.
std::vector<Act> generate(std::uint64_t seed);
/// A sequence with `config-db = keep`.
std::vector<Act> generate_admin(std::uint64_t seed);

}  // namespace cfsgate::sequences
