// SPDX-License-Identifier: Apache-2.0
// A new key for a ring.
#include <unistd.h>

#include "clients/cluster/commands/options.h"
#include "clients/cluster/executor/run.h"
#include "clients/cluster/node/machine.h"
#include "clients/commands.h"

namespace cfsgate::clients {
namespace {

int run_cluster_keygen(const Arguments& arguments) {
    const std::string& path = arguments.operands[0];
    Plan plan;
    plan.done = path + " is a new key";
    if (::access(path.c_str(), F_OK) == 0) {
        plan.problems.push_back({"", path + " exists already", "name another file"});
    }
    plan.steps.push_back({MakeKey{path}});
    Machine machine(arguments);
    return run_plan(arguments, plan, machine);
}

}  // namespace

const Command kClusterKeygenCommand{
    .name = "cluster keygen",
    .operands = "FILE",
    .summary = "Generate a corosync authkey file",
    .description =
        "FILE must not exist. To change the key of a running cluster, use \"cfsgate cluster "
        "rekey\".",
    .examples = {"cfsgate cluster keygen /root/authkey.new"},
    .options = change_options(),
    .run = run_cluster_keygen,
};

}  // namespace cfsgate::clients
