// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/node/ssh_join_endpoint.h"

#include <chrono>
#include <utility>
#include <vector>

#include "clients/cluster/node/command_join_endpoint.h"

namespace cfsgate::clients {

std::unique_ptr<JoinEndpoint> make_ssh_join_endpoint(SshClient ssh, std::string host) {
    auto run = [client = std::move(ssh),
                host](const std::vector<std::string>& words) -> Result<ProgramOutput> {
        constexpr std::chrono::seconds kCommandTimeout{120};
        std::vector<std::string> escaped;
        escaped.reserve(words.size());
        for (const std::string& word : words) escaped.push_back(quoted(word));
        auto done = client.run(host, escaped, kCommandTimeout);
        // pvecm exits with 255 on any error, as ssh does. Another connection tells them apart.
        if (done && done->code == kSshFailed && words.front() == "pvecm" &&
            ssh_failure(client.run(host, {"true"}, kCommandTimeout)).empty()) {
            return done;
        }
        const std::string failure = ssh_failure(done);
        if (failure.empty()) return done;
        return fail(Errno::TryAgain, "cannot reach " + host + " over SSH: " + failure);
    };
    return std::make_unique<CommandJoinEndpoint>(std::move(host), std::move(run),
                                                 MemberSoftware::None);
}

}  // namespace cfsgate::clients
