// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/executor/inspection.h"
#include "clients/cluster/formats/certificates.h"
#include "clients/cluster/formats/join_text.h"
#include "clients/cluster/model/tree_keys.h"
#include "clients/cluster/node/join_protocol.h"
#include "clients/cluster/plans/checks.h"
#include "clients/commands/cluster/run.h"
#include "clients/commands/command_table.h"
#include "clients/instance/control_client.h"
#include "clients/terminal/output.h"

namespace cfsgate::clients {
namespace {

constexpr Option kJoinProtocol{.name = "protocol",
                               .help = "print only the version of the join protocol"};

/// A certificate that the administrator has put there comes before the cluster's own.
Result<std::string> fingerprint_of(const TreeFiles& tree, const std::string& node) {
    std::string certificate = CFSGATE_TRY(tree.read("nodes/" + node + "/pveproxy-ssl.pem"));
    if (certificate.empty()) {
        certificate = CFSGATE_TRY(tree.read(tree_keys::node_certificate(node)));
    }
    if (certificate.empty()) {
        return fail(Errno::NotFound,
                    node + " has no certificate; run 'cfsgate cluster updatecerts' there");
    }
    return certificate_fingerprint(certificate);
}

Result<int> run_cluster_join_info(const Arguments& arguments, Environment& environment) {
    if (arguments.has(kJoinProtocol)) {
        print_line(std::to_string(join_protocol::kProtocolVersion));
        return kOk;
    }
    const ClusterState state = inspect_cluster(environment);
    const auto problems = problems_of_change(state);
    if (!problems.empty()) return refuse(arguments, problems.front().text, kFailed);
    const auto fingerprint =
        CFSGATE_TRY(fingerprint_of(environment.local().tree(), state.local.name));
    const auto text = CFSGATE_TRY(
        make_join_text(*state.configuration, state.local.name,
                       state.local.addresses.empty() ? "" : state.local.addresses[0], fingerprint));
    return report_success(
        arguments, {{"ok", true}, {"information", text}, {"fingerprint", fingerprint}}, {text});
}

}  // namespace

const DeclaredCommand kClusterJoinInfoCommand({
    .name = "cluster join-info",
    .summary = "Print the join information",
    .description =
        "Pass the output to \"cfsgate cluster join\" on a new node. It contains no secret; the new "
        "node still needs SSH access or the root password.",
    .options = {kJoinProtocol},
    .run = on_this_host<run_cluster_join_info>,
    .listed = {Section::Membership, 3},
    .use = {Reach::Daemon, InShadow::Refused},
});

}  // namespace cfsgate::clients
