// SPDX-License-Identifier: Apache-2.0
// The run of cfsgate-health.timer. clients/diagnosis/mail_policy.h decides what it mails.
#include <algorithm>
#include <ctime>
#include <string>

#include "clients/cli/settings.h"
#include "clients/commands/command_table.h"
#include "clients/diagnosis/host_findings.h"
#include "clients/diagnosis/mail_policy.h"
#include "clients/diagnosis/ssh_findings.h"
#include "clients/diagnosis/unreachable.h"
#include "clients/host/host_names.h"
#include "clients/instance/status_client.h"
#include "clients/terminal/output.h"
#include "gateway/health/host_record.h"

namespace cfsgate::clients {
namespace {

constexpr Option kTestMail{.name = "test", .help = "only send a test message"};

Result<int> send_test_mail(const std::string& recipient) {
    if (recipient == kMailOff) return fail(Errno::Invalid, "cannot send a test: mail-to is off");
    const std::string node = host_name();
    CFSGATE_TRY(send_mail(recipient,
                          {"cfsgate on " + node + ": test",
                           {"This is a test of the mail that reports problems on " + node + "."}}));
    print_line("sendmail has accepted a test message for " + recipient + "; check that it arrives");
    return kOk;
}

/// A brief failure during `doctor` must not remain a problem, and only a login can end a mailed
/// one.
bool needs_ssh_check(const std::string& control, const responses::Status& status,
                     const MailTopics& topics) {
    if (!status.cluster) return false;
    health::Report recorded(status.node);
    check_recorded_ssh_logins(control, status, recorded);
    const bool is_open = std::ranges::any_of(
        topics, [](const MailTopic& topic) { return topic.id == "ssh-failed" && topic.told > 0; });
    return std::ranges::any_of(recorded.findings(), &health::Finding::is_problem) ||
           (is_open && !recorded.has_verdict("ssh-failed"));
}

health::Report check_this_host(const Arguments& arguments, const StatusAnswer& answer,
                               const MailTopics& topics) {
    if (!answer.status) {
        health::Report report(host_name());
        report.add(diagnose_unreachable(arguments.control, answer.error));
        return report;
    }
    const responses::Status& status = *answer.status;
    // This replaces the records.
    if (needs_ssh_check(arguments.control, status, topics))
        check_ssh_logins(arguments, *status.cluster);
    return assess_own_node(arguments.control, status);
}

Status mail_changes(const Arguments& arguments, MailState& state, const responses::Status& status,
                    const health::Report& own) {
    const std::string recipient = arguments.text(kMailTo);
    CFSGATE_TRY(check_recipient(recipient));
    const MailPlan plan = plan_mail(state.topics, status, own, std::time(nullptr));
    if (plan.mail) {
        // If the state cannot be saved, every run would send the message.
        CFSGATE_TRY(save_mail_state(arguments.control, state, plan.unsent));
        CFSGATE_TRY(send_mail(recipient, *plan.mail));
    }
    return save_mail_state(arguments.control, state, plan.sent);
}

/// Each write wakes the daemon, so a record that has not changed is only renewed.
Status record_mail_result(const std::string& control, bool is_on, const Status& mailed) {
    if (!mailed) {
        return health::record_findings(
            control, health::kMailJob,
            {make_finding(health::warning("mail-failed", "mail"),
                          "Problems cannot be mailed: " + mailed.error().detail,
                          "Fix the cause; the mail is retried every minute. To test it: `cfsgate "
                          "notify --test`")});
    }
    const std::string context = is_on ? health::kMailReady : "";
    const responses::FindingRecord last = health::read_record(control, health::kMailJob);
    const bool is_fresh = health::seconds_since_boot() - last.time < health::kMailRenewalSeconds;
    if (last.findings.empty() && last.context == context && (is_fresh || !is_on)) return {};
    return health::record_findings(control, health::kMailJob, {}, context);
}

Result<int> run_notify(const Arguments& arguments) {
    if (arguments.has(kTestMail)) return send_test_mail(arguments.text(kMailTo));
    // A run directory that cannot take the lock file is a reason to send mail, not to give up.
    const auto lock = health::mark_running(arguments.control + ".mail-lock", true);
    if (!lock && lock.error().code == Errno::TryAgain) {
        print_line("Another check is in progress.");
        return kOk;
    }
    const bool is_on = arguments.text(kMailTo) != kMailOff && find_sendmail();
    MailState state = is_on ? load_mail_state(arguments.control) : MailState();
    StatusAnswer answer = ask_status(arguments);
    const health::Report own = check_this_host(arguments, answer, state.topics);
    if (!answer.status) answer.status.emplace().node = host_name();
    const Status mailed = is_on ? mail_changes(arguments, state, *answer.status, own) : Status();
    const Status recorded = record_mail_result(arguments.control, is_on, mailed);
    if (!mailed) return fail(mailed.error().code, "cannot send mail: " + mailed.error().detail);
    CFSGATE_TRY(recorded);
    return kOk;
}

}  // namespace

const DeclaredCommand kNotifyCommand({
    .name = "notify",
    .summary = "Mail the problems that have begun or ended",
    .description = "Checks this node as cfsgate status does, and mails lasting changes through "
                   "sendmail. cfsgate-health.timer runs this every minute. Exits with 1 if a "
                   "message cannot be sent, but not because of a finding.",
    .examples = {"cfsgate notify --test"},
    .options = {kTestMail, kMailTo},
    .run = run_notify,
    .common = Common::Places,
    .use = {.reach = Reach::Host, .in_shadow = InShadow::Allowed, .gives_up = true},
});

}  // namespace cfsgate::clients
