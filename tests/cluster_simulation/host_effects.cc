// SPDX-License-Identifier: Apache-2.0
#include "tests/cluster_simulation/host_effects.h"

#include <algorithm>
#include <concepts>
#include <utility>
#include <variant>

#include "clients/cluster/formats/certificates.h"
#include "clients/cluster/model/action.h"
#include "clients/cluster/model/tree_keys.h"
#include "clients/cluster/node/tree_actions.h"
#include "clients/cluster/plans/separate_tree.h"
#include "tests/cluster_simulation/memory_tree.h"

namespace cfsgate::clients::simulation {
namespace {

constexpr int kRemovedNodeStatus = 6;
constexpr std::chrono::seconds kServiceStartTime{2};
constexpr const char* kQnetdAuthority = "qnetd CA";

template <class T, class... Types>
concept AnyOf = (std::same_as<T, Types> || ...);

/// The model has no Proxmox VE API, SSH keys, metrics or join tokens. No scenario starts a node
/// that was added with --vote-later.
template <class T>
concept Unmodeled = AnyOf<T, ReloadProxmoxApi, RestartProxmoxServices, RestartHaServices,
                          RevokeSshKey, RenameRrdFiles, RevokeJoinToken, AssignVotesWhenOnline>;

/// Key generation is slow, so two small keys take turns.
std::string rsa_key_other_than(const std::string& current) {
    constexpr int kBits = 1024;
    static const std::string first = make_rsa_key(kBits).value();
    static const std::string second = make_rsa_key(kBits).value();
    return current == first ? second : first;
}

/// The real tree actions, except for key generation.
struct TreeEffects {
    Process& process;
    TreeFiles tree = memory_tree(process);
    TreeActions actions{
        tree, [this](const std::string& name) { return process.session.lock(process, name); }};

    Status apply(const MakeTreeKey& make) const {
        return tree.write(make.path, rsa_key_other_than(process.host.tree.read(make.path)));
    }
    Status apply(const RotateTicketKey&) const {
        CFSGATE_TRY(apply(MakeTreeKey{tree_keys::kLoginKey}));
        return actions(PublishTreeKey{tree_keys::kLoginKey, tree_keys::kLoginPublic});
    }
    Status apply(const auto& action) const { return actions(action); }
};

/// Has no catch-all, so that a new operation does not compile until it is modeled.
struct HostEffects {
    Session& session;
    Host& host;
    std::string& product;
    World& world = session.world;

    Status apply(const Unmodeled auto&) const { return {}; }

    Status apply(const StartService& start) const {
        switch (start.service) {
            case Service::Corosync: return host.corosync ? Status() : start_corosync();
            case Service::Daemon: return host.daemon ? Status() : start_daemon();
            case Service::QDevice: return world.start_qdevice(host);
            case Service::HaLrm: host.runs_lrm = true; break;
            case Service::HaCrm: host.runs_crm = true; break;
        }
        publish_ha_status(world, host);
        return {};
    }
    Status apply(const StopService& stop) const {
        switch (stop.service) {
            case Service::Corosync: world.stop_corosync(host); return {};
            case Service::Daemon: host.daemon.reset(); return {};
            case Service::QDevice:
                host.runs_qdevice = false;
                world.settle();
                return {};
            case Service::HaLrm: host.runs_lrm = false; break;
            case Service::HaCrm: host.runs_crm = false; break;
        }
        publish_ha_status(world, host);
        return {};
    }
    Status apply(const RestartService& restart) const {
        // systemd also restarts the units that require corosync.
        const bool has_dependent = restart.service == Service::Corosync && host.runs_qdevice;
        CFSGATE_TRY(apply(StopService{restart.service}));
        CFSGATE_TRY(apply(StartService{restart.service}));
        if (has_dependent) {
            [[maybe_unused]] const Status started = world.start_qdevice(host);  // a separate job
        }
        return {};
    }

    Status apply(const WriteHostFile& file) const { return write(file.path, file.content); }
    Status apply(const RemoveFile& file) const {
        host.files.erase(file.path);
        return {};
    }
    Status apply(const SetHostName& set) const {
        host.name = set.name;
        return {};
    }
    Status apply(const RenameInHostsFile& rename) const {
        std::string& text = host.files["/etc/hosts"];
        const std::size_t at = text.find(" " + rename.from + "\n");
        if (at != std::string::npos) text.replace(at + 1, rename.from.size(), rename.to);
        return {};
    }

    Status apply(const MakeKey& make) const {
        return write(make.path, world.make_key(kAuthkeyBytes));
    }
    Status apply(const InstallKey& install) const {
        host.files[install.path + ".before"] = install.previous;
        return write(install.path, install.key);
    }
    Status apply(const RestoreKey& restore) const {
        host.files.erase(restore.path + ".before");
        return write(restore.path, restore.key);
    }
    Status apply(const DiscardPreviousKey& discard) const {
        return apply(RemoveFile{discard.path + ".before"});
    }
    Status apply(const CheckConfiguration&) const {
        return require(
            RingConfig::parse(host.file(kConfFile)) != nullptr && host.files.contains(kKeyFile),
            "corosync rejects its configuration");
    }
    Status apply(const ReloadCorosync&) const { return world.reload_corosync(host); }
    Status apply(const ExpelNode& expel) const {
        for (Host* member : world.ring_of(host)) {
            if (member->corosync->id != expel.id) continue;
            world.stop_corosync(*member);
            return {};
        }
        return fail(Errno::InputOutput, "no such member");
    }
    Status apply(const SetExpectedVotes& set) const { return expect_votes(set.votes); }
    Status apply(const ForceQuorum&) const { return expect_votes(1); }
    Status apply(const EndForcedQuorum&) const { return expect_votes(std::nullopt); }

    Status apply(const PrepareQnetd&) const { return produce(kQnetdAuthority); }
    Status apply(const RequestQDeviceCertificate&) const {
        host.qdevice_certificate = "request";
        return produce("request");
    }
    Status apply(const SignQDeviceRequest&) const { return produce(kSignedCertificate); }
    Status apply(const AcceptQDeviceCertificate& accept) const {
        host.qdevice_certificate = accept.certificate;
        return {};
    }
    Status apply(const ExportQDeviceAuthority&) const {
        CFSGATE_TRY(require(host.qdevice_certificate.has_value(), "no certificate database"));
        return produce(kQnetdAuthority);
    }
    Status apply(const ExportQDeviceKeys&) const {
        CFSGATE_TRY(require(host.qdevice_certificate == kSignedCertificate, "no certificate"));
        return produce(kSignedCertificate);
    }
    Status apply(const InstallQDeviceCertificate& install) const {
        host.qdevice_certificate = install.keys;
        return {};
    }
    Status apply(const DeleteQDeviceCertificate&) const {
        host.qdevice_certificate.reset();
        return {};
    }

    Status apply(const UpdateCertificates& update) const {
        return nested(update.force ? "updatecerts --force" : "updatecerts");
    }
    Status apply(const AssignVotes& assign) const {
        return nested("votes " + assign.node + " " + std::to_string(assign.votes));
    }
    Status apply(const DelistNode& delist) const {
        return nested("delnode " + delist.node + " --allow ha");
    }
    Status apply(const PurgeNode& purge) const {
        return nested("remove " + purge.node + " --allow guests --allow absent");
    }

    Status apply(const EmptyStore& empty) const { return replace_store(empty.backup, {}); }
    Status apply(const SeparateStore& separate) const {
        store::MemoryTree tree = to_store_tree(*host.tree.entries);
        separate_tree(tree, separate.node);
        return replace_store(
            separate.backup,
            {host.tree.version + 1, std::make_shared<TreeEntries>(from_store_tree(tree))});
    }
    Status apply(const RestoreStore& restore) const {
        if (!host.store_backups.contains(restore.backup)) return {};
        CFSGATE_TRY(require(!host.daemon, "the store is in use"));
        host.tree = host.store_backups.extract(restore.backup).mapped();
        return {};
    }
    Status apply(const ForgetStore&) const {
        std::erase_if(host.store_backups,
                      [](const auto& one) { return one.first.starts_with(kClusterStorePrefix); });
        return {};
    }

private:
    static Status require(bool condition, const char* error) {
        if (!condition) return fail(Errno::InputOutput, error);
        return {};
    }
    Status produce(const char* text) const {
        product = text;
        return {};
    }
    Status write(const std::string& path, const std::string& content) const {
        host.files[path] = content;
        return {};
    }
    Status nested(const std::string& line) const {
        return session.run_nested(host, "cluster " + line);
    }
    Status start_corosync() const {
        // The ExecStartPre of corosync.service.
        const int status = session.run(host, "cluster catch-up").code;
        CFSGATE_TRY(require(status != kRemovedNodeStatus, "this node was removed"));
        world.advance(kServiceStartTime);
        return world.start_corosync(host);
    }
    Status start_daemon() const {
        CFSGATE_TRY(
            require(!resolve_on(host, host.name).empty(), "the host name does not resolve"));
        world.advance(kServiceStartTime);
        world.start_daemon(host);
        return {};
    }
    Status expect_votes(std::optional<std::uint64_t> votes) const {
        CFSGATE_TRY(require(host.corosync.has_value(), "corosync is not running"));
        for (Host* member : world.ring_of(host)) member->corosync->expected_votes = votes;
        world.settle();
        return {};
    }
    Status replace_store(const std::string& backup, Replica next) const {
        CFSGATE_TRY(require(!host.daemon, "the store is in use"));
        host.store_backups[backup] = std::exchange(host.tree, std::move(next));
        return {};
    }
};

}  // namespace

Result<std::string> perform_simulated(Process& process, Host& host,
                                      const NodeOperation& operation) {
    std::string product;
    const auto perform = [&]<class T>(const T& task) -> Status {
        if constexpr (std::invocable<TreeActions, const T&>) {
            if (&host != &process.host) return fail(Errno::NotSupported, "not the local node");
            return TreeEffects{process}.apply(task);
        } else {
            return process.session.change(
                process, host.label + ": " + describe(Action(task)), [&]() -> Status {
                    if (&host != &process.host && !process.host.can_log_in_to(host))
                        return fail(Errno::InputOutput, "the connection was lost");
                    return HostEffects{process.session, host, product}.apply(task);
                });
        }
    };
    CFSGATE_TRY(std::visit(perform, operation));
    return product;
}

void publish_ha_status(World& world, Host& host) {
    if (!host.can_write_tree()) return;
    TreeEntries entries = *host.tree.entries;
    put_file(entries, "nodes/" + host.name + "/lrm_status",
             host.runs_lrm ? R"({"state":"active","mode":"active"})"
                           : R"({"state":"wait_for_agent_lock","mode":"restart"})");
    const std::vector<Host*> ring = world.ring_of(host);
    const auto manager = std::ranges::find_if(ring, &Host::runs_crm);
    put_file(entries, "ha/manager_status",
             manager == ring.end() ? "{}" : R"({"master_node":")" + (*manager)->name + "\"}");
    world.commit(host, std::move(entries));
}

}  // namespace cfsgate::clients::simulation
