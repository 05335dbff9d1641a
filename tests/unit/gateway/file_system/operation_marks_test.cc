// SPDX-License-Identifier: Apache-2.0
#include "gateway/file_system/operation_marks.h"

#include <gtest/gtest.h>

namespace cfsgate::gateway {
namespace {

class OperationMarksTest : public testing::Test {
protected:
    using Mark = store::OperationMark;
    static constexpr const char* kVm = "nodes/n1/qemu-server/100.conf";
    static constexpr const char* kContainer = "nodes/n1/lxc/200.conf";

    store::Origin call(const Operation& change) {
        store::Origin origin{.mark = process_};
        marks_->mark_call(writer_, &change, origin);
        return origin;
    }
    store::Origin save(const std::string& path) { return call(Rename{path + ".tmp.10", path}); }
    void request_version() { marks_->note_version_request(writer_.pid); }
    void take_lock() {
        call(MakeDirectory{"priv/lock/name"});
        request_version();
    }
    void wait_for_reply(std::chrono::seconds time) {
        const auto reply = marks_->until_reply<int>(process_.process, [](int) {});
        now_ += time;
        // Another command's change drops the idle commands.
        store::Origin other{.mark = {Mark::Extent::Save, 8, 8}};
        const Operation change = Delete{"other"};
        marks_->mark_call({11, true}, &change, other);
        reply(0);
    }

    OperationMarks::Time now_;
    OperationMarks::Writer writer_{10, false};
    Mark process_{Mark::Extent::Save, 7, 7};
    std::shared_ptr<OperationMarks> marks_ =
        std::make_shared<OperationMarks>(100, [this] { return now_; });
};

TEST_F(OperationMarksTest, AProcessThatNeverAskedHasNoSpan) {
    const auto first = save(kVm);
    EXPECT_NE(save(kVm), first);
}

TEST_F(OperationMarksTest, ASpanCoversOnlyGuestsAndTheIpam) {
    request_version();
    const auto first = save(kVm);
    EXPECT_EQ(first.mark.extent, Mark::Extent::Save);
    EXPECT_NE(save("datacenter.cfg"), first);
    EXPECT_NE(save("firewall/100.fw"), first);
    EXPECT_NE(call(Rename{"copy", kVm}), first);
    for (const char* path : {kVm, kContainer, "sdn/pve-ipam-state.json", "sdn/mac-cache.json"})
        EXPECT_EQ(save(path), first) << path;
}

TEST_F(OperationMarksTest, OnlyTheFirstRequestAfterALockIsIgnored) {
    request_version();
    const auto first = save(kVm);
    take_lock();
    EXPECT_EQ(save(kVm), first);
    request_version();
    EXPECT_NE(save(kVm), first);
}

TEST_F(OperationMarksTest, ASpanEndsTenMinutesAfterItsLastSave) {
    request_version();
    const auto first = save(kVm);
    for (int step = 0; step < 2; ++step) {
        now_ += std::chrono::minutes(9);
        EXPECT_EQ(save(kVm), first);
    }
    now_ += std::chrono::minutes(11);
    EXPECT_NE(save(kVm), first);
}

TEST_F(OperationMarksTest, AnAnnouncementLastsForTheSpan) {
    request_version();
    marks_->note_log_entry(writer_.pid, "kim@pve", "update VM 100: -delete net0");
    const auto first = save(kVm);
    EXPECT_EQ(first.user, "kim@pve");
    EXPECT_EQ(first.mark.extent, Mark::Extent::Operation);
    take_lock();
    EXPECT_EQ(save("sdn/pve-ipam-state.json"), first);
    EXPECT_EQ(save("user.cfg").user, "");
    request_version();
    EXPECT_EQ(save(kVm).user, "");
}

TEST_F(OperationMarksTest, AReusedPidInheritsNoSpan) {
    marks_->note_log_entry(writer_.pid, "kim@pve", "update VM 100: -cores 2");
    process_.began = UINT32_MAX;
    EXPECT_EQ(save(kVm).user, "");
}

TEST_F(OperationMarksTest, ATaskKeepsItsMark) {
    request_version();
    save(kVm);
    process_ = {Mark::Extent::Operation, 9, 9, 0, "UPID:"};
    EXPECT_EQ(save(kVm).mark, process_);
}

TEST_F(OperationMarksTest, ACommandRestartsOnlyWithTheFirstSaveOfASpan) {
    writer_.is_command = true;
    request_version();
    const auto first = save(kVm);
    EXPECT_EQ(save(kVm), first);
    request_version();
    EXPECT_EQ(save(kContainer), first);
    request_version();
    EXPECT_NE(save(kVm), first);
}

TEST_F(OperationMarksTest, ACommandIdlesOnlyBetweenItsCalls) {
    writer_.is_command = true;
    const auto first = save("a");
    wait_for_reply(std::chrono::seconds(5));
    now_ += std::chrono::seconds(2);
    EXPECT_EQ(save("b"), first);
    // A call that changes no configuration, such as a write to a swap file, is no progress.
    now_ += std::chrono::seconds(2);
    wait_for_reply(std::chrono::seconds(5));
    now_ += std::chrono::seconds(1);
    EXPECT_NE(save("c"), first);
}

}  // namespace
}  // namespace cfsgate::gateway
