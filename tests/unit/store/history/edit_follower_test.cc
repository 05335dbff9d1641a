// SPDX-License-Identifier: Apache-2.0
#include "store/history/saves/edit_follower.h"

#include <string>
#include <vector>

#include "tests/unit/store/history/saves_fixture.h"

namespace cfsgate::store {
namespace {

class EditFollowerTest : public SavesTest {
protected:
    using Lines = std::vector<std::string>;

    EditFollower follower_at(const FollowPosition& position) const {
        return {directory.path(), {}, position, {""}, {}, true};
    }
    /// What it returns once `seconds` have passed.
    Lines follow(EditFollower& follower, std::uint32_t seconds) {
        FoundEdits found;
        for (const std::uint32_t pause : {0U, seconds}) {
            directory.now += pause;
            do {
                test::take(follower.read(last(), directory.now));
                for (const EndedEdit& ended : follower.take(100)) found.edits.push_back(ended.edit);
            } while (follower.is_behind());
        }
        return lines_of(found);
    }
};

TEST_F(EditFollowerTest, ALockedGuestIsHeldAcrossARestartAndNothingIsRepeated) {
    const std::string guest = "nodes/n1/qemu-server/100.conf";
    EditFollower first = follower_at({last()});
    save(guest, "lock: create\n");
    save("a.cfg", "1");
    EXPECT_EQ(follow(first, 1), Lines());
    EXPECT_EQ(follow(first, 600), Lines{"create a.cfg: - > 1"});

    EditFollower second = follower_at(first.position());
    save(guest, "cores: 1\n");
    EXPECT_EQ(follow(second, 10), Lines{"create " + guest + ": - > cores: 1\n"});
    EXPECT_EQ(second.position(), FollowPosition{last()});
}

TEST_F(EditFollowerTest, AnEditDoesNotOvertakeAnEarlierOneOfItsFile) {
    save("a.cfg", "");
    EditFollower follower = follower_at({last()});
    change(Rename{"a.cfg", "b.cfg"}, 60);  // an empty file is likely to be filled
    EXPECT_EQ(follow(follower, 5), Lines());
    EXPECT_EQ(follower.idle_seconds(), 26);
    save("a.cfg", "1", 0);
    EXPECT_EQ(follow(follower, 5), (Lines{"move b.cfg:  > ", "create a.cfg: - > 1"}));
}

TEST_F(EditFollowerTest, InOrderAnOpenEditHoldsBackLaterOnesUntilEverythingIsRead) {
    const std::string guest = "nodes/n1/qemu-server/100.conf";
    EditFollower follower = follower_at({last()});
    save(guest, "lock: create\n");
    save("a.cfg", "1");
    directory.now += 60;
    save("b.cfg", "2");
    expire_journal();
    save("c.cfg", "3");
    Lines paths;
    do {
        test::take(follower.read(last(), directory.now));
        for (const EndedEdit& ended : follower.take(1, Release::InOrder))
            paths.push_back(ended.edit.files.front().path);
    } while (follower.is_behind());
    EXPECT_EQ(paths, (Lines{guest, "a.cfg", "b.cfg", "c.cfg"}));
}

TEST_F(EditFollowerTest, ItCatchesUpFromTheCondensedHistory) {
    EditFollower follower = follower_at({last()});
    save("a.cfg", "1");
    EXPECT_EQ(follow(follower, 10), Lines{"create a.cfg: - > 1"});
    save("b.cfg", "2");
    expire_journal();
    save("c.cfg", "3");
    EXPECT_EQ(follow(follower, 10), (Lines{"create b.cfg: - > 2", "create c.cfg: - > 3"}));
    EXPECT_EQ(follower.take_lost(), 0U);
}

TEST_F(EditFollowerTest, ExpiredRecordsAreCounted) {
    EditFollower follower = follower_at({last()});
    save("a.cfg", "1");
    expire_journal();
    for (const std::string& name : directory.files("saves."))
        std::filesystem::remove(directory.file(name));
    save("b.cfg", "2");
    EXPECT_EQ(follow(follower, 10), Lines{"create b.cfg: - > 2"});
    EXPECT_GT(follower.take_lost(), 0U);
}

}  // namespace
}  // namespace cfsgate::store
