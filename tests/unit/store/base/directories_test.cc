// SPDX-License-Identifier: Apache-2.0
#include "store/base/directories.h"

#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <string_view>

#include <gtest/gtest.h>

#include "store/base/files.h"
#include "tests/support/temp_directory.h"

namespace cfsgate {
namespace {

namespace fs = std::filesystem;

constexpr uid_t kSomebody = 12345;

mode_t mode_of(const std::string& path) {
    struct stat status{};
    EXPECT_EQ(::stat(path.c_str(), &status), 0) << path;
    return status.st_mode & 07777U;
}

class DirectoriesTest : public ::testing::Test {
protected:
    std::string make(const std::string& name, mode_t mode, uid_t owner = ::geteuid()) const {
        const std::string path = directory.file(name);
        EXPECT_EQ(::mkdir(path.c_str(), 0700), 0) << path;
        EXPECT_EQ(::chown(path.c_str(), owner, static_cast<gid_t>(-1)), 0) << path;
        EXPECT_EQ(::chmod(path.c_str(), mode), 0) << path;
        return path;
    }
    /// Refused, and the message begins with what is wrong.
    static void expect_refused(const Status& status, const std::string& culprit) {
        ASSERT_FALSE(status);
        EXPECT_EQ(status.error().code, Errno::NoAccess);
        EXPECT_TRUE(status.error().detail.starts_with(culprit + ": ")) << status.error().detail;
    }
    static bool is_root() { return ::geteuid() == 0; }

    test::TempDirectory directory;
};

TEST_F(DirectoriesTest, AreCreatedWithWhatIsAboveThem) {
    const std::string path = directory.file("a/b");
    ASSERT_TRUE(make_directory(path, 0750));
    EXPECT_EQ(mode_of(path), 0750U);
    EXPECT_TRUE(make_directory(path, 0700));
    EXPECT_EQ(mode_of(path), 0750U) << "an existing directory keeps its mode";
    EXPECT_TRUE(check_only_root_writes(path));

    ASSERT_TRUE(write_file_atomically(directory.file("f"), "", 0600, Flush::No));
    EXPECT_FALSE(make_directory(directory.file("f"), 0750));
}

TEST_F(DirectoriesTest, WhereALinkLeadsNothingIsMade) {
    fs::create_symlink(directory.file("disk"), directory.file("link"));
    const Status missing = make_directory(directory.file("link/state"), 0750);
    ASSERT_FALSE(missing) << "the disk is not mounted";
    EXPECT_EQ(missing.error().code, Errno::NotFound);
    EXPECT_FALSE(fs::exists(directory.file("disk")));
    fs::create_directory(directory.file("disk"));
    EXPECT_TRUE(make_directory(directory.file("link/state"), 0750));
}

TEST_F(DirectoriesTest, AMissingOneIsNotFound) {
    const Status missing = check_only_root_writes(directory.file("a"));
    ASSERT_FALSE(missing);
    EXPECT_EQ(missing.error().code, Errno::NotFound);
}

TEST_F(DirectoriesTest, OneThatOthersMayWriteToIsRefused) {
    for (const mode_t mode : {0770U, 0702U, 01777U}) {
        const std::string path = make("open" + std::to_string(mode), mode);
        expect_refused(check_only_root_writes(path), path);
    }
    EXPECT_TRUE(check_only_root_writes(make("readable", 0755)));
}

TEST_F(DirectoriesTest, OneOfAnotherUserIsRefused) {
    if (!is_root()) GTEST_SKIP() << "only root can give directories away";
    const std::string path = make("foreign", 0700, kSomebody);
    expect_refused(check_only_root_writes(path), path);
    expect_refused(make_directory(path, 0700), path);
    expect_refused(make_directory(path + "/below", 0700), path);
    EXPECT_FALSE(fs::exists(path + "/below"));
}

TEST_F(DirectoriesTest, WhoMayRenameADirectoryAboveCouldPutAnotherInItsPlace) {
    const std::string above = make("above", 0777);
    ASSERT_TRUE(fs::create_directory(above + "/state"));
    expect_refused(check_only_root_writes(above + "/state"), above);
}

TEST_F(DirectoriesTest, TheStickyBitKeepsWhatIsOurs) {
    const std::string shared = make("shared", 01777);
    ASSERT_TRUE(make_directory(shared + "/ours", 0750));
    EXPECT_TRUE(check_only_root_writes(shared + "/ours"));
    if (!is_root()) GTEST_SKIP() << "only root can give directories away";
    const std::string foreign = make("shared/foreign", 0755, kSomebody);
    expect_refused(check_only_root_writes(foreign), foreign);
}

TEST_F(DirectoriesTest, LinksAreFollowedWhereOnlyWeCouldMakeThem) {
    const std::string real = make("real", 0750);
    fs::create_directory(directory.file("real/s"));
    fs::create_symlink("real", directory.file("link"));
    EXPECT_TRUE(check_only_root_writes(directory.file("link/s/../s")));

    const std::string open = make("open", 0777);
    fs::create_symlink("../open/s", directory.file("real/away"));
    expect_refused(check_only_root_writes(directory.file("link/away")), open);

    fs::create_symlink("round", directory.file("round"));
    EXPECT_FALSE(check_only_root_writes(directory.file("round")));

    if (!is_root()) GTEST_SKIP() << "only root can give links away";
    make("shared", 01777);
    const std::string planted = directory.file("shared/state");
    fs::create_directory_symlink(real, planted);
    ASSERT_EQ(::lchown(planted.c_str(), kSomebody, kSomebody), 0);
    expect_refused(check_only_root_writes(planted), planted);
    expect_refused(make_directory(planted + "/new", 0750), planted);
    EXPECT_FALSE(fs::exists(real + "/new"));
}

/// user::rwx, user:12345:rwx, group::r-x, mask::rwx, other::---, as the kernel keeps it.
constexpr std::string_view kWritableBySomebody{
    "\x02\0\0\0"
    "\x01\0\x07\0\xff\xff\xff\xff"
    "\x02\0\x07\0\x39\x30\0\0"
    "\x04\0\x05\0\xff\xff\xff\xff"
    "\x10\0\x07\0\xff\xff\xff\xff"
    "\x20\0\0\0\xff\xff\xff\xff",
    44};

TEST_F(DirectoriesTest, AnAccessControlListShowsInTheGroupsBits) {
    const std::string path = make("listed", 0750);
    ASSERT_TRUE(check_only_root_writes(path));
    if (::setxattr(path.c_str(), "system.posix_acl_access", kWritableBySomebody.data(),
                   kWritableBySomebody.size(), 0) != 0) {
        ASSERT_EQ(errno, EOPNOTSUPP);
        GTEST_SKIP() << "no access control lists on " << directory.path();
    }
    expect_refused(check_only_root_writes(path), path);
}

}  // namespace
}  // namespace cfsgate
