// SPDX-License-Identifier: Apache-2.0
#include "store/changeset/plan.h"

#include <algorithm>
#include <utility>

#include "store/base/bytes.h"
#include "store/changeset/change_set.h"
#include "store/model/digest.h"
#include "store/model/operation_text.h"

namespace cfsgate::store {

std::string GuestChange::key() const {
    return std::to_string(vmid) + ":" + node + ":" + std::string(to_string(kind));
}

std::string_view to_string(GuestChange::Kind kind) {
    switch (kind) {
        case GuestChange::Kind::Settings: return "settings";
        case GuestChange::Kind::Snapshots: return "snapshots";
        case GuestChange::Kind::Disks: return "disks";
        case GuestChange::Kind::Recreated: return "recreated";
        case GuestChange::Kind::Deleted: return "deleted";
    }
    return "unknown";
}

std::string Plan::digest() const {
    Sha256 sum;
    for (const Step& step : steps) {
        if (std::holds_alternative<SetMtime>(step.operation)) continue;
        const OperationText text = describe(step.operation);
        ByteWriter out;
        for (const std::string& field : {text.what, text.path, text.detail}) out.put_sized(field);
        out.put_sized(step.expected ? to_hex(*step.expected) : "");
        sum.update(out.bytes());
        if (const auto* const write = std::get_if<WriteFile>(&step.operation))
            sum.update(write->data);
    }
    for (const PlanRefusal& refusal : refusals) sum.update(refusal.text);
    return to_hex(sum.finish());
}

std::ptrdiff_t Plan::content_steps() const {
    return std::ranges::count_if(
        steps, [](const Step& step) { return !std::holds_alternative<SetMtime>(step.operation); });
}

Plan make_plan(const PathListing& now, const PathListing& source, const Proposal& proposal,
               const ClusterFacts& facts) {
    Plan plan;
    ChangeSet changes{now, source, proposal, facts};
    review_proposal(changes, plan);
    name_effects(changes, plan);
    check_entries(changes, plan);
    plan.steps = order_changes(changes);
    return plan;
}

}  // namespace cfsgate::store
