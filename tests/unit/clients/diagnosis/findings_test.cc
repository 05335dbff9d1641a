// SPDX-License-Identifier: Apache-2.0
// Every finding of the reference, as status, doctor, the metric and the console show it.
#include "gateway/health/findings.h"

#include <algorithm>
#include <fstream>
#include <map>
#include <set>
#include <string>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "clients/console/calls.h"
#include "clients/diagnosis/doctor_checks.h"
#include "clients/diagnosis/host_findings.h"
#include "clients/diagnosis/mail_policy.h"
#include "clients/terminal/status.h"
#include "gateway/control/metrics_text.h"
#include "gateway/health/host_record.h"
#include "store/base/files.h"
#include "store/base/quoting.h"
#include "tests/support/temp_directory.h"
#include "tests/support/vectors.h"

namespace cfsgate::clients {
namespace {

using nlohmann::json;
using ::testing::Contains;
using ::testing::HasSubstr;

/// A healthy member n1 of two, changed by `patch`.
responses::Status status_of_member(const std::string& patch) {
    json status = json::parse(R"({
        "node": "n1", "mode": "cluster", "version": "1", "service": "pve-cluster",
        "time": 1000000, "started": 1, "tree": {"entries": 1, "entries_max": 100},
        "cluster": {"node_id": 1, "quorate": true, "config_version": 4,
            "corosync_conf": {"config_version": 4},
            "nodes": [{"id": 1, "name": "n1", "online": true}, {"id": 2, "name": "n2", "online": true}],
            "votes": {"expected": 2, "configured": 2, "total": 2, "needed": 2}}})");
    status["cluster"]["configuration"]["state"] = identifier(responses::GroupState::InSync);
    status.merge_patch(json::parse(patch));
    return responses::decode_status(status);
}

std::map<std::string, std::string> patches_by_finding() {
    const auto cluster = [](const std::string& part) { return R"({"cluster": {)" + part + "}}"; };
    const auto mismatch = [&](const std::string& part) {
        return cluster(R"("conf_mismatch": {"path": "/c", )" + part + "}");
    };
    const std::string qdevice = R"("corosync_conf": {"qdevice_host": "192.0.2.9"})";
    return {
        {"store-failed", R"({"store": {"failure": "no disk"}})"},
        {"write-failed", R"({"store": {"trouble": "no space"}})"},
        {"disk-low", R"({"store": {"free_bytes": 0, "capacity_bytes": 1000000000}})"},
        {"store-in-memory", R"({"store": {"in_memory": true}})"},
        {"mass-deletion", R"({"notices": [{"id": "x", "kind": "mass-deletion", "message": "A"}]})"},
        {"history-gap", R"({"notices": [{"id": "x", "kind": "history-gap"}]})"},
        {"repeated-crashes", R"({"notices": [{"id": "x", "kind": "repeated-crashes"}]})"},
        {"feature-unsupported", R"({"notices": [{"id": "x", "kind": "feature-unsupported"}]})"},
        {"nearly-full", R"({"tree": {"entries": 95}})"},
        {"data-set-aside", R"({"notices": [{"id": "x", "message": "Replaced"}]})"},
        {"config-db-outdated", R"({"config_db": {"failure": "no space"}})"},
        {"config-db-edited", R"({"config_db": {"edited": true}})"},
        {"config-db-unmerged", R"({"config_db": {"unmerged": "waiting"}})"},
        {"history-not-condensed", R"({"history": {"failure": "no space"}})"},
        {"audit-log-stalled", R"({"audit_log": {"failure": "no journal"}})"},
        {"audit-log-incomplete", R"({"audit_log": {"dropped": 1}})"},
        {"history-short", R"({"history": {"short": true}})"},
        {"trial-pending", R"({"other_trials": [{"node": "n2", "seconds_left": 9}]})"},
        {"trial-overdue", R"({"trial": {"failure": "no quorum"}})"},
        {"trial-rolled-back", R"({"other_trials": [{"node": "n2", "rolled_back": 9}]})"},
        {"shadow-not-recording", R"({"shadow": {"failure": "no database"}})"},
        {"shadow-differs", R"({"shadow": {"differences": 1}})"},
        {"pmxcfs-wal-deleted", R"({"shadow": {"is_wal_deleted": true}})"},
        {"internal-error", R"({"internal_errors": 1})"},
        {"descriptors-low", R"({"free_descriptors": 63})"},
        {"status-unreadable", R"({"pid": "x"})"},
        {"nfs-unavailable", R"({"nfs": {"on": false, "why": "port 2049 is taken"}})"},
        {"nfs-mount-stale",
         R"({"nfs": {"enabled": false, "stale_mounts": [{"port": 2049, "point": "/mnt"}]}})"},
        {"9p-unavailable", R"({"9p": {"on": false, "why": "no socket"}})"},
        {"mount-unresponsive", R"({"probe": {"ok": false}})"},
        {"certificate-expiring", R"({"certificates": [{"path": "a.pem", "end": 1000001}]})"},
        {"probes-outdated", R"({"probes_age": 181})"},
        {"network-unstable", cluster(R"("ring": {"retransmits": {"recent": 12}})")},
        {"backup-old", R"({"backup": {"time": 1}})"},
        {"local-mode", R"({"mode": "local", "has_corosync_conf": true, "cluster": null})"},
        {"guests-unowned", R"({"unowned_guests": [{"node": "old", "count": 1}]})"},
        {"not-a-member", cluster(R"("corosync_conf": {"lists_this_node": false})")},
        {"no-quorum", cluster(R"("quorate": false)")},
        {"quorum-forced", cluster(R"("votes": {"expected": 1})")},
        {"node-offline", cluster(R"("nodes": [{"id": 1, "online": true}, {"name": "n2"}])")},
        {"node-misnamed", cluster(R"("nodes": [{"id": 1, "name": "n11"}])")},
        {"newer-protocol", cluster(R"("values": {"newer_protocol": true})")},
        {"not-in-sync", cluster(R"("configuration": {"state": "left"})")},
        {"apply-lag", cluster(R"("apply_lag_ms": 6000)")},
        {"corosync-unresponsive", cluster(R"("corosync_wait_ms": 11000)")},
        {"writes-stalled", R"({"sequencer": {"oldest_waiting_ms": 11000}})"},
        {"replica-differed", cluster(R"("last_verification": {"equal": false})")},
        {"no-majority", cluster(R"("requires_majority": true, "ack_limit": "too_few_daemons")")},
        {"unmerged-changes", cluster(R"("forks": [{"id": "f", "node": 2, "winner": 1}])")},
        {"guest-running-twice", cluster(R"("stray_guests": [{"vmid": 100, "node": 2}])")},
        {"stays-out", cluster(R"("excluded_by": [2])")},
        {"link-down", cluster(R"("links": [{"node": 2, "link": 1, "failed": true}])")},
        {"qdevice-stopped", cluster(qdevice)},
        {"qdevice-not-voting",
         cluster(qdevice + R"(, "votes": {"device_flags": {"alive": true}})")},
        {"reload-rejected", cluster(R"("reload_rejected": true)")},
        {"reload-missing", cluster(R"("config_version": 3)")},
        {"corosync-conf-lost", mismatch(R"("is_stored_empty": true)")},
        {"corosync-conf-unreadable", mismatch(R"("error": "missing")")},
        {"corosync-conf-foreign", mismatch(R"("local_cluster": "a", "stored_cluster": "b")")},
        {"corosync-conf-differs", mismatch(R"("local_version": 4, "stored_version": 4)")},
    };
}

TEST(FindingsTest, StatusDoctorTheMetricAndTheConsoleAgreeOnEachOne) {
    ASSERT_TRUE(health::find_problems(status_of_member("{}")).empty());
    for (const auto& [id, patch] : patches_by_finding()) {
        SCOPED_TRACE(id);
        responses::Status status = status_of_member(patch);
        status.findings = health::find_problems(status);
        ASSERT_EQ(status.findings.size(), 1U);
        const health::Finding& finding = status.findings[0];
        EXPECT_EQ(finding.id, id);
        EXPECT_EQ(finding.remedy.find('`'), std::string::npos);
        for (const std::string& command : finding.commands) {
            EXPECT_THAT(finding.remedy, HasSubstr(command));
            EXPECT_THAT(
                command,
                testing::MatchesRegex(
                    "(cfsgate|systemctl|journalctl|corosync-cfgtool|cp|lxc-stop) .*[^ .,;]"));
        }
        const std::string severity(identifier(finding.severity));

        const auto lines = status_lines(status, status.findings);
        EXPECT_EQ(lines.at(0), finding.is_problem() ? "n1: 1 problem" : "n1: healthy");
        EXPECT_THAT(lines.at(1), HasSubstr(finding.text()));

        auto checks = list_daemon_checks(status, status.findings);
        std::erase_if(checks, [](const health::Finding& one) { return one.id.empty(); });
        ASSERT_EQ(checks.size(), 1U);
        EXPECT_EQ(responses::encode(checks[0]), responses::encode(finding));

        EXPECT_THAT(gateway::daemon::metrics_text(status),
                    HasSubstr("\ncfsgate_finding{id=\"" + id + "\",severity=\"" + severity +
                              "\",node=\"" + finding.node + "\"} 1\n"));

        json response = responses::encode(status);
        if (id == "status-unreadable") response["pid"] = "x";
        response.erase("findings");  // as from an earlier release
        EXPECT_EQ(console::response_for_page("/nonexistent", {{"command", "status"}}, response)
                      .at("findings"),
                  responses::encode(status.findings));
    }
}

/// With these facts, each check of a member can pass.
constexpr const char* kAllFacts = R"({
    "store": {"free_bytes": 900000000, "capacity_bytes": 1000000000}, "free_descriptors": 900,
    "probe": {"ok": true}, "certificates": [], "backup": {"time": 999000},
    "cluster": {"links": [], "last_verification": {"equal": true}}})";
constexpr const char* kLeftCluster = R"({"cluster": null, "mode": "local"})";

responses::Status checkable_status(const std::string& patch = "{}") {
    json status = responses::encode(status_of_member(kAllFacts));
    status.merge_patch(json::parse(patch));
    return responses::decode_status(status);
}

/// The timer of n1, whose messages are all accepted.
class Mailbox {
public:
    /// The subjects of an hour.
    std::string subjects(const health::Report& report) {
        responses::Status status;
        status.node = "n1";
        std::string text;
        for (int minute = 0; minute < 60; ++minute) {
            const MailPlan plan = plan_mail(topics_, status, report, 1000);
            topics_ = plan.sent;
            if (plan.mail) text += plan.mail->subject + "\n";
        }
        return text;
    }
    bool resolves(const std::string& id, const health::Report& report) {
        const std::string text = subjects(report);
        return text.find(id, text.find("resolved: ")) != std::string::npos;
    }

private:
    MailTopics topics_;
};

/// States of a responding daemon in which a finding is missing because it cannot be checked.
std::multimap<std::string, std::string> obstacles_by_finding() {
    const auto cluster = [](const std::string& part) { return R"({"cluster": {)" + part + "}}"; };
    const std::string no_quorum = cluster(R"("quorate": false)");
    const std::string syncing = cluster(R"("configuration": {"state": "joining"})");
    const std::string disconnected =
        cluster(R"("quorate": false, "configuration": {"state": "disconnected"})");
    const std::string unsettled = cluster(R"("corosync_conf": {"modified": 999999})");
    const std::string offline = cluster(R"("links": [{"node": 2, "link": 1}], "nodes": [
        {"id": 1, "name": "n1", "online": true}, {"id": 2, "name": "n2"}])");
    const std::string qdevice = R"("corosync_conf": {"qdevice_host": "192.0.2.9"})";
    const std::string local = R"({"cluster": null, "mode": "local", "has_corosync_conf": true})";
    const std::string notice = R"({"notices": [{"kind": "unreadable"}]})";
    return {
        {"write-failed", R"({"store": {"failure": "no disk"}})"},
        {"writes-stalled", no_quorum},
        {"disk-low", R"({"store": {"free_bytes": null}})"},
        {"mass-deletion", notice},
        {"history-gap", notice},
        {"repeated-crashes", notice},
        {"feature-unsupported", notice},
        {"trial-overdue", R"({"trial": {"seconds_left": 0}})"},
        {"descriptors-low", R"({"free_descriptors": null})"},
        {"mount-unresponsive", R"({"probe": null})"},
        {"certificate-expiring", R"({"certificates": null})"},
        {"backup-old", R"({"backup": {"time": 1}, "started": 999999})"},
        {"guests-unowned", no_quorum},
        {"not-a-member", local},
        {"node-misnamed", cluster(R"("nodes": [])")},
        {"no-quorum", local},
        {"no-quorum", cluster(R"("quorate": false, "is_foreign": true)")},
        {"quorum-forced", no_quorum},
        {"node-offline", no_quorum},
        {"node-offline", cluster(R"("nodes": [])")},
        {"newer-protocol", disconnected},
        {"not-in-sync", local},
        {"corosync-unresponsive", disconnected},
        {"replica-differed", cluster(R"("last_verification": null)")},
        {"no-majority", cluster(R"("requires_majority": true, "quorate": false)")},
        {"unmerged-changes", offline},
        {"guest-running-twice", offline},
        {"stays-out", syncing},
        {"link-down", offline},
        {"link-down", cluster(R"("links": null)")},
        {"link-down", unsettled},
        {"qdevice-stopped", cluster(qdevice + R"(, "votes": null)")},
        {"qdevice-not-voting", cluster(qdevice)},
        {"reload-rejected", disconnected},
        {"reload-missing", unsettled},
        {"reload-missing", cluster(R"("reload_rejected": true)")},
        {"corosync-conf-lost", syncing},
        {"corosync-conf-unreadable", syncing},
        {"corosync-conf-foreign", syncing},
        {"corosync-conf-differs", syncing},
    };
}

TEST(FindingsTest, AMailedFindingEndsOnlyWhenItsCheckPasses) {
    auto patches = patches_by_finding();
    // These are mailed only as problems.
    patches["certificate-expiring"] = R"({"certificates": [{"path": "a.pem", "end": 1}]})";
    patches["guests-unowned"] = R"({"cluster": null, "unowned_guests": [{"node": "old"}]})";
    patches["node-offline"] = R"({"cluster": {"nodes": [
        {"id": 1, "name": "n1", "online": true}, {"id": 2, "name": "n2"}]}})";
    auto obstacles = obstacles_by_finding();
    health::Report no_daemon("n1");
    no_daemon.add(health::problem("daemon-unreachable", "daemon"), "No response", "");
    for (const auto& [id, patch] : patches) {
        SCOPED_TRACE(id);
        const health::Report failed = health::assess(status_of_member(patch));
        Mailbox mail;
        if (mail.subjects(failed).empty()) {
            EXPECT_FALSE(failed.findings().at(0).is_problem());
            continue;
        }
        EXPECT_FALSE(mail.resolves(id, no_daemon));
        EXPECT_FALSE(mail.resolves(id, health::assess(checkable_status(R"({"pid": "x"})"))));
        while (const auto obstacle = obstacles.extract(id)) {
            EXPECT_FALSE(
                Mailbox(mail).resolves(id, health::assess(checkable_status(obstacle.mapped()))))
                << obstacle.mapped();
        }
        EXPECT_TRUE(Mailbox(mail).resolves(id, health::assess(checkable_status(kLeftCluster))));
        EXPECT_TRUE(mail.resolves(id, health::assess(checkable_status())));
    }
    EXPECT_THAT(obstacles, testing::IsEmpty()) << "these were not mailed";
}

TEST(FindingsTest, TheFindingsOfARemovedNodeEnd) {
    const std::string alone = R"({"cluster": {"nodes": [{"id": 1, "name": "n1", "online": true}])";
    Mailbox mail;
    mail.subjects(health::assess(status_of_member(patches_by_finding().at("unmerged-changes"))));
    EXPECT_FALSE(mail.resolves(
        "unmerged-changes", health::assess(checkable_status(alone + R"(, "quorate": false}})"))));
    EXPECT_TRUE(mail.resolves("unmerged-changes", health::assess(checkable_status(alone + "}}"))));
}

TEST(FindingsTest, OnlyALoginEndsAnSshFailure) {
    const test::TempDirectory run;
    const std::string control = run.file("control");
    const auto has_verdict = [&](const std::string& patch) {
        return assess_own_node(control, checkable_status(patch)).has_verdict("ssh-failed");
    };
    EXPECT_FALSE(has_verdict("{}")) << "a reboot has deleted the record";
    EXPECT_TRUE(has_verdict(kLeftCluster));
    ASSERT_TRUE(health::record_findings(
        control, "ssh-n2", {make_finding(health::problem("ssh-failed", "SSH"), "No", "")}, "3"));
    EXPECT_FALSE(has_verdict("{}")) << "the failure is outdated";
    ASSERT_TRUE(health::record_findings(control, "ssh-n2", {}, "4"));
    EXPECT_TRUE(has_verdict("{}"));
}

TEST(FindingsTest, TheGravestIsPrintedFirst) {
    const auto status = status_of_member(R"({"store": {"in_memory": true, "trouble": "no space"},
        "cluster": {"stray_guests": [{"vmid": 100, "node": 2}]}})");
    const auto lines = status_lines(status, health::find_problems(status));
    EXPECT_THAT(lines.at(1), HasSubstr("may be running twice"));
    EXPECT_THAT(lines.at(2), HasSubstr("no space"));
    EXPECT_THAT(lines.at(3), HasSubstr("Warning: "));
}

TEST(FindingsTest, DoesNotAdviseRemovingANodeThatVotes) {
    auto status = status_of_member(R"({"cluster": {"links": [{"node": 2, "connected": true}]}})");
    status.cluster->nodes[0].votes = 1;
    status.cluster->nodes[1].online = false;
    EXPECT_EQ(health::find_problems(status).at(0).commands.back(), "cfsgate doctor");
    status.cluster->votes->total = 1;
    EXPECT_EQ(health::find_problems(status).at(0).commands.back(), "cfsgate cluster remove n2");
}

TEST(FindingsTest, TheReferenceListsExactlyThese) {
    std::set<std::string> expected{
        "mirror-behind",        "mount-unit-stopped", "operation-unfinished",  "backup-failed",
        "git-export-failed",    "ssh-failed",         "mount-failed",          "ipc-failed",
        "directory-unwritable", "start-fails",        "standalone-in-cluster", "record-unreadable",
        "start-unchecked",      "pmxcfs-unavailable", "pmxcfs-no-quorum",      "unit-disabled",
        "unit-unchecked",       "mail-failed"};
    for (const auto& entry : patches_by_finding()) expected.insert(entry.first);
    std::ifstream page(test::data_path("../../docs/reference/diagnostics.md"));
    std::set<std::string> listed;
    for (std::string line; std::getline(page, line) && line != "## Probes";) {
        if (line.starts_with("| `")) listed.insert(line.substr(3, line.find('`', 3) - 3));
    }
    EXPECT_EQ(listed, expected);
}

TEST(FindingsTest, ARecordIsReadOrIsAProblem) {
    const test::TempDirectory run;
    const auto read = [&](const std::string& text) {
        std::ofstream(run.file("control.job-findings")) << text;
        return health::read_records(run.file("control"), "j").at("job");
    };
    const auto sample = [](const std::string& name) {
        return read_small_file(test::data_path("formats/findings-1/" + name)).value();
    };
    EXPECT_TRUE(health::read_record(run.file("control"), "job").findings.empty());
    EXPECT_EQ(read(sample("host-of-129cd1c5")).findings.at(0).id, "backup-failed");
    const std::string text = sample("record");
    EXPECT_EQ(read(text).context, "4");
    EXPECT_EQ(read(text).findings.at(0).summary, "SSH \xFF");

    std::vector<std::string> unreadable{"{}", "[]", R"({"format":2,"findings":[]})",
                                        R"({"format":"1","findings":[]})", R"({"findings":null})"};
    for (std::size_t size = 0; size < text.size(); ++size)
        unreadable.push_back(text.substr(0, size));
    for (const std::string& one : unreadable) {
        const health::Finding finding = read(one).findings.at(0);
        EXPECT_TRUE(finding.id == "record-unreadable" && finding.is_problem()) << one;
    }
}

TEST(FindingsTest, AQuotedPathInACommandKeepsItsBackquotes) {
    const std::string command = "rm " + shell_quote("/a`b'c`");
    const health::Finding finding =
        make_finding(health::problem("x", "y"), "X", "It's `" + command + "`, or `ls`");
    EXPECT_EQ(finding.commands, (std::vector<std::string>{command, "ls"}));
    EXPECT_EQ(finding.remedy, "It's " + command + ", or ls");
}

TEST(FindingsTest, AnExpiredCertificateAndARenamedClusterAreProblems) {
    for (const char* const patch :
         {R"({"certificates": [{"path": "a.pem", "end": 999999}]})",
          R"({"cluster": {"name": "a", "corosync_conf": {"cluster_name": "b"}}})"})
        EXPECT_TRUE(health::find_problems(status_of_member(patch)).at(0).is_problem()) << patch;
}

TEST(FindingsTest, ARestartOfEachNodeMayCostAToken) {
    auto status = status_of_member(R"({"cluster": {"ring": {"lost_tokens": {"recent": 5}}}})");
    EXPECT_TRUE(health::find_problems(status).empty());
    status.cluster->ring->lost_tokens.recent = 6;
    EXPECT_EQ(health::find_problems(status).at(0).id, "network-unstable");
}

TEST(FindingsTest, AStalledWriteIsNotBlamedOnTheDiskWhileCorosyncIsSilent) {
    auto status = status_of_member(patches_by_finding().at("writes-stalled"));
    EXPECT_THAT(health::find_problems(status).at(0).remedy, HasSubstr("disk"));
    status.cluster->corosync_wait_ms = 6000;
    EXPECT_THAT(health::find_problems(status).at(0).remedy, HasSubstr("corosync"));
}

TEST(FindingsTest, ARemedyNamesTheUnitThatRunsTheDaemon) {
    const auto remedy = [](const std::string& service) {
        return health::find_problems(
                   status_of_member(R"({"config_db": {"edited": true}, "service": )" + service +
                                    "}"))
            .at(0)
            .remedy;
    };
    EXPECT_THAT(remedy(R"("pve-cluster")"), HasSubstr("systemctl restart pve-cluster"));
    EXPECT_THAT(remedy("null"), HasSubstr("restart the daemon"));
}

TEST(FindingsTest, AGuestThatMayExistOnlyInAForkIsMergedBeforeItIsKilled) {
    const auto status = status_of_member(
        R"({"cluster": {"forks": [{"node": 2}], "stray_guests": [{"vmid": 500, "node": 2}]}})");
    const std::string remedy = health::find_problems(status).at(0).remedy;
    EXPECT_LT(remedy.find("cfsgate merge on n2"), remedy.find("--kill"));
    EXPECT_THAT(
        health::find_problems(status_of_member(patches_by_finding().at("guest-running-twice")))
            .at(0)
            .remedy,
        HasSubstr("cfsgate undo --guest 100"));
}

TEST(FindingsTest, AnotherNodesFindingIsShownOnce) {
    responses::Status status = status_of_member(patches_by_finding().at("unmerged-changes"));
    for (const char* const id : {"unmerged-changes", "store-failed"})
        status.findings.push_back({id, responses::Severity::Problem, "Bad", "Fix it", "n2", "n2"});
    const auto lines =
        status_lines(status, health::with_others(status, health::find_problems(status)));
    EXPECT_EQ(lines.at(0), "n1: 1 problem; problems on n2");
    EXPECT_EQ(std::ranges::count(lines, "  On n2: Bad. Fix it."), 1);
    EXPECT_THAT(lines, Contains(HasSubstr("n2 has unmerged changes")));
}

}  // namespace
}  // namespace cfsgate::clients
