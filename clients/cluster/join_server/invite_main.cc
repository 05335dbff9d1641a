// SPDX-License-Identifier: Apache-2.0
// `cfsgate-invite NODE ADDRESS:PORT` serves hosts that have a join token. The daemon of each member
// runs it while a token is valid, and closes its standard input to stop it. It is a separate program
// so that the daemon starts no processes on behalf of other hosts.
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include "clients/cluster/join_server/invitation_look.h"
#include "clients/cluster/join_server/join_routes.h"
#include "clients/cluster/join_server/local_member.h"
#include "clients/cluster/model/tree_keys.h"
#include "clients/cluster/node/invitation_files.h"
#include "clients/cluster/node/join_protocol.h"
#include "clients/instance/control_client.h"
#include "clients/instance/status_client.h"
#include "gateway/http/server.h"
#include "store/base/default_paths.h"

namespace {

using namespace cfsgate;           // NOLINT(google-build-using-namespace): this file is its user
using namespace cfsgate::clients;  // NOLINT(google-build-using-namespace)
namespace http = cfsgate::gateway::http;
using nlohmann::json;

constexpr std::size_t kRequestBytesMax = 10'000;
constexpr std::chrono::seconds kForAnswer{120};  // so long the new host waits
constexpr std::chrono::seconds kForQuorum{3};
constexpr std::chrono::milliseconds kBetweenLooks{100};
static_assert(2 * kForQuorum + LocalMember::kChangeTimeout < kForAnswer,
              "a request may wait for a quorum check in progress and for the next one");
constexpr int kProgramsMax = 16;  // each asks the daemon, which takes 64 connections
constexpr std::string_view kScheme = "Bearer ";

/// Answers the requests of all hosts. Threads: any.
class AnsweringMember {
public:
    AnsweringMember(std::string node, TreeFiles tree, std::string certificates)
        : node_(std::move(node)), tree_(std::move(tree)), certificates_(std::move(certificates)) {}

    http::Answer answer(const http::Request& request) {
        if (request.path == join_protocol::kCertificatesRoute) {
            return {.type = kJson, .body = certificates_};
        }
        const auto seen = look_.get();
        if (!seen) return refusal(join_protocol::kHttpUnavailable, seen.error().detail);
        // Without quorum, this node may not know that the token was revoked.
        if (!seen->has_quorum) return refusal(join_protocol::kHttpUnavailable, "it has no quorum");
        const std::string invited = invited_node(*seen, request.header("authorization"));
        if (invited.empty()) {
            ++refused_;
            return refusal(join_protocol::kHttpForbidden,
                           "join token rejected: it has expired, been revoked or already been "
                           "used. Create a new one with 'cfsgate cluster invite NODE'.");
        }
        const Running running(programs_);
        if (running.number > kProgramsMax) {
            return refusal(join_protocol::kHttpUnavailable, "too many hosts are joining");
        }
        LocalMember member(node_, default_paths::kControl);
        JoinReply reply =
            serve_join_request({invited, request.path, request.body, seen->configuration}, member);
        http::Answer answer{.status = reply.status, .body = std::move(reply.body)};
        if (reply.status == join_protocol::kHttpOk) answer.type = kJson;
        return answer;
    }

    int refused() const { return refused_; }

private:
    static constexpr const char* kJson = "application/json";

    struct Seen {
        bool has_quorum = false;
        std::vector<InvitationRecord> invitations;
        std::string configuration;
    };
    /// A program counts for as long as this lives.
    struct Running {
        explicit Running(std::atomic<int>& programs) : all(programs), number(++programs) {}
        ~Running() { --all; }
        Running(const Running&) = delete;
        Running& operator=(const Running&) = delete;

        std::atomic<int>& all;
        const int number;
    };

    /// Waits a little: corosync takes it away for a moment when the list of members changes.
    static bool has_quorum() {
        const auto end = std::chrono::steady_clock::now() + kForQuorum;
        for (;;) {
            const auto status = ask_status(default_paths::kControl).status;
            if (status && status->quorate) return true;
            if (std::chrono::steady_clock::now() > end) return false;
            std::this_thread::sleep_for(kBetweenLooks);
        }
    }

    Result<Seen> look() const {
        if (!has_quorum()) return Seen{};
        const Moment now = std::time(nullptr);
        Seen seen{.has_quorum = true, .invitations = {}, .configuration = {}};
        seen.invitations = CFSGATE_TRY(list_invitations(tree_, now - kForJoin));
        seen.configuration = CFSGATE_TRY(tree_.read("corosync.conf"));
        return seen;
    }

    /// Empty: nobody is invited with that.
    static std::string invited_node(const Seen& seen, std::string_view authorization) {
        if (!authorization.starts_with(kScheme)) return {};
        const std::string_view secret = authorization.substr(kScheme.size());
        const Moment now = std::time(nullptr);
        for (const InvitationRecord& record : seen.invitations) {
            if (admits(record, secret, now, seen.configuration)) return record.node;
        }
        return {};
    }

    static http::Answer refusal(unsigned status, const std::string& reason) {
        return {.status = status, .body = reason + "\n"};
    }

    const std::string node_;
    const TreeFiles tree_;
    const std::string certificates_;
    SharedLook<Result<Seen>> look_{[this] { return look(); }, kBetweenLooks};
    std::atomic<int> refused_ = 0;
    std::atomic<int> programs_ = 0;
};

/// Returns when the daemon has closed its end, or has gone.
void wait_for_end() {
    char byte = 0;
    for (;;) {
        const ssize_t count = ::read(STDIN_FILENO, &byte, 1);
        if (count == 0 || (count < 0 && errno != EINTR)) return;
    }
}

Status serve(const std::string& node, const std::string& place) {
    const TreeFiles tree(default_paths::kControl);
    const std::string authority = CFSGATE_TRY(tree.read(tree_keys::kAuthority));
    const std::string certificate = CFSGATE_TRY(tree.read(tree_keys::node_certificate(node)));
    const std::string key = CFSGATE_TRY(tree.read(tree_keys::node_key(node)));
    if (certificate.empty() || key.empty()) {
        return fail(Errno::NotFound,
                    "this node has no certificate; run 'cfsgate cluster updatecerts'");
    }
    const json certificates{{"authority", authority},
                            {"member", certificate},
                            {join_protocol::kVersionField, join_protocol::kProtocolVersion}};
    AnsweringMember member(node, tree, certificates.dump());
    const auto server = CFSGATE_TRY(
        http::Server::start({.place = place,
                             .certificate = certificate,
                             .key = key,
                             .body_bytes_max = kRequestBytesMax,
                             .handler_waits = true,
                             .silence_seconds_max = kForAnswer.count()},
                            [&](const auto& request) { return member.answer(request); }));
    wait_for_end();
    if (member.refused() > 0) {
        std::fprintf(stderr, "rejected requests without a valid join token: %d\n",
                     member.refused());
    }
    [[maybe_unused]] const Status removed = remove_old_invitations(tree, std::time(nullptr));
    // A program that still runs for somebody comes to its end without this one.
    std::_Exit(0);
}

}  // namespace

int main(int argc, char** argv) {
    if (argc != 3) {
        std::fputs(
            "Usage: cfsgate-invite NODE ADDRESS:PORT\nThis program is started by cfsgated.\n",
            stderr);
        return 2;
    }
    const Status served = serve(argv[1], argv[2]);
    std::fprintf(stderr, "%s\n", served.error().detail.c_str());
    return 1;
}
