// SPDX-License-Identifier: Apache-2.0
#include "clients/text/shadow_status.h"

#include <cstdint>

#include "clients/text/listing.h"

namespace cfsgate::clients {
namespace {

std::string shadow_count(std::uint64_t count, const char* noun) {
    return std::to_string(count) + " " + noun + (count == 1 ? "" : "s");
}

}  // namespace

std::string shadow_fact(const responses::Shadow& shadow) {
    return shadow_count(shadow.changes, "change") + " followed since " + time_text(shadow.since) +
           ", " + shadow_count(shadow.differences, "difference") + ", " +
           shadow_count(shadow.gaps, "gap");
}

Trouble deleted_wal_trouble() {
    return {"pmxcfs writes to a deleted WAL, and loses its latest changes if it crashes",
            "To fix this, run: systemctl restart pve-cluster", true};
}

std::vector<Trouble> shadow_troubles(const responses::Status& status) {
    std::vector<Trouble> found;
    if (!status.shadow) return found;
    if (status.shadow->failure) {
        found.push_back({"The shadow is not recording: " + *status.shadow->failure,
                         "Fix the cause; recording resumes automatically"});
    }
    if (status.shadow->is_wal_deleted) found.push_back(deleted_wal_trouble());
    if (status.shadow->differences > 0) {
        found.push_back(
            {"cfsgate's result differed from pmxcfs's for " +
                 shadow_count(status.shadow->differences, "change"),
             "The history is not affected; please report the output of cfsgate shadow status",
             true});
    }
    return found;
}

}  // namespace cfsgate::clients
