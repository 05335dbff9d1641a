// SPDX-License-Identifier: Apache-2.0
#include "clients/host/host_names.h"

#include <gtest/gtest.h>

namespace cfsgate::clients {
namespace {

TEST(HostNames, OneAddressIsInANetwork) {
    const std::vector<std::string> own{"127.0.0.1", "10.0.0.7", "10.0.1.7", "fd00::7"};
    EXPECT_EQ(address_in("10.0.1.0/24", own).value(), "10.0.1.7");
    EXPECT_EQ(address_in("10.0.1.9/24", own).value(), "10.0.1.7");
    EXPECT_EQ(address_in("fd00::/64", own).value(), "fd00::7");
    EXPECT_EQ(address_in("10.0.0.0/23", own).error().code, Errno::NotFound);
    EXPECT_EQ(address_in("10.1.0.0/16", own).error().code, Errno::NotFound);
    for (const char* const text : {"", "10.0.0.0", "10.0.0.0/", "10.0.0.0/33", "x/8"}) {
        EXPECT_EQ(address_in(text, own).error().code, Errno::Invalid) << text;
    }
}

}  // namespace
}  // namespace cfsgate::clients
