// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/formats/datacenter.h"

#include <gtest/gtest.h>

namespace cfsgate::clients {
namespace {

TEST(Datacenter, ALineHasSeveralValues) {
    const std::string text = "keyboard: de\nmigration: secure,network=10.0.0.0/24\r\n";
    EXPECT_EQ(datacenter_value(text, "migration", "network"), "10.0.0.0/24");
    EXPECT_EQ(datacenter_value(text, "migration", "type"), "");
    EXPECT_EQ(datacenter_value(text, "replication", "network"), "");
}

}  // namespace
}  // namespace cfsgate::clients
