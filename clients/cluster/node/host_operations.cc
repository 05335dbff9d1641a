// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/node/host_operations.h"

#include <filesystem>
#include <initializer_list>
#include <sstream>
#include <utility>

#include "clients/cluster/formats/lists.h"
#include "clients/cluster/formats/program_messages.h"
#include "clients/cluster/formats/ssh_keys.h"
#include "store/pve/hosts_file.h"
#include "store/pve/text.h"

namespace cfsgate::clients {
namespace {

constexpr int kCorosyncRejects = 8;   // its exit code for an invalid configuration
constexpr int kProgramMissing = 127;  // the exit code of a shell
constexpr const char* kQnetdDatabase = "/etc/corosync/qnetd/nssdb";
constexpr const char* kQDeviceCertutil = "corosync-qdevice-net-certutil";

std::string qdevice_file(const std::string& name) { return std::string(kDeviceKeys) + "/" + name; }

/// The building blocks of the operations.
class HostTools {
public:
    using Product = Result<std::string>;

    explicit HostTools(HostAccess& host) : host_(host) {}

protected:
    Product call(const std::vector<std::string>& words) const {
        return checked_output(words.front(), host_.run(words));
    }
    Product write(const std::string& path, std::string_view content, mode_t mode) const {
        CFSGATE_TRY(host_.write(path, content, mode));
        return {};
    }
    Result<std::string> unit_of(Service service) const {
        if (service != Service::Daemon) return std::string(service_name(service));
        const std::string unit = CFSGATE_TRY(host_.systemd().daemon_unit());
        // Proxmox VE's services start this one even if it is disabled.
        return unit.empty() ? "pve-cluster" : unit;
    }
    Product control(const char* verb, const std::string& unit) const {
        CFSGATE_TRY(host_.systemd().perform(verb, unit));
        return {};
    }
    Product for_active(const char* verb, std::initializer_list<const char*> units) const {
        for (const char* const unit : units) {
            if (CFSGATE_TRY(host_.systemd().is_active(unit))) CFSGATE_TRY(control(verb, unit));
        }
        return {};
    }
    Product launch(const char* verb, Service service) const {
        const std::string unit = CFSGATE_TRY(unit_of(service));
        if (service != Service::QDevice) return control(verb, unit);
        // After repeated exits, systemd's start limit would keep it down.
        CFSGATE_TRY(host_.systemd().reset_failed(unit));
        CFSGATE_TRY(control(verb, unit));
        return control("enable", unit);
    }
    /// Temporary files get names that DiscardPreviousKey recognizes.
    Product replace_key(const std::string& path, const std::string& key) const {
        CFSGATE_TRY(write(path + ".new", key, 0400));
        CFSGATE_TRY(call({"mv", "-f", "--", path + ".new", path}));
        return call({"sync", std::filesystem::path(path).parent_path()});
    }
    Product create_qdevice_database(const std::string& authority) const {
        const std::string file = "/etc/corosync/qnetd-cacert.crt";
        CFSGATE_TRY(write(file, authority, 0644));
        CFSGATE_TRY(call({"rm", "-rf", kDeviceKeys}));
        return call({kQDeviceCertutil, "-i", "-c", file});
    }

    HostAccess& host_;
};

/// The programs and files of each operation.
class HostSteps : public HostTools {
public:
    using HostTools::HostTools;

    Product operator()(const auto&) const {
        return fail(Errno::NotSupported, "only the local node can perform this operation");
    }

    Product operator()(const StartService& start) const { return launch("start", start.service); }
    Product operator()(const RestartService& again) const {
        return launch("restart", again.service);
    }
    Product operator()(const StopService& stop) const {
        const std::string unit = CFSGATE_TRY(unit_of(stop.service));
        const Product stopped = control("stop", unit);
        // They exit with an error when corosync.conf drops them, and their units would stay failed.
        if (stop.service == Service::Corosync || stop.service == Service::QDevice)
            CFSGATE_TRY(host_.systemd().reset_failed(unit));
        if (stop.service != Service::QDevice) return stopped;
        // A node without the package has nothing to stop.
        if (!stopped && CFSGATE_TRY(host_.systemd().is_active(unit))) return stopped;
        return stopped ? control("disable", unit) : Product();
    }
    Product operator()(const ReloadProxmoxApi&) const {
        return for_active("reload-or-restart", {"pvedaemon", "pveproxy"});
    }
    Product operator()(const RestartProxmoxServices&) const {
        return for_active("restart", {"pvedaemon", "pveproxy", "spiceproxy", "pvestatd",
                                      "pvescheduler", "pve-firewall"});
    }
    Product operator()(const RestartHaServices&) const {
        return for_active("restart", {service_name(Service::HaLrm), service_name(Service::HaCrm)});
    }

    Product operator()(const WriteHostFile& file) const {
        return write(file.path, file.content, file.mode);
    }
    Product operator()(const RemoveFile& file) const { return call({"rm", "-f", "--", file.path}); }
    Product operator()(const SetHostName& set) const { return call({"hostname", set.name}); }
    Product operator()(const RenameInHostsFile& rename) const {
        const std::string before = CFSGATE_TRY(host_.read(pve::kHostsFile));
        const std::string after =
            pve::rename_in_hosts(before, rename.from, rename.to, rename.addresses);
        return after == before ? Product() : write(pve::kHostsFile, after, 0644);
    }
    Product operator()(const RenameRrdFiles& rename) const;
    Product operator()(const RevokeSshKey& revoke) const;

    Product operator()(const InstallKey& install) const {
        CFSGATE_TRY(write(install.path + ".before", install.previous, 0400));
        CFSGATE_TRY(replace_key(install.path, install.key));
        return (*this)(CheckConfiguration{});
    }
    Product operator()(const RestoreKey& restore) const {
        CFSGATE_TRY(replace_key(restore.path, restore.key));
        return (*this)(DiscardPreviousKey{restore.path});
    }
    Product operator()(const DiscardPreviousKey& discard) const {
        const std::filesystem::path key = discard.path;
        const std::string name = key.filename();
        return call({"find", key.parent_path().string() + "/", "-maxdepth", "1", "(", "-name",
                     name + ".before", "-o", "-name", name + ".before.*", "-o", "-name",
                     name + ".new", "-o", "-name", name + ".new.*", ")", "-delete"});
    }
    Product operator()(const CheckConfiguration&) const {
        const std::string rejection =
            CFSGATE_TRY(corosync_rejection(host_.run({"corosync", "-t"})));
        if (rejection.empty()) return {};
        return fail(Errno::Invalid, "corosync rejects its configuration: " + rejection);
    }
    Product operator()(const ReloadCorosync&) const { return call({"corosync-cfgtool", "-R"}); }
    Product operator()(const ExpelNode& expel) const {
        return call({"corosync-cfgtool", "-k", std::to_string(expel.id)});
    }
    Product operator()(const SetExpectedVotes& set) const {
        return call({"corosync-quorumtool", "-e", std::to_string(set.votes)});
    }

    Product operator()(const UpdateCertificates& update) const {
        std::vector<std::string> words{"cfsgate", "cluster", "updatecerts"};
        if (update.force) words.emplace_back("--force");
        auto done = host_.run(words);
        if (!done || done->code == 0) return checked_output("cfsgate", std::move(done));
        // A pmxcfs node has no cfsgate, or no daemon for it.
        words.erase(words.begin());
        words.front() = "pvecm";
        auto fallback = host_.run(words);
        const bool has_pvecm = fallback && fallback->code != kProgramMissing;
        return has_pvecm ? checked_output("pvecm", std::move(fallback))
                         : checked_output("cfsgate", std::move(done));
    }
    Product operator()(const AssignVotes& assign) const {
        return call({"cfsgate", "cluster", "votes", assign.node, std::to_string(assign.votes)});
    }
    Product operator()(const AssignVotesWhenOnline& assign) const {
        return call({"setsid", "--fork", "cfsgate", "cluster", "votes", assign.node,
                     std::to_string(assign.votes), "--when-there"});
    }
    Product operator()(const DelistNode& delist) const {
        return call({"cfsgate", "cluster", "delnode", delist.node, "--allow", "ha"});
    }
    Product operator()(const PurgeNode& purge) const {
        return call({"cfsgate", "cluster", "remove", purge.node, "--allow", "guests", "--allow",
                     "absent", "--allow", "ha"});
    }
    Product operator()(const RevokeJoinToken& revoke) const {
        return call({"cfsgate", "cluster", "invite", revoke.node, "--revoke"});
    }

    Product operator()(const PrepareQnetd&) const {
        const std::string database = kQnetdDatabase;
        if (CFSGATE_TRY(host_.run({"test", "-e", database + "/cert9.db"})).code != 0) {
            CFSGATE_TRY(call({"corosync-qnetd-certutil", "-i"}));
        }
        return host_.read(database + "/qnetd-cacert.crt");
    }
    Product operator()(const RequestQDeviceCertificate& request) const {
        CFSGATE_TRY(create_qdevice_database(request.authority));
        CFSGATE_TRY(call({kQDeviceCertutil, "-r", "-n", request.cluster}));
        return host_.read(qdevice_file("qdevice-net-node.crq"));
    }
    Product operator()(const SignQDeviceRequest& sign) const {
        const std::string request = "/run/cfsgate-qdevice-" + sign.cluster + ".crq";
        CFSGATE_TRY(write(request, sign.request, 0600));
        CFSGATE_TRY(call({"corosync-qnetd-certutil", "-s", "-c", request, "-n", sign.cluster}));
        return host_.read(std::string(kQnetdDatabase) + "/cluster-" + sign.cluster + ".crt");
    }
    Product operator()(const AcceptQDeviceCertificate& accept) const {
        const std::string file = qdevice_file("cluster.crt");
        CFSGATE_TRY(write(file, accept.certificate, 0600));
        return call({kQDeviceCertutil, "-M", "-c", file});
    }
    Product operator()(const ExportQDeviceAuthority&) const {
        return call({"certutil", "-L", "-d", kDeviceKeys, "-n", "QNet CA", "-r"});
    }
    Product operator()(const ExportQDeviceKeys&) const {
        // pvecm leaves the PKCS#12 file only on the node that ran the setup.
        const std::string file = qdevice_file("qdevice-net-node.p12");
        CFSGATE_TRY(
            call({"pk12util", "-d", kDeviceKeys, "-o", file, "-W", "", "-n", "Cluster Cert"}));
        return host_.read(file);
    }
    Product operator()(const InstallQDeviceCertificate& install) const {
        const std::string file = qdevice_file("qdevice-net-node.p12");
        CFSGATE_TRY(create_qdevice_database(install.authority));
        CFSGATE_TRY(write(file, install.keys, 0600));
        return call({kQDeviceCertutil, "-m", "-c", file});
    }
    Product operator()(const DeleteQDeviceCertificate&) const {
        return call({"rm", "-rf", "/etc/corosync/qdevice"});
    }
};

HostSteps::Product HostSteps::operator()(const RenameRrdFiles& rename) const {
    std::vector<std::string> words{"ls", "-d", "--"};
    const std::size_t first_path = words.size();
    for (const char* const kind :
         {"pve-node-9.0", "pve-storage-9.0", "pve2-node", "pve2-storage"}) {
        const std::string directory = std::string("/var/lib/rrdcached/db/") + kind + "/";
        words.insert(words.end(), {directory + rename.from, directory + rename.to});
    }
    // The exit code only says that some of the paths are missing.
    const std::string listing = CFSGATE_TRY(host_.run(words)).output;
    const auto existing = pve::split_words(listing);
    for (std::size_t i = first_path; i < words.size(); i += 2) {
        if (!contains(existing, words[i]) || contains(existing, words[i + 1])) continue;
        CFSGATE_TRY(call({"mv", "-T", "--", words[i], words[i + 1]}));
    }
    return {};
}

HostSteps::Product HostSteps::operator()(const RevokeSshKey& revoke) const {
    constexpr int kHomeField = 6;
    std::istringstream account(CFSGATE_TRY(call({"getent", "passwd", "root"})));
    std::string home;
    for (int i = 0; i < kHomeField; ++i) std::getline(account, home, ':');
    std::string path = CFSGATE_TRY(call({"readlink", "-m", home + "/.ssh/authorized_keys"}));
    if (path.ends_with('\n')) path.pop_back();
    const auto before = host_.read(path);
    if (!before) return before.error().code == Errno::NotFound ? Product() : before;
    const std::string after = without_ssh_key(*before, revoke.key);
    return after == *before ? Product() : write(path, after, 0600);
}

}  // namespace

Result<std::string> perform_on_host(HostAccess& host, const NodeOperation& operation) {
    return std::visit(HostSteps(host), operation);
}

Result<std::string> checked_output(const std::string& program, Result<ProgramOutput> done) {
    ProgramOutput output = CFSGATE_TRY(std::move(done));
    if (output.code == 0) return std::move(output.output);
    const std::string message = as_one_line(output.errors.empty() ? output.output : output.errors);
    return fail(
        Errno::InputOutput,
        message.empty() ? program + " exited with status " + std::to_string(output.code) : message);
}

Result<std::string> corosync_rejection(Result<ProgramOutput> done) {
    if (done && done->code == kCorosyncRejects) return corosync_error_in(done->errors);
    CFSGATE_TRY(checked_output("corosync", std::move(done)));
    return std::string();
}

std::vector<std::string> qnetd_clusters_in(const std::string& listing) {
    constexpr std::string_view kHeading = "Cluster \"";
    std::vector<std::string> clusters;
    std::string cluster;
    std::istringstream lines(listing);
    for (std::string line; std::getline(lines >> std::ws, line);) {
        if (line.starts_with(kHeading)) {
            cluster = line.substr(kHeading.size(), line.rfind('"') - kHeading.size());
        } else if (line.starts_with("Node ID") && !contains(clusters, cluster)) {
            clusters.push_back(cluster);
        }
    }
    return clusters;
}

}  // namespace cfsgate::clients
