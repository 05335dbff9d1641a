// SPDX-License-Identifier: Apache-2.0
// Decides whether an archive was unpacked over a newer state directory. No I/O.
//
// `state` names every segment before its first record is written, and every snapshot before it
// exists. So a crash leaves no newer data that `state` does not know, while an unpack does. A disk
// that ignores flushes could lose an update of `state`, so more evidence is required before anything
// is set aside.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace cfsgate::store {

/// The strongest sign of changes after those that `state` and its last segment describe.
enum class NewerData : std::uint8_t {
    None,
    NamedSnapshot,
    AutomaticSnapshot,
    ContiguousJournal,  ///< unannounced segments continue the journal without a gap
    JournalAfterGap,
};

struct UnpackEvidence {
    std::vector<std::string> files;  ///< files of a store that `state` does not account for
    NewerData newer = NewerData::None;
    bool clean = false;               ///< `state` records a clean stop
    bool has_manifest = false;        ///< `state` lists the snapshots; older releases do not
    bool overrun = false;             ///< the last segment continues after the recorded clean stop
    bool state_placed_later = false;  ///< by ctime, `state` arrived after those files
    bool complete = false;            ///< the remaining files rebuild the tree without loss
    bool tree_intact = false;         ///< tree.mdb has the checksum of the clean stop
};

enum class LeftoverAction : std::uint8_t {
    None,      ///< all files are treated as one store
    SetAside,  ///< the archive's state is served
    Refuse,    ///< the administrator must choose
};

struct LeftoverPlan {
    LeftoverAction action = LeftoverAction::None;
    std::vector<std::string> files;  ///< those that are not part of the archive
    std::string reason;              ///< for Refuse
};

LeftoverPlan plan_leftovers(const UnpackEvidence& evidence);

}  // namespace cfsgate::store
