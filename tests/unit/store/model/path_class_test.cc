// SPDX-License-Identifier: Apache-2.0
#include "store/model/path_class.h"

#include <initializer_list>
#include <string>

#include <gtest/gtest.h>

namespace cfsgate {
namespace {

void expect_class(PathClass expected, std::initializer_list<std::string> paths) {
    for (const std::string& path : paths) {
        EXPECT_EQ(classify_path(path), expected) << path;
        EXPECT_EQ(classify_path("/" + path), expected) << "/" << path;
    }
}

TEST(PathClass, HaStatusLocksAndTemporaryFilesAreRuntimeState) {
    expect_class(
        PathClass::Runtime,
        {"ha/manager_status", "ha//crm_commands", "nodes/n1/lrm_status",
         "priv/lock/ha_manager_lock", "priv/lock/file-storage_cfg/x", "nodes/n1/lrm_status.tmp.812",
         "nodes/n1/qemu-server/100.conf.tmp.9", "priv/token.cfg.tmp.7"});
}

TEST(PathClass, PrivateFilesKeysAndCertificatesAreCredentials) {
    expect_class(
        PathClass::Credentials,
        {"priv", "priv/lock", "priv/authkey.key", "priv/storage/pbs.enc", "nodes/n1/priv/x",
         "authkey.pub", "authkey.pub.old", "pve-root-ca.pem", "pve-www.key", "nodes/n1/pve-ssl.key",
         "nodes/n1/pveproxy-ssl.pem", "nodes/n1/ssh_known_hosts"});
}

TEST(PathClass, SimilarNamesElsewhereAreConfiguration) {
    expect_class(PathClass::Configuration,
                 {"", "ha", "ha/resources.cfg", "manager_status", "ha/manager_status.bak",
                  "ha/manager_status/x", "nodes/lrm_status", "nodes/n1/lxc/lrm_status", "notes.tmp",
                  "notes.tmp.old", "private", "x/authkey.pub", "corosync.conf",
                  "nodes/n1/qemu-server/100.conf"});
}

}  // namespace
}  // namespace cfsgate
