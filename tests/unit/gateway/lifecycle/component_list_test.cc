// SPDX-License-Identifier: Apache-2.0
#include "gateway/lifecycle/component_list.h"

#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

namespace cfsgate::gateway::daemon {
namespace {

/// Appends its name to the status field `node`, or fails.
class ReportingComponent final : public Component {
public:
    explicit ReportingComponent(const char* name, Status result = {})
        : name_(name), result_(std::move(result)) {}

    const char* name() const override { return name_; }
    void stop() override {}
    Status report(responses::Status& status) const override {
        status.node += name_;
        return result_;
    }

private:
    const char* name_;
    Status result_;
};

TEST(ComponentListTest, StopsInReverseOrderAndNamesThePhase) {
    ComponentList components;
    std::atomic<const char*> phase{""};
    std::vector<std::string> phases;
    for (const char* name : {"the store", "the mount"}) {
        components.on_stop(name, [&] { phases.emplace_back(phase.load()); });
    }
    components.stop(phase);
    EXPECT_EQ(phases, (std::vector<std::string>{"stopping the mount", "stopping the store"}));
}

TEST(ComponentListTest, CollectsReportsUpToTheFirstError) {
    ComponentList components;
    components.add<ReportingComponent>("a");
    components.add<ReportingComponent>("b", fail(Errno::Busy));
    components.add<ReportingComponent>("c");
    responses::Status status;
    const Status reported = components.report(status);
    ASSERT_FALSE(reported);
    EXPECT_EQ(reported.error().code, Errno::Busy);
    EXPECT_EQ(status.node, "ab");
}

}  // namespace
}  // namespace cfsgate::gateway::daemon
