// SPDX-License-Identifier: Apache-2.0
#include "clients/diagnosis/mail_policy.h"

#include <algorithm>
#include <initializer_list>
#include <map>
#include <string_view>
#include <utility>

#include "clients/cluster/formats/lists.h"
#include "store/base/display.h"

namespace cfsgate::clients {
namespace {

constexpr std::uint32_t kRunsToConfirm = 3;
constexpr std::uint32_t kRunsOfReboot = 10;
/// The time for another node to announce that its delivery has failed.
constexpr std::uint32_t kRunsToTakeOver = 2;
constexpr std::uint32_t kEndsUntilFlapping = 2;
constexpr std::uint32_t kRunsToEndFlapping = 360;
constexpr std::uint32_t kRunsToForget = 1440;
/// Each member dates an event itself. If their clocks differ by more, each mails it.
constexpr std::int64_t kSecondsOfOneEvent = 5;

bool is_among(std::string_view id, std::initializer_list<std::string_view> ids) {
    return std::ranges::count(ids, id) > 0;
}

bool is_mailed(const health::Finding& finding) {
    return finding.is_problem() ||
           is_among(finding.id, {"backup-failed", "backup-old", "mass-deletion", "history-gap",
                                 "repeated-crashes", "feature-unsupported"});
}

/// The reboot of another node, or of the QNetd server, causes these for as long as it takes.
std::uint32_t runs_to_begin(const std::string& id) {
    return is_among(id, {"node-offline", "no-quorum", "not-in-sync", "no-majority",
                         "qdevice-not-voting", "pmxcfs-no-quorum"})
               ? kRunsOfReboot
               : kRunsToConfirm;
}

/// Whether the online member `node` has a finding with the same cause.
bool is_shared_with(const std::string& node, const health::Finding& finding,
                    const responses::Status& status) {
    // All members see these alike, and do not publish them.
    if (finding.node != status.node || finding.id == "no-quorum") return true;
    return std::ranges::any_of(status.findings, [&](const health::Finding& other) {
        if (other.reporter != node || other.id != finding.id) return false;
        if (is_among(finding.id, {"certificate-expiring", "start-fails", "corosync-conf-differs",
                                  "feature-unsupported"}))
            return other.summary == finding.summary;
        if (finding.time) {
            return other.time >= *finding.time - kSecondsOfOneEvent &&
                   other.time <= *finding.time + kSecondsOfOneEvent;
        }
        return is_among(finding.id, {"quorum-forced", "no-majority", "nearly-full", "link-down",
                                     "qdevice-not-voting", "reload-rejected", "reload-missing",
                                     "corosync-conf-lost", "newer-protocol"});
    });
}

/// The sender is the node concerned, or else the member with the lowest ID that has the finding.
bool is_left_to_another(const health::Finding& finding, const responses::Status& status) {
    return std::ranges::any_of(status.nodes(), [&](const responses::Node& node) {
        if (node.name == status.node || !contains(status.mail_senders, node.name)) return false;
        return node.name == finding.node ||
               (node.id < status.cluster->node_id && is_shared_with(node.name, finding, status));
    });
}

void mark_told(MailTopic& topic) {
    topic.told = std::max<std::uint64_t>(topic.told, topic.summaries.size());
    topic.seen = 0;
    topic.is_due = false;
}

void count_presence(MailTopic& topic, const health::Findings& findings,
                    const responses::Status& status, std::int64_t now) {
    // Each of these notices is an event with its own summary. A new one is not the old one
    // flapping.
    if (is_among(topic.id,
                 {"mass-deletion", "data-set-aside", "history-gap", "feature-unsupported"})) {
        const auto known = std::ranges::count_if(
            findings, [&](const auto& one) { return contains(topic.summaries, one.summary); });
        topic.told = std::min(topic.told, static_cast<std::uint64_t>(known));
    }
    if (topic.told == 0 && topic.seen == 0) topic.since = now;
    topic.missed = 0;
    topic.summaries.clear();
    for (const health::Finding& finding : findings) topic.summaries.push_back(finding.summary);
    if (findings.size() <= topic.told) return;
    ++topic.seen;
    if (!std::ranges::all_of(findings,
                             [&](const auto& one) { return is_left_to_another(one, status); })) {
        topic.is_due = topic.is_due || topic.seen >= runs_to_begin(topic.id);
    } else if (topic.seen >= runs_to_begin(topic.id) + kRunsToTakeOver) {
        mark_told(topic);
    }
}

bool is_over(const MailTopic& topic) {
    const bool is_flapping = topic.is_mailed_here && topic.ends >= kEndsUntilFlapping;
    return topic.missed >= (is_flapping ? kRunsToEndFlapping : kRunsToConfirm);
}

class MailDraft {
public:
    void add_beginning(const MailTopic& topic, const health::Findings& findings) {
        if (!contains(begun_, topic.id)) begun_.push_back(topic.id);
        for (const health::Finding& finding : findings) {
            lines_.push_back(heading(finding.is_problem() ? "Problem" : "Warning", topic));
            lines_.push_back("  " + finding.summary);
            if (!finding.remedy.empty()) lines_.push_back("  " + finding.remedy);
            lines_.emplace_back();
        }
        if (topic.ends < kEndsUntilFlapping) return;
        lines_.push_back("This keeps returning. Its end is mailed only after " +
                         counted(kRunsToEndFlapping / 60, "hour") + " without it.");
        lines_.emplace_back();
    }

    /// Repeats the findings, because the first message can have been lost with /etc/pve.
    void add_end(const MailTopic& topic) {
        if (!contains(ended_, topic.id)) ended_.push_back(topic.id);
        lines_.push_back(heading("Resolved", topic));
        for (const std::string& summary : topic.summaries) lines_.push_back("  Was: " + summary);
        lines_.emplace_back();
    }

    std::optional<Mail> finish(const std::string& node, const std::vector<std::string>& open) {
        if (lines_.empty()) return {};
        std::vector<std::string> parts;
        if (!begun_.empty()) parts.push_back(joined(begun_));
        if (!ended_.empty()) parts.push_back("resolved: " + joined(ended_));
        if (!open.empty()) lines_.push_back("Also open: " + joined(open));
        lines_.push_back("For the current state, run on " + node + ": cfsgate status");
        return Mail{"cfsgate on " + node + ": " + joined(parts, "; "), std::move(lines_)};
    }

private:
    static std::string heading(const std::string& label, const MailTopic& topic) {
        return label + ": " + topic.id + ", first seen " + time_text(topic.since);
    }

    std::vector<std::string> begun_;
    std::vector<std::string> ended_;
    std::vector<std::string> lines_;
};

}  // namespace

MailPlan plan_mail(MailTopics topics, const responses::Status& status, const health::Report& own,
                   std::int64_t now) {
    std::map<std::pair<std::string, std::string>, health::Findings> current;
    for (const MailTopic& topic : topics) current[{topic.id, topic.node}] = {};
    for (const health::Finding& finding : own.findings()) {
        if (!is_mailed(finding)) continue;
        const std::string node = finding.node == status.node ? "" : finding.node;
        if (!current.contains({finding.id, node})) topics.push_back({finding.id, node});
        current[{finding.id, node}].push_back(finding);
    }
    MailPlan plan;
    MailDraft draft;
    std::vector<std::string> open;
    for (MailTopic& topic : topics) {
        const health::Findings& findings = current[{topic.id, topic.node}];
        const bool is_owed = topic.is_mailed_here || topic.is_due;
        if (!findings.empty()) {
            count_presence(topic, findings, status, now);
        } else if ((topic.told == 0 && !is_owed) || own.has_verdict(topic.id, topic.node)) {
            ++topic.missed;
        }
        plan.unsent.push_back(topic);
        if (is_over(topic)) {
            if (is_owed) draft.add_end(topic);
            topic = {.id = topic.id,
                     .node = topic.node,
                     .missed = topic.missed,
                     .ends = topic.ends + (is_owed ? 1 : 0)};
            if (topic.ends == 0 || topic.missed >= kRunsToForget) continue;
        } else if (topic.is_due && !findings.empty()) {
            draft.add_beginning(topic, findings);
            mark_told(topic);
            topic.is_mailed_here = true;
        } else if (!findings.empty()) {
            open.push_back(topic.id);
        }
        plan.sent.push_back(topic);
    }
    plan.mail = draft.finish(status.node, open);
    return plan;
}

}  // namespace cfsgate::clients
