// SPDX-License-Identifier: Apache-2.0
#include "gateway/membership/corosync_conf.h"

#include <sys/stat.h>

#include <filesystem>

#include <gtest/gtest.h>

#include "store/base/files.h"
#include "tests/support/temp_directory.h"

namespace cfsgate::gateway::daemon {
namespace {

class UpdateCorosyncConfTest : public ::testing::Test {
protected:
    ConfUpdate update(const std::string& text) const {
        const auto done = update_corosync_conf(text, path(), state.file("record"), null_logger());
        if (!done) ADD_FAILURE() << done.error().detail;
        return done.value_or(ConfUpdate::Nothing);
    }
    std::string path() const { return directory.file("corosync.conf"); }
    std::string content() const { return read_small_file(path()).value_or("missing"); }
    void have(const std::string& text) const {
        ASSERT_TRUE(write_file_atomically(path(), text, 0644, Flush::No));
    }

    /// What was written over and somebody may miss.
    std::vector<std::string> kept() const {
        std::vector<std::string> texts;
        for (const auto& entry : std::filesystem::directory_iterator(directory.path())) {
            if (entry.path() == path()) continue;
            texts.push_back(read_small_file(entry.path()).value_or("unreadable"));
        }
        return texts;
    }

    test::TempDirectory directory;
    test::TempDirectory state;
};

TEST_F(UpdateCorosyncConfTest, AMissingFileIsWritten) {
    EXPECT_EQ(update("config_version: 2\n"), ConfUpdate::Written);
    EXPECT_EQ(content(), "config_version: 2\n");
    struct stat found{};
    ASSERT_EQ(::stat(path().c_str(), &found), 0);
    EXPECT_EQ(found.st_mode & 07777, 0644U);
}

TEST_F(UpdateCorosyncConfTest, AFileWithoutAVersionIsWrittenOver) {
    have("nothing of note\n");
    EXPECT_EQ(update("config_version: 1\n"), ConfUpdate::Written);
    EXPECT_EQ(content(), "config_version: 1\n");
}

TEST_F(UpdateCorosyncConfTest, TheSameBytesAreLeftAlone) {
    have("config_version: 2\n");
    EXPECT_EQ(update("config_version: 2\n"), ConfUpdate::Same);
}

TEST_F(UpdateCorosyncConfTest, AnOlderTextIsRefused) {
    have("config_version: 3\n");
    EXPECT_EQ(update("config_version: 2\n"), ConfUpdate::FileNewer);
    EXPECT_EQ(content(), "config_version: 3\n");
}

TEST_F(UpdateCorosyncConfTest, ANewerTextAndOneOfTheSameVersionReplaceTheFile) {
    have("config_version: 3\n");
    EXPECT_EQ(update("config_version: 4\n"), ConfUpdate::Replaced);
    EXPECT_EQ(update("config_version: 4\n# other bytes\n"), ConfUpdate::Replaced);
    EXPECT_EQ(content(), "config_version: 4\n# other bytes\n");
}

TEST_F(UpdateCorosyncConfTest, ATextWithoutAVersionDoesNothing) {
    have("config_version: 3\n");
    EXPECT_EQ(update(""), ConfUpdate::Nothing);
    EXPECT_EQ(update("totem {\n}\n"), ConfUpdate::Nothing);
    EXPECT_EQ(update("config_version: 0\n"), ConfUpdate::Nothing);
    EXPECT_EQ(content(), "config_version: 3\n");
}

TEST_F(UpdateCorosyncConfTest, ATextOfTheTreeIsWrittenOverWithoutATrace) {
    EXPECT_EQ(update("a\nconfig_version: 2\n"), ConfUpdate::Written);
    EXPECT_EQ(update("b\nconfig_version: 3\n"), ConfUpdate::Replaced);
    // A command that takes a change back writes the earlier text with a version of its own.
    have("a\nconfig_version: 4\n");
    EXPECT_EQ(update("a\nconfig_version: 5\n"), ConfUpdate::Replaced);
    EXPECT_TRUE(kept().empty());
}

TEST_F(UpdateCorosyncConfTest, AnEditOfTheFileIsKept) {
    EXPECT_EQ(update("a\nconfig_version: 2\n"), ConfUpdate::Written);
    have("mine\nconfig_version: 2\n");
    EXPECT_EQ(update("a\nconfig_version: 2\n"), ConfUpdate::Replaced);
    EXPECT_EQ(kept(), std::vector<std::string>{"mine\nconfig_version: 2\n"});
    EXPECT_EQ(content(), "a\nconfig_version: 2\n");
}

// After all addresses have changed the ring runs again with a file that was mended by hand.
TEST_F(UpdateCorosyncConfTest, AnEditStaysIfOnlyItHasAnAddressOfThisHost) {
    const auto text = [](const std::string& address, const std::string& version) {
        return "totem {\n  config_version: " + version +
               "\n}\nnodelist {\n  node {\n    ring0_addr: " + address + "\n  }\n}\n";
    };
    const std::string gone = "192.0.2.1";
    EXPECT_EQ(update(text(gone, "2")), ConfUpdate::Written);
    have(text("127.0.0.1", "2"));
    EXPECT_EQ(update(text(gone, "2")), ConfUpdate::FileFits);
    EXPECT_EQ(content(), text("127.0.0.1", "2"));
    EXPECT_EQ(update(text(gone, "3")), ConfUpdate::Replaced);
    have(text("127.0.0.1", "3"));
    EXPECT_EQ(update(text("127.0.0.2", "3")), ConfUpdate::Replaced);
}

TEST_F(UpdateCorosyncConfTest, WithoutARecordOnlyTheSameVersionTellsAnEdit) {
    have("from before\nconfig_version: 1\n");
    EXPECT_EQ(update("a\nconfig_version: 2\n"), ConfUpdate::Replaced);
    EXPECT_TRUE(kept().empty());
    std::filesystem::remove(state.file("record"));
    have("mine\nconfig_version: 2\n");
    EXPECT_EQ(update("a\nconfig_version: 2\n"), ConfUpdate::Replaced);
    EXPECT_EQ(kept().size(), 1U);
}

TEST_F(UpdateCorosyncConfTest, SaysWhatTheSystemSays) {
    const auto done = update_corosync_conf("config_version: 2\n", directory.file("none/f"),
                                           state.file("record"), null_logger());
    ASSERT_FALSE(done);
    EXPECT_EQ(done.error().code, Errno::NotFound);
}

}  // namespace
}  // namespace cfsgate::gateway::daemon
