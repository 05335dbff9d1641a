// SPDX-License-Identifier: Apache-2.0
// What the other members know of corosync.conf, and which of their texts is the newest. No I/O.
//
// A member has two texts. The stored one is in its /etc/pve, where only a quorate partition can
// write. The running one is newer after a rollback or a repair without quorum, and a corosync that
// starts with a lower version exits when it meets that member.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "store/base/result.h"

namespace cfsgate::clients {

/// A member's answer. What it cannot read is empty or 0, which means "unknown".
struct CorosyncFiles {
    std::string stored = {};
    std::string running = {};  ///< its own file, only if its corosync has loaded that
    std::uint64_t running_version = 0;
    bool quorate = false;
    std::string key = {};
    std::string previous_key = {};  ///< set during a key rotation
};

struct SurveyedMember {
    std::string name;
    std::string address;
    Result<CorosyncFiles> files;  ///< an error if it did not answer
};
using Survey = std::vector<SurveyedMember>;

struct SurveyedConfiguration {
    const SurveyedMember* member = nullptr;  ///< in the survey; it has answered
    std::uint64_t version = 0;
    std::string text;         ///< empty: a member runs this version, but it must not be copied
    bool is_running = false;  ///< otherwise it is stored
};

/// The members' configurations of the cluster that `own` belongs to, newest first. Within a
/// version, those of quorate members come first, and then running ones.
///
/// No quorum has confirmed a running text that is not stored. So it is not offered for copying if
/// it lacks the node `self`, or if its member has no quorum while another member has.
std::vector<SurveyedConfiguration> newest_first(const std::string& self, const std::string& own,
                                                const Survey& survey);

/// "NAME: ERROR" for each member that did not answer.
std::vector<std::string> survey_failures(const Survey& survey);

}  // namespace cfsgate::clients
