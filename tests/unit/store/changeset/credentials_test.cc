// SPDX-License-Identifier: Apache-2.0
#include "tests/unit/store/changeset/plan_fixture.h"

namespace cfsgate::store {
namespace {

using PathSet = std::set<std::string>;

class SafeRestoreTest : public PlanTest {
protected:
    /// Every file is "old" then, and "new" now.
    SafeRestoreTest() {
        for (const char* path : {"ha", "priv", "nodes", "nodes/n1"}) apply(MakeDirectory{path});
        for (const std::string& path : files) put(path, "old");
        then_ = last();
        for (const std::string& path : files) put(path, "new");
    }

    /// Returns the files that are old afterwards.
    PathSet restored(const std::string& path, const Proposal& options = {}) {
        planned = plan(path, then_, options);
        perform(planned);
        PathSet old;
        for (const std::string& file : files) {
            if (test::exists_in(*store, file) && test::content_of(*store, file) == "old")
                old.insert(file);
        }
        return old;
    }
    PathSet left() const {
        PathSet paths;
        for (const auto& one : planned.left) paths.insert(one.path);
        return paths;
    }
    PathSet all_except(const PathSet& paths) const {
        PathSet rest = files;
        for (const std::string& path : paths) rest.erase(path);
        return rest;
    }

    PathSet files{"storage.cfg",         "ha/resources.cfg",     "ha/manager_status",
                  "nodes/n1/lrm_status", "priv/authorized_keys", "priv/authkey.key",
                  "authkey.pub",         "authkey.pub.old",      "priv/pve-root-ca.key",
                  "pve-root-ca.pem",     "nodes/n1/pve-ssl.key", "nodes/n1/pve-ssl.pem"};
    PathSet never{"ha/manager_status", "nodes/n1/lrm_status", "authkey.pub.old"};
    Plan planned;

private:
    Sequence then_;
};

TEST_F(SafeRestoreTest, LeavesRuntimeStateAndCredentialsAndListsThem) {
    apply(MakeDirectory{"priv/storage"});
    put("priv/storage/pbs.enc", "a newer encryption key");
    put("storage.cfg.tmp.5", "a save in progress");
    EXPECT_EQ(restored(""), (PathSet{"storage.cfg", "ha/resources.cfg"}));
    PathSet expected = all_except({"storage.cfg", "ha/resources.cfg"});
    expected.insert({"priv/storage", "priv/storage/pbs.enc"});
    EXPECT_EQ(left(), expected);
    EXPECT_TRUE(test::exists_in(*store, "priv/storage/pbs.enc"));
    EXPECT_TRUE(test::exists_in(*store, "storage.cfg.tmp.5"));
}

TEST_F(SafeRestoreTest, TheFlagRestoresCredentialsButNotThePreviousTicketKey) {
    put("priv/newer", "x");
    EXPECT_EQ(restored("", {.credentials = true}), all_except(never));
    EXPECT_FALSE(test::exists_in(*store, "priv/newer"));
    EXPECT_TRUE(restored("authkey.pub.old").contains("authkey.pub.old"));
}

TEST_F(SafeRestoreTest, RecoversFromDeletingEverything) {
    for (const std::string& path : files) apply(Delete{path});
    for (const char* path : {"ha", "priv", "nodes/n1", "nodes"}) apply(Delete{path});
    EXPECT_EQ(restored(""), all_except(never));
}

TEST_F(SafeRestoreTest, AMissingFileDoesNotComeBackBesideANewerKey) {
    for (const char* path :
         {"authkey.pub", "nodes/n1/pve-ssl.key", "nodes/n1/pve-ssl.pem", "priv/authorized_keys"}) {
        apply(Delete{path});
    }
    EXPECT_EQ(restored(""), (PathSet{"storage.cfg", "ha/resources.cfg", "priv/authorized_keys"}));
}

TEST_F(SafeRestoreTest, ANamedKeyBringsItsCertificates) {
    EXPECT_EQ(restored("priv/authkey.key"), (PathSet{"priv/authkey.key", "authkey.pub"}));
    EXPECT_EQ(restored("pve-root-ca.pem"),
              (PathSet{"priv/authkey.key", "authkey.pub", "priv/pve-root-ca.key", "pve-root-ca.pem",
                       "nodes/n1/pve-ssl.key", "nodes/n1/pve-ssl.pem"}));
}

TEST_F(SafeRestoreTest, ADirectoryOfKeysBringsTheCertificatesOutsideIt) {
    EXPECT_EQ(restored("priv"), PathSet{});
    never.insert({"storage.cfg", "ha/resources.cfg"});
    EXPECT_EQ(restored("priv", {.credentials = true}), all_except(never));
}

TEST_F(SafeRestoreTest, OmittedPathsAreNotDeleted) {
    put("noisy.state", "x");
    restored("", {.omits = [](const std::string& path) { return path.ends_with(".state"); }});
    EXPECT_TRUE(test::exists_in(*store, "noisy.state"));
}

}  // namespace
}  // namespace cfsgate::store
