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

P9Service::P9Service(FileSystem& files, const P9Options& options, const Logger& log) {
    if (!options.on) return;
    auto started = [&]() -> Result<std::unique_ptr<p9::Server>> {
        return p9::Server::start(files, CFSGATE_TRY(to_server_options(options)), log);
    }();
    if (started) {
        server_ = std::move(*started);
        log->info("serving 9P at {}", options.socket);
        return;
    }
    start_error_ = started.error().detail;
    log->error("9P export unavailable: {}", start_error_);
}

}  // namespace cfsgate::gateway::daemon
