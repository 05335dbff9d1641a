// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/node/remote_hosts.h"

namespace cfsgate::clients {

Result<ProgramOutput> RemoteHosts::run(const std::string& host,
                                       const std::vector<std::string>& words,
                                       std::chrono::seconds limit) const {
    if (web_member_ && host == web_member_->host()) return web_member_->run(words, limit);
    if (inviting_ && host == inviting_->name()) return inviting_->run(words, limit);
    return ssh_.run(host, words, limit);
}

}  // namespace cfsgate::clients
