// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/node/system_node.h"

#include <sys/random.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <concepts>
#include <filesystem>
#include <set>
#include <system_error>
#include <utility>

#include "clients/cluster/formats/cmap_dump.h"
#include "clients/cluster/node/guest_files.h"
#include "clients/cluster/node/host_operations.h"
#include "clients/cluster/node/lock.h"
#include "clients/cluster/node/ssh_access.h"
#include "clients/cluster/node/store_swap.h"
#include "clients/cluster/node/tree_actions.h"
#include "clients/host/corosync_settings.h"
#include "clients/host/host_names.h"
#include "clients/instance/control_client.h"
#include "clients/instance/selection.h"
#include "clients/instance/status_client.h"
#include "store/base/base64.h"
#include "store/base/files.h"
#include "store/base/numbers.h"
#include "store/model/digest.h"
#include "store/model/limits.h"

namespace cfsgate::clients {
namespace {

/// Long enough for a nested cluster command, which may wait for a lock.
constexpr std::chrono::seconds kLocalProgramTimeout{300};
constexpr std::chrono::seconds kQuorumToolTimeout{5};
/// The largest file that a command reads is the list of guests that an interrupted join saved.
constexpr std::size_t kHostFileBytesMax = 2 * limits::kTreeBytesMax;

bool has_program(const std::string& name) {
    return exists("/usr/sbin/" + name) || exists("/usr/bin/" + name);
}

DaemonStatus summarize(const responses::Status& status) {
    DaemonStatus summary;
    summary.node = status.node;
    if (!status.cluster) return summary;
    const responses::Cluster& cluster = *status.cluster;
    summary.member = true;
    summary.quorate = cluster.quorate;
    summary.in_sync = cluster.quorate && cluster.is_in_sync();
    summary.is_disconnected = cluster.configuration.state == responses::GroupState::Disconnected;
    summary.stays_out =
        cluster.stays_out() && cluster.votes && cluster.votes->total >= cluster.votes->needed;
    summary.why_not_quorate = cluster.why_not_quorate.value_or("");
    summary.ring.config_version = cluster.config_version;
    std::set<std::uint32_t> connected;
    for (const responses::Link& link : cluster.links.value_or(std::vector<responses::Link>())) {
        if (!link.connected || link.node == cluster.node_id) continue;
        connected.insert(link.node);
        ++summary.ring.connected[link.link];
    }
    for (const responses::Node& node : cluster.nodes) {
        if (node.online) summary.online.push_back(node.name);
        if (connected.contains(node.id)) summary.connected.push_back(node.name);
    }
    for (const responses::Finding& finding : status.findings) {
        if (finding.id == "node-misnamed") summary.misnamed.push_back(finding.node);
    }
    summary.qdevice_votes = cluster.has_qdevice_vote();
    summary.qdevice_weight = cluster.votes ? cluster.votes->device_votes : 0;
    return summary;
}

class SystemNode final : public LocalNode, private HostAccess {
public:
    explicit SystemNode(const Arguments& arguments) : arguments_(arguments) {}

    Result<NodeFacts> inspect() override {
        NodeFacts facts;
        facts.corosync = CFSGATE_TRY(systemd_.is_active("corosync")) ? Health::Up : Health::Down;
        facts.config_version = ring_status().value_or(RingStatus()).config_version;
        facts.interfaces = interface_addresses();
        facts.ssh = read_root_ssh();
        facts.has_qdevice_package = has_program("corosync-qdevice");
        facts.has_qdevice_certificate = exists(kDeviceKeys);
        facts.runs_qdevice =
            facts.has_qdevice_package && CFSGATE_TRY(systemd_.is_active("corosync-qdevice"));
        return facts;
    }
    Result<RingStatus> ring_status() override { return CFSGATE_TRY(daemon_status()).ring; }

    Result<ConfigurationTest> test_configuration(const std::string& text) override {
        const CorosyncSettings settings = corosync_settings(CFSGATE_TRY(parse_corosync_conf(text)));
        ConfigurationTest test;
        // Standard input is a regular file, so corosync can open it again.
        test.rejection = CFSGATE_TRY(corosync_rejection(
            read_program({"corosync", "-t", "-c", "/dev/stdin"}, kLocalProgramTimeout, text)));
        const auto key = read(settings.key_file);
        if (key && !settings.key_in_text) test.key_fingerprint = to_hex(Sha256::of(*key));
        return test;
    }

    Result<std::string> read_file(const std::string& path) override { return read(path); }
    Result<CorosyncFiles> corosync_files(const std::string& key_path,
                                         std::chrono::seconds limit) override {
        const std::string own = CFSGATE_TRY(own_configuration());
        const std::string loaded = CFSGATE_TRY(read_program(cmap_dump_command(), limit)).output;
        CorosyncFiles files;
        files.stored = CFSGATE_TRY(tree().read("corosync.conf"));
        if (is_loaded(own, loaded)) files.running = own;
        files.running_version = config_version_in_dump(loaded);
        files.quorate = CFSGATE_TRY(daemon_status()).quorate;
        if (key_path.empty()) return files;
        files.key = CFSGATE_TRY(read(key_path));
        if (auto previous = read(key_path + ".before")) files.previous_key = std::move(*previous);
        return files;
    }

    Result<std::string> perform(const NodeOperation& operation) override {
        const TreeActions tree_actions(
            tree(), [this](const std::string& name) -> Result<std::unique_ptr<HeldLock>> {
                CFSGATE_TRY(check_has_mount(arguments_));
                return ClusterLock::hold(arguments_.control, arguments_.mount, name);
            });
        return std::visit(
            [&]<class T>(const T& task) -> Result<std::string> {
                if constexpr (std::invocable<TreeActions, const T&>) {
                    CFSGATE_TRY(tree_actions(task));
                } else if constexpr (requires { this->perform_here(task); }) {
                    CFSGATE_TRY(this->perform_here(task));
                } else {
                    return perform_on_host(*this, operation);
                }
                return std::string();
            },
            operation);
    }

    LocalHost installation() override {
        LocalHost host;
        host.name = host_name();
        const auto unit = systemd_.daemon_unit();
        host.unit = unit.value_or("");
        if (!unit) host.unit_error = unit.error().detail;
        host.has_corosync = has_program("corosync");
        host.has_key = exists(kRingKey);
        if (auto text = read_own_file()) host.file = std::move(*text);
        host.key_path =
            corosync_settings(parse_corosync_conf(host.file.value_or("")).value_or(ConfSection()))
                .key_file;
        if (auto key = read(host.key_path)) host.key = std::move(*key);
        host.is_leaving = has_left_store(arguments_);
        host.copies = find_state_copies(arguments_);
        host.is_proxmox = shares_authorized_keys() || has_program("pveproxy");
        host.is_api_reload_pending = exists(kApiReloadMarker);
        struct statvfs disk{};
        if (::statvfs(arguments_.state.c_str(), &disk) == 0) {
            host.free_bytes = std::uint64_t{disk.f_bavail} * disk.f_frsize;
        }
        return host;
    }
    Result<std::string> own_configuration() override {
        auto text = read_own_file();
        return !text && text.error().code == Errno::NotFound ? std::string() : text;
    }
    Result<DaemonStatus> daemon_status() override { return summarize(CFSGATE_TRY(status())); }

    Result<std::map<std::string, DeviceState>> qdevice_states() override {
        // The PATH of monitoring agents often lacks /usr/sbin.
        std::string tool = "/usr/sbin/corosync-quorumtool";
        if (!exists(tool)) tool = "corosync-quorumtool";
        const auto by_id = device_states_in(CFSGATE_TRY(
            checked_output(tool, read_program({tool, "-l", "-i"}, kQuorumToolTimeout))));
        const responses::Status daemon = CFSGATE_TRY(status());
        std::map<std::string, DeviceState> states;
        for (const responses::Node& node : daemon.nodes()) {
            if (by_id.contains(node.id)) states[node.name] = by_id.at(node.id);
        }
        // The daemon polls corosync, so it may still show the vote of a stopped corosync-qdevice.
        // A vote counts once both show it; `status` then agrees with the command that has ended.
        DeviceState& own = states[daemon.node];
        if (own && own->is_voting()) own = daemon.qdevice();
        return states;
    }

    std::map<std::string, std::uint64_t> announced_versions() override {
        std::map<std::string, std::uint64_t> versions;
        const auto answer =
            ask(arguments_.control, requests::Values{.key = "totem.config_version"}).decoded();
        for (const responses::Value& value : answer.values)
            versions[value.node] = parse_number(value.value).value_or(0);
        return versions;
    }

    TreeFiles tree() override { return TreeFiles(arguments_.control); }
    Result<store::MemoryTree> offline_tree() override { return read_own_tree(arguments_); }

    std::vector<PastConfiguration> past_configurations(std::size_t count) override {
        std::vector<PastConfiguration> versions;
        const auto log =
            ask(arguments_.control, requests::Log{.path = "corosync.conf", .count = count});
        for (const responses::Record& record : log.decoded().records) {
            const std::string at = "#" + std::to_string(record.sequence);
            const auto shown =
                ask(arguments_.control, requests::Show{.path = "corosync.conf", .at = at});
            auto text = decode_base64(shown.decoded().data.value_or(""));
            if (text && !text->empty()) versions.push_back({at, std::move(*text)});
        }
        return versions;
    }

    bool is_running(const Guest& guest) override { return runs_here(guest); }
    Result<std::vector<std::string>> resolve_name(const std::string& name) override {
        return resolve(name);
    }
    Result<std::string> source_address(const std::string& host) override {
        return address_towards(host);
    }
    Result<std::string> random_bytes(std::size_t count) override {
        std::string bytes(count, '\0');
        if (::getrandom(bytes.data(), count, 0) != static_cast<ssize_t>(count)) {
            return fail_posix(errno, "cannot read random bytes");
        }
        return bytes;
    }

private:
    Result<ProgramOutput> run(const std::vector<std::string>& words) override {
        return read_program(words, kLocalProgramTimeout);
    }
    Result<std::string> read(const std::string& path) override {
        return read_small_file(path, kHostFileBytesMax);
    }
    Status write(const std::string& path, std::string_view content, mode_t mode) override {
        std::error_code error;
        const auto directory = std::filesystem::path(path).parent_path();
        if (!directory.empty()) std::filesystem::create_directories(directory, error);
        if (error) return fail_posix(error.value(), path);
        return write_file_atomically(path, content, mode, Flush::Yes);
    }
    /// Remembered, because a stopped unit that is not enabled cannot be found again.
    Systemd& systemd() override { return systemd_; }

    Result<std::string> read_own_file() const {
        return read_small_file(arguments_.text(kCorosyncConf), limits::kFileBytesMax);
    }

    Result<responses::Status> status() const {
        StatusAnswer answer = ask_status(arguments_.control);
        if (!answer.status) return fail(Errno::InputOutput, answer.error.text);
        return std::move(*answer.status);
    }

    Status perform_here(const MakeKey& make) {
        return write(make.path, CFSGATE_TRY(random_bytes(kAuthkeyBytes)), 0400);
    }
    Status perform_here(const ForceQuorum& force) const { return force_quorum(force.minutes); }
    Status perform_here(const EndForcedQuorum&) const { return force_quorum(0); }
    Status perform_here(const EmptyStore& empty) {
        backups_[empty.backup] = CFSGATE_TRY(empty_store(arguments_, empty.backup));
        return {};
    }
    Status perform_here(const SeparateStore& separate) {
        backups_[separate.backup] =
            CFSGATE_TRY(separate_store(arguments_, separate.node, separate.backup));
        return {};
    }
    Status perform_here(const RestoreStore& restore) {
        if (auto made = backups_.extract(restore.backup)) {
            return restore_store(arguments_, made.mapped());
        }
        // Without a backup, the store was never replaced.
        if (!exists(arguments_.state + "/" + restore.backup)) return {};
        return restore_store(arguments_, restore.backup);
    }
    Status perform_here(const ForgetStore&) const { return forget_stores(arguments_); }

    Status force_quorum(unsigned minutes) const {
        const Answer answer = ask(arguments_.control, requests::ForceQuorum{minutes});
        if (answer.response) return {};
        return fail(Errno::InputOutput, answer.error.text);
    }

    const Arguments& arguments_;
    Systemd systemd_ = Systemd::local(kLocalProgramTimeout);
    /// The directory that each requested backup got; empty if the store was empty.
    std::map<std::string, std::string> backups_;
};

}  // namespace

std::unique_ptr<LocalNode> make_system_node(const Arguments& arguments) {
    return std::make_unique<SystemNode>(arguments);
}

}  // namespace cfsgate::clients
