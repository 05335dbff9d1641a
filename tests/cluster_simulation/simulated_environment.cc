// SPDX-License-Identifier: Apache-2.0
#include "tests/cluster_simulation/simulated_environment.h"

#include <algorithm>
#include <cstdio>
#include <ctime>
#include <utility>

#include "clients/cluster/formats/cluster_facts.h"
#include "tests/cluster_simulation/memory_tree.h"
#include "tests/cluster_simulation/simulated_node.h"

namespace cfsgate::clients::simulation {
namespace {

/// Runs the member's real commands, as the SSH endpoint does.
class SimulatedEndpoint final : public JoinEndpoint {
public:
    SimulatedEndpoint(Process& process, std::string host)
        : process_(process), session_(process.session), host_(std::move(host)) {}

    Result<JoinInfo> info() override {
        const Host& member = *CFSGATE_TRY(reach());
        const DaemonStatus status = CFSGATE_TRY(daemon_status_of(session_.world, member));
        JoinInfo info;
        info.software = MemberSoftware::Cfsgate;
        info.node = status.node;
        info.in_sync = status.in_sync;
        if (status.member) info.configuration = member.tree.read("corosync.conf");
        info.connected.insert(status.online.begin(), status.online.end());
        info.connected.insert(status.connected.begin(), status.connected.end());
        info.qdevice_votes = status.qdevice_votes;
        info.suspends_qdevice = true;
        return info;
    }

    Result<LinkReport> probe(const LinkProbe&) override {
        return fail(Errno::NotSupported, "the model has no probe packets");
    }

    Result<JoinGrant> add_member(const NewMember& member, Admission) override {
        std::string line = "addnode " + member.name + " --votes=" + std::to_string(member.votes);
        if (member.id) line += " --nodeid=" + std::to_string(*member.id);
        for (const auto& [number, link] : member.links)
            line += " --link" + std::to_string(number) + "=" + link.address;
        const bool is_unchecked = session_.sabotage == Sabotage::IgnoreQDevice ||
                                  session_.sabotage == Sabotage::VoteAtOnce;
        CFSGATE_TRY(is_unchecked ? add_unchecked(member) : call(line));
        const Host& host = *CFSGATE_TRY(reach());
        const JoinGrant grant{host.tree.read("corosync.conf"), host.file(kKeyFile)};
        CFSGATE_TRY(check_grant(grant, member, host_));
        return grant;
    }

    Status set_votes(const MemberIdentity& member, std::uint32_t votes) override {
        const Host& host = *CFSGATE_TRY(reach());
        if (!lists_member(host.tree.read("corosync.conf"), member.name, member.address))
            return fail(Errno::NotFound, member.name + " is not in the node list");
        return call("votes " + member.name + " " + std::to_string(votes));
    }

    Status remove_member(const MemberIdentity& member) override {
        if (session_.sabotage == Sabotage::KeepMember) return {};
        return call("delnode " + member.name + " --address=" + member.address);
    }

private:
    Result<Host*> reach() const { return reach_host(process_, Target::host(host_)); }

    Status call(const std::string& line) const {
        Host& member = *CFSGATE_TRY(reach());
        return session_.change(process_, member.label + ": " + line, [&]() -> Status {
            CFSGATE_TRY(reach());  // the fault may have taken it away
            return session_.run_nested(member, "cluster " + line);
        });
    }

    Status add_unchecked(NewMember member) const {
        if (session_.sabotage == Sabotage::VoteAtOnce) member.votes = 1;
        Process process{session_, *CFSGATE_TRY(reach())};
        const std::string text =
            CFSGATE_TRY(with_member(process.host.tree.read("corosync.conf"), member));
        return memory_tree(process).write("corosync.conf", text);
    }

    Process& process_;
    Session& session_;
    std::string host_;
};

class SimulatedClock final : public CommandClock {
public:
    explicit SimulatedClock(World& world) : world_(world) {}

    std::chrono::milliseconds elapsed() override { return world_.now; }

    /// A day ahead, because certificates are signed with the real time.
    Moment wall_time() override {
        static const Moment origin = std::time(nullptr) + 86'400;
        return origin + std::chrono::duration_cast<std::chrono::seconds>(world_.now).count();
    }

    /// Oversleeps, to save polls: nothing in the model takes less than a second.
    void sleep(std::chrono::milliseconds duration) override {
        world_.advance(std::max<Duration>(duration, std::chrono::seconds(1)));
    }

private:
    World& world_;
};

class SimulatedEnvironment final : public Environment {
public:
    explicit SimulatedEnvironment(Process& process)
        : process_(process), local_(simulated_node(process, {})), clock_(process.session.world) {}

    LocalNode& local() override { return *local_; }
    std::unique_ptr<Node> remote(const Target& target) override {
        return simulated_node(process_, target);
    }
    void reload_host_keys(const std::string&) override {}

    Result<std::unique_ptr<JoinEndpoint>> connect(const JoinAddress& address) override {
        return std::unique_ptr<JoinEndpoint>(
            std::make_unique<SimulatedEndpoint>(process_, std::get<SshAddress>(address).host));
    }
    std::vector<Problem> probe_network(JoinEndpoint&, const JoinInfo&, const NewMember&) override {
        return {};
    }

    CommandClock& clock() override { return clock_; }
    void run_parallel(std::size_t count, const std::function<void(std::size_t)>& task) override {
        for (std::size_t i = 0; i < count; ++i) task(i);
    }

    Result<std::unique_ptr<HeldLock>> lock_host() override { return lock_cluster(""); }
    Result<std::unique_ptr<HeldLock>> lock_cluster(const std::string& name) override {
        return process_.session.lock(process_, name);
    }

    void defer_signals() override { process_.defers_signals = true; }
    void allow_interruption(bool is_allowed) override { is_interruptible_ = is_allowed; }
    bool is_interrupted() override { return is_interruptible_ && process_.is_interrupted; }
    void report(const std::string& line) override {
        if (line == "rolling back: " + describe(RestoreConfiguration{}))
            process_.session.world.begin_rollback();
        std::puts(line.c_str());
    }

private:
    Process& process_;
    std::unique_ptr<LocalNode> local_;
    SimulatedClock clock_;
    bool is_interruptible_ = true;
};

}  // namespace

std::unique_ptr<Environment> simulated_environment(Process& process) {
    return std::make_unique<SimulatedEnvironment>(process);
}

}  // namespace cfsgate::clients::simulation
