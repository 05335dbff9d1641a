// SPDX-License-Identifier: Apache-2.0
// Decides what is mailed, when, and by which node. It does no I/O.
//
// Time is counted in runs of the health timer, so neither a changed clock nor the time that a host was
// off makes a finding due. Flapping delays the message about an end, never that about a beginning, so
// the last message does not call a lasting problem resolved. A finding ends only when its check has
// reached a verdict without it (health::Report).
//
// Each check ends as passed, failed or not checked. A finding is *resolved* only when its check
// passes, you acknowledge it, or its subject is gone, such as a removed node. For example,
// `backup-failed` stays open while the next job runs, `link-down` while a peer is offline, and
// `replica-differed` until the next verification. Nothing is resolved while the daemon is stopped.
//
// A flapping problem sends five messages, and then at most two in six hours. A node does not repeat
// its messages after a reboot, but another member can mail a shared problem meanwhile. A new
// `mass-deletion`, `data-set-aside`, `history-gap` or `feature-unsupported` does not count as
// flapping.
//
// A problem that members share is mailed by the one with the lowest node ID that can send mail, and
// a fork by the node that keeps it. That node also mails the end. Each side of a partition mails
// for itself, and so does each shadow. A failed backup is a problem of its own node.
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
