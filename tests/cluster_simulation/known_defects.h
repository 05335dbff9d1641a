// SPDX-License-Identifier: Apache-2.0
// Product faults that the simulator finds and that are not fixed yet. Each is a strict expected
// failure: the test fails if its example passes.
#pragma once

#include <string>
#include <vector>

namespace cfsgate::clients::simulation {

struct KnownDefect {
    std::string example;  ///< a scenario without its change number, such as "join/2/kill"
    /// A regular expression that is searched in "SCENARIO INVARIANT: DETAIL".
    std::string pattern;
};

inline std::vector<KnownDefect> known_defects() {
    return {
        // The QDevice stays suspended if its server is down or a member is unavailable, although
        // the command reports that all changes were rolled back.
        {"join/4-qdevice-offline/interrupt",
         R"(^(join|join-keep-guests|replace|leave)/\d-(deadqdevice|qdevice-(offline|forced|nossh)))"
         R"(\S* rollback: changed: n1 /etc/corosync/corosync.conf,)"},
        // A member's command that fails while it saves corosync.conf leaves its temporary file.
        {"join/2-qdevice/fail", R"(rollback: changed: (n\d /etc/pve/corosync.conf.new(, )?)+$)"},
        // The repeated command does not start the HA services on the node that was deleted.
        {"delnode/2-stopha/kill",
         R"(^delnode/\S*-stopha/\S* rerun: the HA services are stopped on n[2-5])"},
        // The rollback restarts corosync, which ends forced quorum, and does not say so.
        {"clean/2-forced/interrupt", R"(^clean/\S*-forced\S* rollback: changed: n1 quorum$)"},
        // Once corosync runs, a repeated `doctor --fix` does not start corosync-qdevice.
        {"doctor-fix/2-qdevice/kill", R"(^doctor-fix/\S* rerun: the QDevice does not vote for n1)"},
        // The rollback does not start corosync-qdevice again if the QDevice uses lms.
        {"leave/3-qdevice/fail",
         R"(^leave/[35]-\S*qdevice\S* rollback: changed: n\d corosync-qdevice$)"},
        // The rollback reloads corosync, which ends forced quorum.
        {"votes/2-forced/fail",
         R"(^votes/\S*-forced\S*/\S+ (quorum: |rerun: problem: this node has no quorum))"},
    };
}

}  // namespace cfsgate::clients::simulation
