// SPDX-License-Identifier: Apache-2.0
#include "gateway/p9/service.h"

namespace cfsgate::gateway::daemon {

Result<p9::ServerOptions> to_server_options(const P9Options& options) {
    p9::ServerOptions out;
    out.socket = options.socket;
    for (const std::string& text : options.listen) {
        const auto address = SocketAddress::parse(text);
        if (!address) return fail(Errno::Invalid, "9p-listen: " + address.error().detail);
        out.listen.push_back(*address);
    }
    out.rules = CFSGATE_TRY(parse_export_rules(options.allow));
    out.policy = options.policy;
    return out;
}

}  // namespace cfsgate::gateway::daemon
