// SPDX-License-Identifier: Apache-2.0
// Decides what is mailed, when, and by which node. It does no I/O.
//
// Time is counted in runs of the health timer, so neither a changed clock nor the time that a host was
// off makes a finding due. Flapping delays the message about an end, never that about a beginning, so
// the last message does not call a lasting problem resolved. A finding ends only when its check has
// reached a verdict without it (health::Report).
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "clients/diagnosis/mail_state.h"
#include "clients/host/sendmail.h"
#include "gateway/health/findings.h"

namespace cfsgate::clients {

struct MailPlan {
    std::optional<Mail> mail;
    MailTopics
        unsent;       ///< the next state if the mail is not accepted; the next run then repeats it
    MailTopics sent;  ///< the next state otherwise
};

/// One run. `own`: this node's checks. If no daemon responds, `status` has only the node's name.
MailPlan plan_mail(MailTopics topics, const responses::Status& status, const health::Report& own,
                   std::int64_t now);

}  // namespace cfsgate::clients
