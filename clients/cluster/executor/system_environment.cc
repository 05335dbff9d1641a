// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/executor/system_environment.h"

#include <cstdio>
#include <ctime>
#include <mutex>
#include <optional>
#include <thread>
#include <utility>
#include <vector>

#include "clients/cluster/node/api_join_endpoint.h"
#include "clients/cluster/node/command_join_endpoint.h"
#include "clients/cluster/node/interruption.h"
#include "clients/cluster/node/link_probe.h"
#include "clients/cluster/node/member_ssh.h"
#include "clients/cluster/node/ssh_node.h"
#include "clients/cluster/node/system_node.h"
#include "clients/cluster/node/token_join_endpoint.h"
#include "clients/instance/selection.h"
#include "clients/terminal/output.h"

namespace cfsgate::clients {
namespace {

class SystemClock final : public CommandClock {
public:
    std::chrono::milliseconds elapsed() override {
        return std::chrono::duration_cast<std::chrono::milliseconds>(
            std::chrono::steady_clock::now().time_since_epoch());
    }
    Moment wall_time() override { return std::time(nullptr); }
    void sleep(std::chrono::milliseconds duration) override {
        std::this_thread::sleep_for(duration);
    }
};

class SystemEnvironment final : public Environment {
public:
    SystemEnvironment(const Arguments& arguments, HostKeySource source)
        : arguments_(arguments), source_(source), local_(make_system_node(arguments)) {}

    LocalNode& local() override { return *local_; }
    std::unique_ptr<Node> remote(const Target& target) override {
        return make_ssh_node(ssh(), target);
    }
    void reload_host_keys(const std::string& configuration) override {
        const std::lock_guard lock(ssh_mutex_);
        ssh_ = load_member_ssh(arguments_, configuration);
    }
    Result<std::unique_ptr<JoinEndpoint>> connect(const JoinAddress& address) override {
        if (const auto* const api = std::get_if<ApiAddress>(&address)) {
            return log_in_to_api(api->host, api->fingerprint);
        }
        if (const auto* const token = std::get_if<Invitation>(&address)) {
            return make_token_join_endpoint(*token);
        }
        return make_ssh_join_endpoint(ssh(), std::get<SshAddress>(address).host);
    }
    std::vector<Problem> probe_network(JoinEndpoint& endpoint, const JoinInfo& member,
                                       const NewMember& wanted) override {
        return probe_links(endpoint, member, wanted);
    }

    CommandClock& clock() override { return clock_; }
    void run_parallel(std::size_t count, const std::function<void(std::size_t)>& task) override {
        std::vector<std::jthread> threads;
        for (std::size_t i = 1; i < count; ++i) threads.emplace_back(task, i);
        if (count > 0) task(0);
    }

    Result<std::unique_ptr<HeldLock>> lock_host() override {
        // Changes of membership link files of the host, such as SSH keys, into the mount.
        CFSGATE_TRY(check_has_mount(arguments_));
        return lock_membership();
    }
    Result<std::unique_ptr<HeldLock>> lock_cluster(const std::string& name) override {
        CFSGATE_TRY(check_has_mount(arguments_));
        return ClusterLock::hold(arguments_.control, arguments_.mount, name);
    }

    void defer_signals() override { interruption::defer(); }
    void allow_interruption(bool is_allowed) override { interruption::allow(is_allowed); }
    bool is_interrupted() override { return interruption::is_requested(); }
    void report(const std::string& line) override {
        if (arguments_.json) {
            // These report a part of the change that failed although the command succeeds.
            if (line.starts_with("Warning: "))
                std::fprintf(stderr, "%s\n", printable(line).c_str());
            return;
        }
        print_line(line);
        std::fflush(stdout);
    }

private:
    /// The preflight checks load the host keys, before a step can delete them.
    SshClient ssh() {
        const std::lock_guard lock(ssh_mutex_);
        if (!ssh_) {
            ssh_ = source_ == HostKeySource::AtBoot ? load_member_ssh_at_boot(arguments_)
                                                    : load_member_ssh(arguments_);
        }
        return *ssh_;
    }

    const Arguments& arguments_;
    HostKeySource source_;
    std::unique_ptr<LocalNode> local_;
    SystemClock clock_;
    std::mutex ssh_mutex_;
    std::optional<SshClient> ssh_;
};

}  // namespace

std::unique_ptr<Environment> make_system_environment(const Arguments& arguments,
                                                     HostKeySource source) {
    return std::make_unique<SystemEnvironment>(arguments, source);
}

}  // namespace cfsgate::clients
