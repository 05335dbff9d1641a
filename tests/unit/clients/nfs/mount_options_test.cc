// SPDX-License-Identifier: Apache-2.0
#include "clients/nfs/mount_options.h"

#include <gtest/gtest.h>

namespace cfsgate::clients {
namespace {

TEST(MountNfsOptions, NameThePortForBothProtocols) {
    LocalExport from;
    from.port = 12049;
    EXPECT_EQ(mount_source(from), "127.0.0.1:/etc/pve");
    const std::string options = mount_options(from);
    EXPECT_NE(options.find(",port=12049,"), std::string::npos);
    EXPECT_NE(options.find(",mountport=12049,"), std::string::npos);
    EXPECT_NE(options.find(",nolock,hard,"), std::string::npos);
    EXPECT_EQ(options.find(",ro"), std::string::npos);
}

TEST(MountNfsOptions, SpeakToAnAddressOfVersion6) {
    LocalExport from;
    from.address = "::1";
    EXPECT_EQ(mount_source(from), "[::1]:/etc/pve");
    EXPECT_NE(mount_options(from).find("proto=tcp6"), std::string::npos);
    EXPECT_NE(mount_options(from).find("mountproto=tcp6"), std::string::npos);
}

TEST(MountNfsOptions, PreventWholePageWritesIfTheKernelCan) {
    const auto has_option = [](const char* release) {
        LocalExport from;
        from.kernel_release = release;
        return mount_options(from).find(",noalignwrite,") != std::string::npos;
    };
    for (const char* release : {"5.15.158-2-pve", "6.1.0-28-amd64", "6.8.12-4-pve", "6.11.11"})
        EXPECT_FALSE(has_option(release)) << release;
    for (const char* release : {"6.12.38+deb13-amd64", "6.14.8-2-pve", "7.0.2"})
        EXPECT_TRUE(has_option(release)) << release;
}

TEST(MountNfsOptions, LetTheUsersOwnComeLast) {
    LocalExport from;
    from.read_only = true;
    from.options = {"actimeo=3", "noexec,soft"};
    EXPECT_TRUE(mount_options(from).ends_with(",nodev,ro,actimeo=3,noexec,soft"));
    const auto command = mount_command(from, "/srv/pve");
    EXPECT_EQ(command.front(), "mount");
    EXPECT_EQ(command.back(), "/srv/pve");
}

}  // namespace
}  // namespace cfsgate::clients
