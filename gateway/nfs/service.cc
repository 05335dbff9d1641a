// SPDX-License-Identifier: Apache-2.0
#include "gateway/nfs/service.h"

#include <linux/capability.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <fstream>
#include <sstream>
#include <system_error>
#include <utility>

#include "store/base/memory.h"

namespace cfsgate::gateway::daemon {
namespace {

const std::vector<std::string> kListenByDefault{"127.0.0.1", "::1"};

constexpr std::chrono::seconds kBetweenStarts{2};

/// "; user 1000 has the port", or nothing. The export itself has `own` listeners.
std::string describe_listener(std::uint16_t port, std::size_t own = 0) {
    constexpr const char* kListens = "0A";
    for (const char* table : {"/proc/net/tcp", "/proc/net/tcp6"}) {
        std::ifstream lines(table);
        for (std::string line; std::getline(lines, line);) {
            std::istringstream words(line);
            std::string number, local, remote, state, queues, timer, retransmits, user;
            words >> number >> local >> remote >> state >> queues >> timer >> retransmits >> user;
            if (state != kListens) continue;
            if (std::strtoul(local.substr(local.rfind(':') + 1).c_str(), nullptr, 16) != port)
                continue;
            if (own > 0 && user == std::to_string(::geteuid())) {
                --own;
                continue;
            }
            return "; user " + user + " is listening on port " + std::to_string(port);
        }
    }
    return "";
}

#if !defined(__SANITIZE_ADDRESS__) && !defined(__SANITIZE_THREAD__)
bool may_lock_without_limit() {
    __user_cap_header_struct header{_LINUX_CAPABILITY_VERSION_3, 0};
    __user_cap_data_struct data[_LINUX_CAPABILITY_U32S_3] = {};
    if (::syscall(SYS_capget, &header, data) != 0) return false;
    return (data[0].effective & (1U << CAP_IPC_LOCK)) != 0;
}
#endif

}  // namespace

Result<nfs::ServerOptions> to_server_options(const NfsOptions& options,
                                             std::chrono::milliseconds deadline) {
    nfs::ServerOptions out;
    out.listen_where_possible = options.listen.empty();
    for (const std::string& text : options.listen.empty() ? kListenByDefault : options.listen) {
        const auto address = IpAddress::parse(text);
        if (!address) return fail(Errno::Invalid, "nfs-listen: " + address.error().detail);
        out.listen.push_back({*address, options.port});
    }
    out.rules = CFSGATE_TRY(parse_export_rules(options.allow));
    for (const ExportRule& rule : out.rules.all()) {
        out.networks.push_back(rule.network.to_string());
    }
    out.policy = options.policy;
    out.deadline = deadline;
    out.paused = true;
    out.locks.grace = options.grace;
    out.locks.rpcbind = options.rpcbind;
    if (!options.state_directory.empty()) {
        out.locks.clients_file = options.state_directory + "/nfs-lock-clients";
    }
    return out;
}

NfsService::NfsService(FileSystem& files, const NfsOptions& options,
                       std::chrono::milliseconds deadline, Logger log)
    : files_(files), log_(std::move(log)) {
    const auto wanted = to_server_options(options, deadline);
    if (!options.on || !wanted) {
        why_off_ = options.on ? wanted.error().detail : "switched off";
        if (options.on) log_->error("NFS export unavailable: {}", why_off_);
        return;
    }
    if (start(*wanted)) {
        const Listening listening = server()->listening();
        if (listening.errors.empty()) return;
        log_->error("NFS export unavailable at some addresses{}",
                    describe_listener(options.port, listening.addresses.size()));
        return;
    }
    log_->error("NFS export unavailable: {}{}; retrying in the background", why_off(),
                describe_listener(options.port));
    starter_.start("nfs-start", "starting the NFS export", [this, wanted = *wanted] {
        while (starter_.pause(kBetweenStarts) && !start(wanted)) {
        }
    });
    starter_.wake();
}

bool NfsService::start(const nfs::ServerOptions& options) {
    auto started = nfs::Server::start(files_, options, log_);
    {
        const MutexLock lock(mutex_);
        if (!started) {
            why_off_ = started.error().detail;
            return false;
        }
        server_ = std::move(*started);
        if (is_resumed_) server_->resume();
    }
    log_->info("serving {} over NFS at {}", "/etc/pve", addresses());
    return true;
}

void NfsService::resume() {
    const MutexLock lock(mutex_);
    is_resumed_ = true;
    if (server_) server_->resume();
}

const nfs::Server* NfsService::server() const {
    const MutexLock lock(mutex_);
    return server_.get();
}

std::string NfsService::why_off() const {
    const MutexLock lock(mutex_);
    return why_off_;
}

std::string NfsService::addresses() const {
    std::string text;
    const nfs::Server* const server = this->server();
    if (server == nullptr) return text;
    for (const SocketAddress& address : server->addresses()) {
        text += (text.empty() ? "" : " and ") + address.to_string();
    }
    return text;
}

Result<std::vector<responses::NfsClient>> NfsService::clients() const {
    const nfs::Server* const server = this->server();
    if (server == nullptr) {
        return fail(Errno::NotSupported, "the NFS export is unavailable: " + why_off());
    }
    return server->clients();
}

void prepare_for_memory_pressure(const Logger& log) {
    // Both need privileges that a container may not have; without them it works as well, as long
    // as there is memory.
#ifdef PR_SET_IO_FLUSHER
    if (::prctl(PR_SET_IO_FLUSHER, 1, 0, 0, 0) != 0) {
        log->debug("cannot set PR_SET_IO_FLUSHER: {}", std::generic_category().message(errno));
    }
#endif
#if !defined(__SANITIZE_ADDRESS__) && !defined(__SANITIZE_THREAD__)
    // With a limit, later mappings could fail; so without one or not at all.
    if (!may_lock_without_limit()) {
        log->debug("cannot lock memory: missing CAP_IPC_LOCK");
    } else if (const Status locked = lock_memory(); !locked) {
        log->debug("{}", locked.error().detail);
    }
#endif
}

}  // namespace cfsgate::gateway::daemon
