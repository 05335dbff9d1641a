// SPDX-License-Identifier: Apache-2.0
#include "store/model/path_rules.h"

#include <initializer_list>
#include <map>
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
         "nodes/n1/qemu-server/100.conf.tmp.9", "priv/token.cfg.tmp.7", "sdn/.lock", "user.cfg~",
         "priv/.pbs.pw.swp", ".user.cfg.swo", "#user.cfg#", "priv/.fuse_hidden0000011800000001"});
}

TEST(PathClass, PrivateFilesKeysAndCertificatesAreCredentials) {
    expect_class(PathClass::Credentials,
                 {"priv", "priv/lock", "priv/authkey.key", "priv/storage/pbs.enc",
                  "nodes/n1/priv/x", "authkey.pub", "authkey.pub.old", "pve-root-ca.pem",
                  "pve-www.key", "nodes/n1/pve-ssl.key", "nodes/n1/pveproxy-ssl.pem",
                  "nodes/n1/ssh_known_hosts", "ceph/ceph.client.crash.keyring"});
}

TEST(PathClass, SimilarNamesElsewhereAreConfiguration) {
    expect_class(PathClass::Configuration,
                 {"", "ha", "ha/resources.cfg", "manager_status", "ha/manager_status.bak",
                  "ha/manager_status/x", "nodes/lrm_status", "nodes/n1/lxc/lrm_status", "notes.tmp",
                  "notes.tmp.old", "~", "notes.swp", ".swp", ".fuse_hidden.txt", "private",
                  "x/authkey.pub", "corosync.conf", "nodes/n1/qemu-server/100.conf"});
}

TEST(PathClass, WhatFollowsTheRunningSystemIsState) {
    expect_class(PathClass::State,
                 {"sdn/.running-config", "sdn/mac-cache.json", "sdn/pve-ipam-state.json",
                  "priv/jobs/realm-sync-ad.json", "virtual-guest/used-guest-ids"});
    EXPECT_FALSE(is_routine_path("sdn/pve-ipam-state.json")) << "a fork must report it";
}

TEST(PathRules, NameTheLockThatProxmoxTakes) {
    for (const auto& [path, lock] : std::map<std::string, std::string>{
             {"storage.cfg", "file-storage_cfg"},
             {"mapping/pci.cfg", "file-mapping_pci_cfg"},
             {"ha/rules.cfg", "domain-ha"},
             {"ha/crm_commands", "domain-ha"},
             {"sdn/.running-config", "domain-sdn"},
             {"sdn/vnets.cfg", "domain-sdn"},
             {"sdn/pve-ipam-state.json", "file-sdn_pve-ipam-state_json"},
             {"sdn/firewall/net1.fw", "firewall-vnet-net1"},
             {"firewall/100.fw", "firewall-vm-100"},
             {"firewall/cluster.fw", "firewall-cluster"},
             {"nodes/n1/host.fw", "firewall-host-n1"},
             {"priv/acme/default", "acme-default"},
             {"priv/acme/plugins.cfg", "file-priv_acme_plugins_cfg"},
             {"authkey.pub", "authkey"},
             {"priv/jobs/realm-sync-ad.json", "domain-realm-sync"}}) {
        EXPECT_EQ(lock_of(path).cluster, lock);
    }
    EXPECT_EQ(lock_of("nodes/n1/qemu-server/100.conf").local,
              "/var/lock/qemu-server/lock-100.conf");
    EXPECT_EQ(lock_of("nodes/n1/lxc/101.conf").local, "/run/lock/lxc/pve-config-101.lock");
    EXPECT_EQ(lock_of("nodes/n1/config").local, "/var/lock/pvenode.lock");
}

}  // namespace
}  // namespace cfsgate
