// SPDX-License-Identifier: Apache-2.0
#include "store/recovery/leftover_plan.h"

namespace cfsgate::store {

LeftoverPlan plan_leftovers(const UnpackEvidence& evidence) {
    const auto move_aside = [&] {
        return LeftoverPlan{LeftoverAction::SetAside, evidence.files, {}};
    };
    const auto refuse = [&](const char* reason) {
        return LeftoverPlan{LeftoverAction::Refuse, evidence.files, reason};
    };
    const bool complete = evidence.complete && !evidence.overrun;
    if (evidence.newer == NewerData::None && !evidence.overrun) {
        // Files of another store, or older history. The current state is the same without them.
        const bool unpacked = !evidence.files.empty() && evidence.state_placed_later && complete;
        return unpacked ? move_aside() : LeftoverPlan{};
    }
    // `state`, tree.mdb and the journal all show the same clean stop. No crash can undo all three.
    if (evidence.clean && evidence.tree_intact && complete) return move_aside();
    if (!evidence.state_placed_later) {
        if (evidence.newer != NewerData::JournalAfterGap) return {};
        return refuse("the journal has a gap, and the file times do not confirm an unpack");
    }
    if (!complete) return refuse("the archive is incomplete");
    if (evidence.newer == NewerData::ContiguousJournal) {
        return refuse("the newer files continue the journal without a gap");
    }
    if (evidence.newer == NewerData::AutomaticSnapshot && !evidence.has_manifest) {
        return refuse("a power failure can also leave a snapshot that is ahead of the journal");
    }
    return move_aside();
}

}  // namespace cfsgate::store
