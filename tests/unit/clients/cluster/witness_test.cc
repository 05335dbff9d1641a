// SPDX-License-Identifier: Apache-2.0
// A quorum device whose host no member logs in to.

#include "clients/cluster/formats/witness.h"

#include <gtest/gtest.h>

#include "clients/cluster/formats/device_state.h"
#include "clients/cluster/plans/qdevice.h"
#include "tests/unit/clients/cluster/hosts.h"
#include "tests/unit/clients/recorded.h"

namespace cfsgate::clients {
namespace {

const Witness kWitness{"2001:db8::9", "testcl", std::string("a\0b", 3), "keys"};

TEST(WitnessLine, IsTakenOnlyAsAWhole) {
    const std::string text = witness_text(kWitness);
    const Witness read = read_witness(text).value();
    EXPECT_EQ(read.address, kWitness.address);
    EXPECT_EQ(read.cluster, kWitness.cluster);
    EXPECT_EQ(read.authority, kWitness.authority);
    EXPECT_EQ(read.keys, kWitness.keys);
    for (std::size_t size = 0; size < text.size(); ++size) {
        EXPECT_FALSE(read_witness(text.substr(0, size))) << size;
    }
    EXPECT_FALSE(read_witness(text + ","));
    EXPECT_FALSE(read_witness("10.0.0.9"));
}

TEST(PlanQdevice, WithALineNobodyLogsInToTheWitness) {
    const ClusterState host = member(recorded("after-addnode.conf"));
    const Plan plan = plan_qdevice_setup(host, kWitness.address, kWitness);
    const Texts made = steps(plan);
    for (const std::string& step : made) {
        EXPECT_EQ(step.find(kWitness.address), std::string::npos) << step;
    }
    EXPECT_EQ(made.front(), "install the QDevice certificate on node2");
    EXPECT_EQ(made.back(), "wait until the QDevice votes for all nodes");
    EXPECT_EQ(plan.steps[1].action.as<InstallQDeviceCertificate>()->keys, kWitness.keys);

    Witness other = kWitness;
    other.cluster = "other";
    EXPECT_EQ(problems(plan_qdevice_setup(host, other.address, other)),
              Texts{"the token is for the cluster other"});
}

TEST(DeviceState, HasTheFlagsOfCorosync) {
    using Flags = responses::QDeviceFlags;
    auto listed = device_states_in(
        "\nMembership information\n----------------------\n"
        "    Nodeid      Votes    Qdevice Name\n"
        "         1          1         NR 10.77.0.1 (local)\n"
        "         2          1    A,V,NMW 10.77.0.2\n"
        "         3          1   NA,NV,MW 10.77.0.3\n"
        "         0          0            Qdevice (votes 1)\n");
    EXPECT_EQ(flags_of(listed.at(1)) + flags_of(listed.at(2)) + flags_of(listed.at(3)),
              "NRA,V,NMWNA,NV,MW");
    EXPECT_FALSE(device_states_in("         1          1 10.77.0.1 (local)\n").at(1));
    EXPECT_EQ(flags_of(std::nullopt), "NR");
    EXPECT_EQ(flags_of(Flags{true, true, false}), "A,V,NMW");
    EXPECT_EQ(flags_of(Flags{}), "NA,NV,NMW");
    EXPECT_EQ(flags_of(Flags{true, true, true}), "A,V,MW");
    EXPECT_NE(describe_device(Flags{true, false, false}).find("does not vote"), std::string::npos);
}

}  // namespace
}  // namespace cfsgate::clients
