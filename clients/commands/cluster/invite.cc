// SPDX-License-Identifier: Apache-2.0
// Lets one new host join, without ssh and passwords. Any member answers it: each one's daemon runs `cfsgate-invite`
// while an invitation holds.
#include <algorithm>
#include <chrono>
#include <ctime>
#include <thread>

#include "clients/cluster/executor/inspection.h"
#include "clients/cluster/model/tree_keys.h"
#include "clients/cluster/node/invitation_files.h"
#include "clients/cluster/node/token_join_endpoint.h"
#include "clients/cluster/plans/checks.h"
#include "clients/commands/cluster/run.h"
#include "clients/commands/command_table.h"
#include "clients/host/https.h"
#include "clients/instance/control_client.h"
#include "clients/instance/status_client.h"
#include "clients/terminal/output.h"
#include "store/base/base64.h"

namespace cfsgate::clients {
namespace {

constexpr Option kMinutes{.name = "minutes",
                          .value = "MINUTES",
                          .help = "lifetime of the token, 1 to 1440",
                          .initial = "30",
                          .max = 1440};
constexpr Option kRevoke{.name = "revoke", .help = "revoke the token for NODE"};

/// Terminals take 4095 characters in a line.
constexpr std::size_t kMembersInLineMax = 16;
constexpr std::size_t kTokenSecretBytes = 24;
constexpr std::chrono::seconds kUntilAnswered{20};
constexpr std::chrono::milliseconds kBetweenQuestions{200};

/// The places where those members answer that are there; this one comes first.
std::vector<std::string> places_in(const responses::Status& status) {
    if (!status.invite_port) return {};
    std::vector<std::string> places;
    for (const responses::Node& node : status.nodes()) {
        const std::string address = node.ip.value_or("");
        if (!node.online || address.empty()) continue;
        const bool is_own = node.name == status.node;
        places.insert(is_own ? places.begin() : places.end(),
                      server_address(address, *status.invite_port));
    }
    places.resize(std::min(places.size(), kMembersInLineMax));
    return places;
}

Result<Invitation> make_invitation(const Arguments& arguments, const ClusterState& state,
                                   LocalNode& local) {
    const StatusAnswer answer = ask_status(arguments.control);
    if (!answer.status) return fail(Errno::InputOutput, answer.error.text);
    const std::string authority = CFSGATE_TRY(local.tree().read(tree_keys::kAuthority));
    if (authority.empty()) {
        return fail(Errno::NotFound, "the cluster has no CA; run 'cfsgate cluster updatecerts'");
    }
    Invitation invitation;
    invitation.node = arguments.operands[0];
    invitation.cluster = cluster_name_of(*state.configuration).value_or("the cluster");
    invitation.members = places_in(*answer.status);
    invitation.pin = CFSGATE_TRY(certificate_pin(authority));
    invitation.secret = encode_base64(CFSGATE_TRY(local.random_bytes(kTokenSecretBytes)));
    invitation.until = std::time(nullptr) + Moment{60} * arguments.number(kMinutes);
    return invitation;
}

/// The daemon here has just learned that it is to answer. So a line that nobody can use is never given away.
Status await_answer(const Invitation& invitation) {
    Invitation to_here = invitation;
    to_here.members.resize(1);
    const auto here = make_token_join_endpoint(std::move(to_here));
    const auto end = std::chrono::steady_clock::now() + kUntilAnswered;
    for (;;) {
        const auto answered = here->info();
        if (answered) return {};
        const bool is_final = answered.error().code == Errno::NotSupported;
        if (is_final || std::chrono::steady_clock::now() > end)
            return tl::unexpected(answered.error());
        std::this_thread::sleep_for(kBetweenQuestions);
    }
}

Result<int> revoke(const Arguments& arguments, const TreeFiles& tree) {
    const std::string& node = arguments.operands[0];
    CFSGATE_TRY(tree.remove_file(path_of_invitation(node)));
    return report_success(arguments, {{"ok", true}}, {"Revoked any join token for " + node + "."});
}

int print_invitation(const Arguments& arguments, const Invitation& invitation) {
    const std::string line = invitation_text(invitation);
    if (arguments.json) {
        print_json({{"ok", true},
                    {"node", invitation.node},
                    {"until", invitation.until},
                    {"invitation", line}});
        return kOk;
    }
    std::fprintf(stderr,
                 "Run 'cfsgate cluster join -' on %s and paste the join token below. Keep it "
                 "secret. It expires in %u minutes.\n",
                 invitation.node.c_str(), arguments.number(kMinutes));
    print_line(line);
    return kOk;
}

Result<int> run_cluster_invite(const Arguments& arguments, Environment& environment) {
    const TreeFiles tree = environment.local().tree();
    if (!is_name(arguments.operands[0]))
        return refuse(arguments, "invalid node name '" + arguments.operands[0] + "'");
    if (arguments.has(kRevoke)) return revoke(arguments, tree);
    const ClusterState state = inspect_cluster(environment);
    const auto problems = problems_of_change(state);
    if (!problems.empty()) return refuse(arguments, problems.front().text, kFailed);
    const auto invitation = CFSGATE_TRY(make_invitation(arguments, state, environment.local()));
    const bool is_member = find_member(state.members(), invitation.node) != nullptr;
    const InvitationRecord record{.node = invitation.node,
                                  .secret_digest = digest_of_secret(invitation.secret),
                                  .until = invitation.until,
                                  .made_on = state.local.name,
                                  .is_member = is_member};
    const std::string path = path_of_invitation(record.node);
    CFSGATE_TRY(tree.write(path, invitation_record_text(record)));
    const Status answered = await_answer(invitation);
    if (answered) return print_invitation(arguments, invitation);
    [[maybe_unused]] const Status removed = tree.remove_file(path);
    return refuse(arguments,
                  "cannot verify the new join token on this node: " + answered.error().detail +
                      "; see the daemon's log",
                  kFailed);
}

}  // namespace

const DeclaredCommand kClusterInviteCommand({
    .name = "cluster invite",
    .operands = "NODE",
    .summary = "Create or revoke a join token",
    .description =
        "The token lets the host NODE join once without SSH access to a member. Keep it secret: "
        "anyone who has it can join under that name.",
    .examples = {"cfsgate cluster invite n4", "cfsgate cluster invite n4 --revoke"},
    .options = {kMinutes, kRevoke},
    .run = on_this_host<run_cluster_invite>,
    .listed = {Section::Membership, 4},
    .use = {Reach::Daemon, InShadow::Refused},
});

}  // namespace cfsgate::clients
