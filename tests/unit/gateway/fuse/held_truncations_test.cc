// SPDX-License-Identifier: Apache-2.0
#include "gateway/fuse/held_truncations.h"

#include <cstdint>
#include <memory>

#include <gtest/gtest.h>

namespace cfsgate::gateway::fuse {
namespace {

/// The stop fails a write in flight, but the kernel sends it to the next process again.
TEST(HeldTruncationsTest, TheNextProcessKeepsTheTruncationOfAnUnansweredWrite) {
    for (const auto end : {&HeldTruncations::published, &HeldTruncations::refused}) {
        HeldTruncations held([](const HandlePtr&) {}, [] { return false; });
        HandleSlot slot{};
        const auto handle = std::make_shared<Handle>();
        handle->file = std::make_shared<OpenFile>();
        handle->slot = &slot;
        held.restore(handle, Handle::Hold::Held);
        ASSERT_TRUE(held.take_for_write(handle));

        held.leave();
        (held.*end)(handle);
        EXPECT_EQ(slot.hold, static_cast<std::uint32_t>(Handle::Hold::Held));
    }
}

}  // namespace
}  // namespace cfsgate::gateway::fuse
