// SPDX-License-Identifier: Apache-2.0
// The rule for silly renames, with the calls that Linux sends.
#include "tests/unit/gateway/nfs/server_fixture.h"

namespace cfsgate::gateway::nfs {
namespace {

class SillyRenamesTest : public ServerTest {
protected:
    void create(const std::string& name, const std::string& in = "d") {
        ASSERT_EQ(status_of(kCreate, where(handle(in), name) + words({0}) + encode(Wanted{})),
                  NFS3_OK);
    }
    nfsstat3 rename(const std::string& name, const std::string& new_name) {
        return status_of(kRename, where(handle("d"), name) + where(handle("d"), new_name));
    }
    /// Sends the silly rename of d/f and then its last close.
    bool survives_silly_rename() {
        if (!exists("d/f")) make_file("d/f", "old");
        const std::string silly =
            fmt::format(".nfs{:016x}{:08x}", take(files->resolve("d/f")).value(), xid);
        EXPECT_EQ(rename("f", silly), NFS3_OK);
        const bool survives = exists("d/f");
        EXPECT_FALSE(exists("d/" + silly));
        EXPECT_EQ(status_of(kRemove, where(handle("d"), silly)), NFS3_OK);
        EXPECT_EQ(exists("d/f"), survives);
        return survives;
    }
};

TEST_F(SillyRenamesTest, ASaveProtectsItsTargetWhileItsFileExists) {
    for (const char* name : {"f.tmp.123", "f.new"}) {
        create(name);
        EXPECT_TRUE(survives_silly_rename()) << name;
        ASSERT_EQ(status_of(kRemove, where(handle("d"), name)), NFS3_OK);
        EXPECT_FALSE(survives_silly_rename()) << name;
    }
}

TEST_F(SillyRenamesTest, OtherNamesProtectNothing) {
    for (const char* name : {"f.tmp.", "f.tmp.x", "f.tmp.1.tmp.2", "ff.tmp.1", "f.newer", "f~"})
        create(name);
    create("f.new", "d/e");
    EXPECT_FALSE(survives_silly_rename());
}

TEST_F(SillyRenamesTest, AFileCountsUnderItsCurrentName) {
    create("f.new.tmp.1");
    ASSERT_EQ(rename("f.new.tmp.1", "f.new"), NFS3_OK);
    EXPECT_TRUE(survives_silly_rename());
}

TEST_F(SillyRenamesTest, ASaveCountsForAMinuteAlsoAfterARestart) {
    create("f.tmp.1");
    directory.now += 60;
    EXPECT_TRUE(survives_silly_rename());
    start();
    EXPECT_TRUE(survives_silly_rename());
    directory.now += 1;
    EXPECT_FALSE(survives_silly_rename());
}

TEST_F(SillyRenamesTest, AFileFromAnotherInterfaceProtectsNothing) {
    make_file("d/f.tmp.1", "new");
    ASSERT_EQ(
        status_of(kSetattr, opaque(handle("d/f.tmp.1")) + encode(Wanted{.size = 1}) + words({0})),
        NFS3_OK);
    EXPECT_FALSE(survives_silly_rename());
    start();
    EXPECT_FALSE(survives_silly_rename());
}

}  // namespace
}  // namespace cfsgate::gateway::nfs
