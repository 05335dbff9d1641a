// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/model/operation_record.h"

#include <fstream>
#include <string>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "clients/cluster/executor/operation_log.h"
#include "clients/cluster/executor/system_environment.h"
#include "clients/diagnosis/host_findings.h"
#include "store/base/files.h"
#include "tests/support/temp_directory.h"
#include "tests/support/vectors.h"

namespace cfsgate::clients {
namespace {

std::string format_1_log() {
    return read_small_file(test::data_path("formats/operation-log-1")).value();
}

TEST(OperationRecord, Format1IsReadAndWrittenUnchanged) {
    const OperationRecord record = parse_operation_record(format_1_log()).value();
    EXPECT_EQ(record.step, 2U);
    ASSERT_EQ(record.keys.size(), 1U);
    EXPECT_EQ(record.keys[0].target, (Target{Target::Kind::Ssh, "n2", {{0, "192.0.2.2"}}}));
    EXPECT_EQ(record.keys[0].as<InstallKey>()->previous, "old");
    ASSERT_EQ(record.starts.size(), 1U);
    EXPECT_EQ(record.starts[0].target, Target());
    EXPECT_EQ(encode_operation_record(record), format_1_log());
    const std::string two =
        read_small_file(test::data_path("formats/operation-log-1-earlier")).value();
    EXPECT_EQ(parse_operation_record(two).value().earlier.at(0).step, 4U);
    EXPECT_EQ(encode_operation_record(parse_operation_record(two).value()), two);
}

TEST(OperationRecord, ATruncatedLogIsRejected) {
    const std::string text = format_1_log();
    for (std::size_t size = 0; size + 1 < text.size(); ++size)
        EXPECT_FALSE(parse_operation_record(text.substr(0, size))) << size;
}

TEST(OperationRecord, KeysBeforeACommitPointAreNotRestored) {
    Plan plan;
    plan.steps = {{InstallKey{"/key", "new", "old"}},
                  {{Target::host("n2"), InstallKey{"/key", "new", "old"}}},
                  {ReloadCorosync{}, {}, true},
                  {AwaitMember{}}};
    EXPECT_EQ(record_before(plan, 0, "1").keys.size(), 1U);
    EXPECT_EQ(record_before(plan, 1, "1").keys.size(), 2U);
    EXPECT_TRUE(record_before(plan, 2, "1").keys.empty());
    EXPECT_TRUE(record_before(plan, 3, "1").keys.empty());
}

TEST(OperationRecord, TheLogOfAHalfDoneCommandOutlastsOtherCommands) {
    const test::TempDirectory state;
    const std::string path = operation_log_path(state.path(), LogScope::Cluster);
    const Arguments arguments;
    const auto environment = make_system_environment(arguments);
    Plan plan;
    plan.steps = {{ReloadCorosync{}}};
    plan.afterwards = {StartService{Service::HaLrm}};
    const auto run = [&](const char* command, bool has_steps, bool succeeds, bool has_effect) {
        OperationLog log(*environment, state.path(), LogScope::Cluster, command);
        EXPECT_TRUE(log.recover());
        EXPECT_TRUE(!has_steps || log.record(plan, 0));
        EXPECT_TRUE(log.finish(succeeds, has_effect));
        return read_small_file(path).value_or("");
    };
    const std::string half_done = run("cluster remove", true, false, true);
    EXPECT_TRUE(parse_operation_record(half_done).value().starts.empty());
    EXPECT_EQ(run("cluster votes", true, false, false), half_done) << "rolled back";
    const auto unfinished = [](const std::string& text) {
        const OperationRecord record = parse_operation_record(text).value();
        return record.command + (record.earlier.empty() ? "" : ", " + record.earlier[0].command);
    };
    EXPECT_EQ(unfinished(run("cluster votes", true, true, true)), "cluster remove");
    EXPECT_EQ(unfinished(run("cluster rekey", true, false, true)), "cluster rekey, cluster remove");
    EXPECT_EQ(unfinished(run("cluster rekey", true, true, true)), "cluster remove");
    EXPECT_EQ(run("cluster remove", false, true, false), "") << "repeated";
    EXPECT_EQ(unfinished(run("cluster addnode", true, false, true)), "cluster addnode");
    EXPECT_EQ(run("cluster delnode", false, true, false), "") << "the rollback of a join";
}

TEST(OperationRecord, DoctorNamesTheUnfinishedStep) {
    const test::TempDirectory state;
    const std::string path = operation_log_path(state.path(), LogScope::Cluster);
    const auto judge = [&](const std::string& log) {
        std::ofstream(path) << log;
        health::Report report("n1");
        check_operation_logs(state.path(), report);
        return report.take().at(0);
    };
    const health::Finding found = judge(format_1_log());
    EXPECT_TRUE(found.is_problem());
    EXPECT_THAT(found.summary, testing::HasSubstr("step 2 (install the new authkey on n2)"));
    EXPECT_THAT(found.summary, testing::HasSubstr("HA services may be stopped"));
    EXPECT_THAT(judge("{").summary, testing::HasSubstr("Cannot read " + path));
}

}  // namespace
}  // namespace cfsgate::clients
