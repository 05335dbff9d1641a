// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/node/ssh_node.h"

#include <chrono>
#include <filesystem>
#include <sstream>
#include <string_view>
#include <utility>

#include "clients/cluster/formats/cmap_dump.h"
#include "clients/cluster/node/host_operations.h"
#include "clients/host/corosync_settings.h"
#include "clients/terminal/output.h"
#include "store/base/base64.h"
#include "store/base/default_paths.h"
#include "store/base/numbers.h"
#include "store/base/text.h"

namespace cfsgate::clients {
namespace {

/// Long enough for a nested cluster command, which may wait for a lock.
constexpr std::chrono::seconds kRemoteOperationTimeout{300};
constexpr std::chrono::seconds kRemoteQueryTimeout{30};
constexpr int kRemoteFileMissing = 44;
/// Precedes the output of every script, because root's shell may print something when it starts.
constexpr std::string_view kOutputMark = "cfsgate-output:";

/// The lines "NAME VALUE" of a script's output.
class ScriptAnswer {
public:
    explicit ScriptAnswer(const std::string& output) {
        for (std::string_view line : split_words(output, "\n")) {
            const std::string name(take_until(line, ' '));
            values_[name] = line;
        }
    }

    bool has(const std::string& name) const { return values_.contains(name); }
    std::string text(const std::string& name) const { return has(name) ? values_.at(name) : ""; }
    Result<std::string> decoded(const std::string& name) const { return decode_base64(text(name)); }
    std::uint64_t number(const std::string& name) const {
        return parse_number(text(name)).value_or(0);
    }

private:
    std::map<std::string, std::string> values_;
};

constexpr const char* kVersionScript =
    "echo version $(corosync-cmapctl -g totem.config_version 2>/dev/null | sed -n 's/.* = //p')\n";

constexpr const char* kFactsScript = R"(
command -v corosync-qdevice >/dev/null && echo qdevice-package
command -v corosync-qnetd >/dev/null && echo qnetd-package
echo qnetd-clients $(corosync-qnetd-tool -l 2>/dev/null | base64 -w0)
echo root-keys $(cd ~/.ssh && find -L . -maxdepth 1 -name '*.pub' -exec sh -c \
    'test -f "${0%.pub}" && cat "$0" && echo' {} ';' | base64 -w0)
case $(readlink ~/.ssh/authorized_keys) in
    /etc/pve/priv/authorized_keys) echo shared-keys ;;
    *) echo authorized-keys $(base64 -w0 ~/.ssh/authorized_keys 2>/dev/null) ;;
esac
echo addresses $(ip -o address show up | sed -n 's|.* inet6\? \([^/ ]*\).*|\1|p')
)";

class SshNode final : public Node, private HostAccess {
public:
    SshNode(SshClient ssh, Target target) : ssh_(std::move(ssh)), target_(std::move(target)) {}

    Result<NodeFacts> inspect() override {
        const ScriptAnswer answer(CFSGATE_TRY(
            query(std::string("test -e ") + kDeviceKeys + " && echo qdevice-keys\n" +
                  Systemd::activity_script("corosync") +
                  Systemd::activity_script("corosync-qdevice") + kVersionScript + kFactsScript)));
        NodeFacts facts;
        facts.corosync = CFSGATE_TRY(Systemd::read_activity(answer.text("corosync")))
                             ? Health::Up
                             : Health::Down;
        facts.config_version = answer.number("version");
        std::istringstream addresses(answer.text("addresses"));
        for (std::string address; addresses >> address;) facts.interfaces.push_back(address);
        facts.has_qdevice_package = answer.has("qdevice-package");
        facts.has_qdevice_certificate = answer.has("qdevice-keys");
        facts.runs_qdevice = CFSGATE_TRY(Systemd::read_activity(answer.text("corosync-qdevice")));
        facts.has_qnetd_package = answer.has("qnetd-package");
        facts.ssh.public_keys = CFSGATE_TRY(answer.decoded("root-keys"));
        facts.ssh.authorized_keys = CFSGATE_TRY(answer.decoded("authorized-keys"));
        facts.ssh.uses_shared_file = answer.has("shared-keys");
        facts.qnetd_clusters = qnetd_clusters_in(CFSGATE_TRY(answer.decoded("qnetd-clients")));
        return facts;
    }

    Result<RingStatus> ring_status() override {
        const std::string output =
            CFSGATE_TRY(query(std::string(kVersionScript) + "corosync-cfgtool -n"));
        RingStatus ring{.config_version = ScriptAnswer(output).number("version"), .connected = {}};
        std::istringstream lines(output);
        for (std::string line; std::getline(lines, line);) {
            std::istringstream words(line);
            std::string label;
            unsigned link = 0;
            if (words >> label >> link && label == "LINK:" &&
                line.find("enabled connected") != std::string::npos) {
                ++ring.connected[link];
            }
        }
        return ring;
    }

    Result<ConfigurationTest> test_configuration(const std::string& text) override {
        const CorosyncSettings settings = corosync_settings(CFSGATE_TRY(parse_corosync_conf(text)));
        std::string script = "next=/run/corosync.conf.$$; cat >$next\n";
        if (!settings.key_in_text) {
            script += "echo key $(sha256sum 2>/dev/null <" + quoted(settings.key_file) +
                      " | cut -d' ' -f1)\n";
        }
        script += "corosync -t -c $next; code=$?; rm $next; exit $code";
        const ProgramOutput done = CFSGATE_TRY(shell(script, kRemoteQueryTimeout, text));
        return ConfigurationTest{CFSGATE_TRY(corosync_rejection(done)),
                                 ScriptAnswer(done.output).text("key")};
    }

    Result<std::string> read_file(const std::string& path) override { return read(path); }

    Result<CorosyncFiles> corosync_files(const std::string& key_path,
                                         std::chrono::seconds limit) override {
        const auto encoded = [](const std::string& name, const std::string& path) {
            return "echo " + name + " $(base64 -w0 " + quoted(path) + " 2>/dev/null)\n";
        };
        std::string script =
            "corosync-quorumtool -s >/dev/null 2>&1 && echo quorate\n" +
            encoded("stored", std::string(default_paths::kMountPoint) + "/corosync.conf") +
            encoded("own", default_paths::kCorosyncConf) + "echo loaded $(" +
            joined(cmap_dump_command(), " ") + " 2>/dev/null | base64 -w0)\n";
        if (!key_path.empty())
            script += encoded("key", key_path) + encoded("previous", key_path + ".before");
        const ScriptAnswer answer(CFSGATE_TRY(query(script, limit)));
        const std::string own = CFSGATE_TRY(answer.decoded("own"));
        const std::string loaded = CFSGATE_TRY(answer.decoded("loaded"));
        CorosyncFiles files;
        files.stored = CFSGATE_TRY(answer.decoded("stored"));
        if (is_loaded(own, loaded)) files.running = own;
        files.running_version = config_version_in_dump(loaded);
        files.quorate = answer.has("quorate");
        files.key = CFSGATE_TRY(answer.decoded("key"));
        files.previous_key = CFSGATE_TRY(answer.decoded("previous"));
        return files;
    }

    Result<std::string> perform(const NodeOperation& operation) override {
        return perform_on_host(*this, operation);
    }

private:
    Result<ProgramOutput> run(const std::vector<std::string>& words) override {
        std::string script;
        for (const std::string& word : words) script += quoted(word) + " ";
        return shell(script, kRemoteOperationTimeout);
    }

    Result<std::string> read(const std::string& path) override {
        auto done = shell("test -e " + quoted(path) + " || exit " +
                              std::to_string(kRemoteFileMissing) + "; cat " + quoted(path),
                          kRemoteQueryTimeout);
        if (done && done->code == kRemoteFileMissing) {
            return fail(Errno::NotFound, path + " does not exist");
        }
        return checked_output("cat", std::move(done));
    }

    Status write(const std::string& path, std::string_view content, mode_t mode) override {
        const std::string directory = quoted(std::filesystem::path(path).parent_path().string());
        const std::string part = quoted(path + ".part");
        std::ostringstream script;
        // If the connection breaks, cat sees the end of its input, so the size is checked.
        script << "mkdir -p " << directory << " && umask 077 && cat >" << part
               << " && test $(wc -c <" << part << ") = " << content.size() << " && chmod "
               << std::oct << mode << " " << part << " && sync " << part << " && mv -f " << part
               << " " << quoted(path);
        CFSGATE_TRY(
            checked_output("writing " + path, shell(script.str(), kRemoteQueryTimeout, content)));
        return {};
    }

    Systemd& systemd() override { return systemd_; }

    Result<std::string> query(const std::string& script,
                              std::chrono::seconds limit = kRemoteQueryTimeout) {
        return checked_output("the query", shell(script, limit));
    }

    /// Errors: the host was not reached.
    Result<ProgramOutput> shell(const std::string& script, std::chrono::seconds limit,
                                std::string_view input = {}) {
        const std::vector<std::string> words{"printf " + std::string(kOutputMark) + "; " + script};
        const ListedNode member{.name = target_.name, .addresses = target_.addresses};
        auto done = member.addresses.size() > 1 ? ssh_.run(member, words, limit, input)
                                                : ssh_.run(address_of(member), words, limit, input);
        if (const std::string failure = ssh_failure(done); !failure.empty()) {
            return fail(Errno::InputOutput, failure);
        }
        const std::size_t mark = done->output.find(kOutputMark);
        if (mark != std::string::npos) done->output.erase(0, mark + kOutputMark.size());
        return done;
    }

    SshClient ssh_;
    Target target_;
    Systemd systemd_{[this](const std::vector<std::string>& words) { return run(words); }};
};

}  // namespace

std::unique_ptr<Node> make_ssh_node(SshClient ssh, Target target) {
    return std::make_unique<SshNode>(std::move(ssh), std::move(target));
}

}  // namespace cfsgate::clients
