// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/node/machine.h"

#include <sys/random.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <cstdlib>
#include <ctime>
#include <filesystem>
#include <functional>
#include <set>
#include <system_error>
#include <thread>
#include <utility>

#include "clients/cluster/formats/lists.h"
#include "clients/cluster/node/lock.h"
#include "clients/cluster/node/member_ssh.h"
#include "clients/cluster/node/network_probe.h"
#include "clients/cluster/node/ssh.h"
#include "clients/cluster/node/store_swap.h"
#include "clients/cluster/node/tree_actions.h"
#include "clients/cluster/plans/keep_guests.h"
#include "clients/command_process.h"
#include "clients/corosync_settings.h"
#include "clients/host_names.h"
#include "clients/text/cluster.h"
#include "clients/text/json_fields.h"
#include "store/base/base64.h"
#include "store/base/default_paths.h"
#include "store/base/files.h"
#include "store/base/numbers.h"
#include "store/files/layout.h"
#include "store/model/limits.h"

namespace cfsgate::clients {
namespace {

using nlohmann::json;
using Clock = std::chrono::steady_clock;

constexpr std::size_t kKeyBytes = 256;  // as corosync-keygen makes them
constexpr std::chrono::seconds kForPrograms{120};
constexpr std::chrono::seconds kForMember{120};
constexpr std::chrono::seconds kForReload{30};
constexpr std::chrono::seconds kForQuorum{15};
constexpr std::chrono::seconds kUntilAskedAgain{5};
constexpr std::chrono::seconds kUntilTokenIsLost{15};
constexpr std::chrono::seconds kForLinks{30};
constexpr std::chrono::seconds kTrialTime{1};
/// As long as a trial that begins a little later.
constexpr std::chrono::seconds kAnswerTime{7};
constexpr std::chrono::milliseconds kBetweenLooks{100};
constexpr const char* kConfiguration = "corosync.conf";
/// The value by which each daemon tells the config_version that its corosync runs with.
constexpr const char* kRunningConfigKey = "totem.config_version";

/// Names of nodes and their addresses.
using NamedAddresses = std::vector<std::pair<std::string, std::string>>;

std::string without_end(std::string text) {
    while (!text.empty() && (text.back() == '\n' || text.back() == '\r')) text.pop_back();
    return text;
}

Result<std::string> output_of(ProgramOutput done) {
    if (done.code == 0) return std::move(done.output);
    const std::string said = without_end(done.errors.empty() ? done.output : done.errors);
    return fail(Errno::InputOutput,
                said.empty() ? "it ended with " + std::to_string(done.code) : said);
}

Result<std::string> output_of(const std::vector<std::string>& words) {
    return output_of(CFSGATE_TRY(read_program(words, kForPrograms)));
}

std::string tree_corosync_conf() {
    return std::string(default_paths::kMountPoint) + "/" + kConfiguration;
}

bool is_installed(const char* program) {
    return ::access((std::string("/usr/sbin/") + program).c_str(), X_OK) == 0;
}

bool says_yes(const std::vector<std::string>& words) {
    const auto done = read_program(words, kForPrograms);
    return done && done->code == 0;
}

/// The one that runs the daemon, or would at the next boot.
std::string find_unit() {
    for (const char* const question : {"is-active", "is-enabled"}) {
        for (const char* const unit : {"cfsgated", "pve-cluster"}) {
            if (says_yes({"systemctl", "--quiet", question, unit})) return unit;
        }
    }
    return "";
}

Status make_folder_of(const std::string& path) {
    std::error_code error;
    std::filesystem::create_directories(std::filesystem::path(path).parent_path(), error);
    return error ? Status(fail_posix(error.value(), path)) : Status();
}

Status write_file(const std::string& path, std::string_view content, mode_t mode) {
    CFSGATE_TRY(make_folder_of(path));
    return write_file_atomically(path, content, mode, Flush::Yes);
}

std::optional<std::string> tree_file(const std::string& control, const std::string& path) {
    const Answer answer = ask(control, requests::Get{path});
    if (!answer.response) return {};
    auto text = decode_base64(text_field(*answer.response, {"data"}));
    if (!text) return {};
    return std::move(*text);
}

bool is_in_step(const responses::Status& status) {
    return status.cluster && status.cluster->quorate && status.cluster->is_in_sync();
}

std::vector<std::string> guests_in(const std::optional<std::string>& vmlist) {
    std::vector<std::string> guests;
    const json list = json::parse(vmlist.value_or(""), nullptr, false);
    if (!list.is_object()) return guests;
    for (const auto& [id, guest] : field(list, {"ids"}).items()) guests.push_back(id);
    return guests;
}

std::vector<std::string> online_in(const responses::Status& status) {
    std::vector<std::string> names;
    for (const responses::Node& node : status.nodes()) {
        if (node.online) names.push_back(node.name);
    }
    return names;
}

/// Names of the members that corosync reaches by any link, whether their daemons run or not.
std::vector<std::string> reached_in(const responses::Status& status) {
    if (!status.cluster || !status.cluster->links) return {};
    std::set<std::uint32_t> reached;
    for (const responses::Link& link : *status.cluster->links) {
        if (link.connected) reached.insert(link.node);
    }
    std::vector<std::string> names;
    for (const responses::Node& node : status.nodes()) {
        if (reached.contains(node.id)) names.push_back(node.name);
    }
    return names;
}

const std::vector<std::string> kShowLinks{"corosync-cfgtool", "-n"};

std::vector<std::string> files_at_top(const TreeFiles& tree) {
    std::vector<std::string> names;
    const auto items = tree.list("");
    if (!items) return names;
    for (const TreeFiles::Item& item : *items) {
        if (!item.is_directory) names.push_back(item.name);
    }
    return names;
}

/// How many nodes are reached by this link, in the text of kShowLinks.
std::size_t connected_by(unsigned link, const std::string& text) {
    const std::string start = "LINK: " + std::to_string(link) + " ";
    std::size_t count = 0;
    for (std::size_t at = text.find(start); at != std::string::npos;
         at = text.find(start, at + 1)) {
        const std::string_view line = std::string_view(text).substr(at, text.find('\n', at) - at);
        if (line.find("enabled connected") != std::string_view::npos) ++count;
    }
    return count;
}

/// The name of the first of these nodes that is not online; empty: none.
std::string first_offline(const responses::Status& status, const NamedAddresses& nodes) {
    const auto online = online_in(status);
    for (const auto& [name, address] : nodes) {
        if (std::find(online.begin(), online.end(), name) == online.end()) return name;
    }
    return "";
}

/// Whether so many nodes are reached by each of these links.
bool is_connected(const std::string& text, const std::set<unsigned>& links, std::size_t nodes) {
    return std::all_of(links.begin(), links.end(),
                       [&](unsigned link) { return connected_by(link, text) >= nodes; });
}

/// Returns nothing once `look` does, else the last text that says what is missing.
std::string wait_until(std::chrono::seconds limit, const std::function<std::string()>& look) {
    const auto end = Clock::now() + limit;
    std::string missing = look();
    while (!missing.empty() && Clock::now() < end) {
        std::this_thread::sleep_for(kBetweenLooks);
        missing = look();
    }
    return missing;
}

}  // namespace

struct Machine::Performer : TreeActions {
    explicit Performer(Machine& performs)
        : TreeActions(performs.arguments_.control, performs.arguments_.mount), machine(performs) {}
    using TreeActions::operator();

    Machine& machine;

    Status operator()(const MakeKey& make) const {
        std::array<char, kKeyBytes> key{};
        if (::getrandom(key.data(), key.size(), 0) != static_cast<ssize_t>(key.size())) {
            return fail_posix(errno, "random bytes");
        }
        return write_file(make.path, {key.data(), key.size()}, 0400);
    }
    Status operator()(const WriteHostFile& write) const {
        return write_file(write.path, write.content, write.mode);
    }
    Status operator()(const RemoveFile& remove) const {
        if (::unlink(remove.path.c_str()) == 0 || errno == ENOENT) return {};
        return fail_posix(errno, remove.path);
    }
    Status operator()(const StoreConfiguration& store) const {
        const std::string next = std::string(kConfiguration) + ".new";
        CFSGATE_TRY(request(requests::Put{.path = next, .data = encode_base64(store.text)}));
        return request(requests::Mv{.path = next, .target = kConfiguration});
    }
    Status operator()(const DropConfiguration&) const {
        return request(requests::Rm{kConfiguration});
    }
    Status operator()(const ChangeConfiguration& change) const {
        const std::string text = CFSGATE_TRY(above_own_file(change.text));
        CFSGATE_TRY((*this)(StoreConfiguration{text}));
        const std::uint64_t version = config_version_of(text).value_or(0);
        // The daemon tells corosync one second after the change. A member that was slower to write
        // its own file has read the old one then, and must be told again.
        if (!wait_until(kUntilAskedAgain, [&] { return who_lacks(version); }).empty()) {
            CFSGATE_TRY(output_of({"corosync-cfgtool", "-R"}));
            const std::string missing = wait_until(kForReload, [&] { return who_lacks(version); });
            if (!missing.empty()) {
                return fail(Errno::TimedOut, missing + "; its log of corosync says why");
            }
        }
        const std::string lost = wait_until(kForQuorum, [this]() -> std::string {
            const StatusAnswer answer = machine.status();
            return answer.status && is_in_step(*answer.status) ? "" : "no quorum";
        });
        if (lost.empty()) return {};
        return fail(Errno::TimedOut, "with this corosync.conf the cluster has no quorum");
    }
    Status operator()(const MendConfiguration& mend) const {
        const auto lock = CFSGATE_TRY(ClusterLock::take(
            machine.arguments_.control, machine.arguments_.mount, kConfigurationLock));
        const std::string now = CFSGATE_TRY(machine.tree().read(kConfiguration));
        if (now != mend.wrong) {
            return fail(Errno::Busy, "somebody has changed the tree's corosync.conf meanwhile");
        }
        const std::uint64_t newest =
            std::max(config_version_of(now).value_or(0), config_version_of(mend.text).value_or(0));
        return (*this)(
            ChangeConfiguration{CFSGATE_TRY(with_config_version(mend.text, newest + 1))});
    }
    Status operator()(const RestoreConfiguration& before) const {
        CFSGATE_TRY(bring_back(before));
        // An earlier change may be taken back next, and take a link away. One that is broken for good is not waited for.
        const auto parsed = parse_corosync_conf(before.text);
        const auto links = links_in(parsed ? members_of(*parsed) : std::vector<ListedNode>());
        wait_until(kUntilAskedAgain, [&]() -> std::string {
            const std::string text = output_of(kShowLinks).value_or("");
            return is_connected(text, links, before.others.size()) ? "" : "a link";
        });
        return {};
    }
    Status operator()(const Run& run) const {
        CFSGATE_TRY(output_of(run.words));
        return {};
    }
    Status operator()(const RunOn& run) const {
        CFSGATE_TRY(machine.output_on(run.host, run.words));
        return {};
    }
    Status operator()(const Fetch& fetch) const {
        const std::string content = CFSGATE_TRY(machine.output_on(fetch.host, {"cat", fetch.from}));
        if (content.empty()) return fail(Errno::NotFound, fetch.from + " is empty there");
        return write_file(fetch.to, content, fetch.mode);
    }
    Status operator()(const Send& send) const {
        const std::string content = CFSGATE_TRY(read_small_file(send.from, limits::kFileBytesMax));
        // The name comes last: a copy that is cut short is never taken for the file.
        const std::string half = send.to + ".part";
        const std::string take = "umask 077 && cat >" + half + " && mv " + half + " " + send.to;
        CFSGATE_TRY(output_of(
            CFSGATE_TRY(machine.remote_.ssh().run(send.host, {take}, kForPrograms, content))));
        return {};
    }
    Status operator()(const SeparateStore& separate) const {
        machine.kept_store_ = CFSGATE_TRY(separate_store(machine.arguments_, separate.node));
        return {};
    }
    Status operator()(const ForgetStore&) const { return forget_stores(machine.arguments_); }
    Status operator()(const AwaitRing& await) const {
        // Before its token is lost, a node that stands alone still seems to be there.
        std::this_thread::sleep_for(kUntilTokenIsLost);
        const auto missing = [&](const std::string& told) {
            const auto online = online_in(machine.status().status.value_or(responses::Status()));
            std::string names;
            for (const auto& [name, address] : await.nodes) {
                if (std::find(online.begin(), online.end(), name) != online.end()) continue;
                names += (names.empty() ? "" : ", ") + name;
                if (told.empty()) continue;
                // Whether it worked shows in the membership.
                [[maybe_unused]] const auto done = machine.output_on(address, {told});
            }
            return names;
        };
        if (missing("corosync-cfgtool -R").empty()) return {};
        const std::string left = wait_until(kForReload, [&] { return missing(""); });
        if (left.empty()) return {};
        return fail(Errno::TimedOut,
                    left + ": not there with the new key; run there: corosync-cfgtool -R");
    }
    Status operator()(const AwaitLinks& await) const {
        std::string lost;
        const std::string missing = wait_until(kForLinks, [&]() -> std::string {
            // Then the change is taken back at once: high availability resets a node that is apart for a minute.
            const StatusAnswer answer = machine.status();
            if (answer.status) lost = first_offline(*answer.status, await.nodes);
            if (!lost.empty()) return "";
            if (!is_connected(output_of(kShowLinks).value_or(""), await.links, await.nodes.size()))
                return "this node";
            for (const auto& [name, address] : await.nodes) {
                // One that cannot be asked is seen by this node at least.
                const auto text = machine.output_on(address, kShowLinks);
                if (text && !is_connected(*text, await.links, await.nodes.size())) return name;
            }
            return "";
        });
        if (!lost.empty())
            return fail(Errno::TimedOut, "the ring has parted: " + lost + " is out of it");
        if (missing.empty()) return {};
        return fail(Errno::TimedOut,
                    missing + " does not reach all others; corosync-cfgtool -n there");
    }
    Status operator()(const ForceQuorum& force) const {
        return request(requests::ForceQuorum{force.minutes});
    }
    Status operator()(const EndForcedQuorum&) const {
        return request(requests::ForceQuorum{.minutes = 0});
    }
    Status operator()(const AwaitDevice&) const {
        const std::string missing = wait_until(kForMember, [&]() -> std::string {
            const StatusAnswer answer = machine.status();
            if (!answer.status) return answer.error.text;
            const auto device = answer.status->qdevice();
            if (device && device->is_voting()) return "";
            return "the quorum device: " + (device ? qdevice_text(*device) : "not registered yet");
        });
        if (missing.empty()) return {};
        return fail(Errno::TimedOut,
                    missing + "; is TCP port 5403 of the witness open? corosync-qdevice-tool -sv");
    }
    Status operator()(const EmptyStore&) const {
        machine.kept_store_ = CFSGATE_TRY(empty_store(machine.arguments_));
        return {};
    }
    Status operator()(const RestoreStore&) const {
        // Otherwise the exchange has not come about, and the old one is in its place.
        if (!machine.kept_store_) return {};
        return restore_store(machine.arguments_, *std::exchange(machine.kept_store_, {}));
    }
    Status operator()(const AwaitMember&) const {
        const std::string missing = wait_until(kForMember, [this]() -> std::string {
            const StatusAnswer answer = machine.status();
            if (!answer.status) return answer.error.text;
            if (!answer.status->cluster) return "it is not a member yet";
            if (is_in_step(*answer.status)) return "";
            return answer.status->cluster->why_not_quorate.value_or(
                "it has not got the cluster's tree yet");
        });
        if (missing.empty()) return {};
        return fail(
            Errno::TimedOut,
            missing + "; are the UDP ports 5405 to 5412 open between all nodes, both ways?");
    }

private:
    template <class Request>
    Status request(const Request& wanted) const {
        const Answer answer = ask(machine.arguments_.control, wanted);
        if (answer.response) return {};
        return fail(Errno::InputOutput, answer.error.text);
    }

    std::string who_lacks(std::uint64_t version) const {
        const StatusAnswer answer = machine.status();
        if (!answer.status) return answer.error.text;
        return machine.who_lacks(*answer.status, version, version);
    }

    /// The file of this host is newer than the tree's after a change that was taken back without quorum. The daemon
    /// would leave it as it is, and corosync would go on with it.
    Result<std::string> above_own_file(const std::string& text) const {
        const std::string own =
            read_small_file(machine.arguments_.text(kCorosyncConf), limits::kFileBytesMax)
                .value_or("");
        const std::uint64_t version = config_version_of(own).value_or(0);
        if (own == text || version < config_version_of(text).value_or(0)) return text;
        return with_config_version(text, version + 1);
    }

    /// The text with a version that every node takes.
    Result<std::string> above_today(const std::string& text) const {
        const std::string today =
            tree_file(machine.arguments_.control, kConfiguration).value_or("");
        return with_config_version(text, config_version_of(today).value_or(0) + 1);
    }

    /// A node that is not in the ring, or whose corosync runs with neither version; empty: none.
    std::string who_is_not_back(const NamedAddresses& others, std::uint64_t version,
                                std::uint64_t before) const {
        const StatusAnswer answer = machine.status();
        if (!answer.status) return answer.error.text;
        if (!is_in_step(*answer.status)) return "this node has no quorum";
        const std::string away = first_offline(*answer.status, others);
        if (!away.empty()) {
            return away +
                   " is not there; when it runs again, do this on it: cfsgate cluster join " +
                   answer.status->node;
        }
        return machine.who_lacks(*answer.status, version, before);
    }

    Status bring_back(const RestoreConfiguration& before) const {
        const std::string text = CFSGATE_TRY(above_today(before.text));
        const std::uint64_t version = config_version_of(text).value_or(0);
        // Without quorum the tree stays as it is for now.
        const bool is_stored = (*this)(StoreConfiguration{text}).has_value();
        const auto missing = [&] { return who_is_not_back(before.others, version, version); };
        if (is_stored && wait_until(kUntilAskedAgain, missing).empty()) return {};

        if (!is_stored) CFSGATE_TRY(write_file(default_paths::kCorosyncConf, text, 0644));
        const NamedAddresses told = give_by_ssh(before.others, text);
        says_yes({"corosync-cfgtool", "-R"});  // what has come of it is asked of the ring
        // A corosync that refuses every reload has never left the text from before.
        const std::uint64_t before_change = config_version_of(before.text).value_or(0);
        const std::string left =
            wait_until(kForReload, [&] { return who_is_not_back(told, version, before_change); });
        if (!left.empty()) return fail(Errno::TimedOut, left);
        if (!is_stored)
            CFSGATE_TRY((*this)(ChangeConfiguration{CFSGATE_TRY(above_today(before.text))}));
        const std::string lost = who_is_not_back(before.others, version, before_change);
        if (lost.empty()) return {};
        return fail(Errno::TimedOut, lost);
    }

    /// By ssh, since the change has cut the ring. Returns those that could be told.
    NamedAddresses give_by_ssh(const NamedAddresses& nodes, const std::string& text) const {
        // The name comes last: with half a file corosync does not start.
        const std::string file = default_paths::kCorosyncConf;
        const std::string take =
            "cat >" + file + ".part && mv " + file + ".part " + file + " && corosync-cfgtool -R";
        const auto parsed = parse_corosync_conf(text);
        const auto members = parsed ? members_of(*parsed) : std::vector<ListedNode>();
        NamedAddresses told;
        for (const auto& node : nodes) {
            const ListedNode* const member = find_member(members, node.first);
            if (member == nullptr) continue;
            const auto done = machine.remote_.ssh().run(*member, {take}, kForReload, text);
            if (done && done->code != kSshFailed) told.push_back(node);
        }
        return told;
    }
};

Machine::Machine(const Arguments& arguments) : Machine(arguments, load_member_ssh(arguments)) {}

TreeFiles Machine::tree() const { return TreeFiles(arguments_.control); }

StatusAnswer Machine::status() const { return ask_status(arguments_.control); }

/// The version that corosync on a member runs with, asked there; 0: not known.
std::uint64_t Machine::version_on(const responses::Status& status, const std::string& node) const {
    for (const responses::Node& one : status.nodes()) {
        if (one.name != node || one.addresses.empty()) continue;
        const auto text =
            output_on(one.addresses.front(), {"corosync-cmapctl", "-g", "totem.config_version"});
        const std::size_t at = text ? text->find("= ") : std::string::npos;
        return at == std::string::npos ? 0 : std::strtoull(text->c_str() + at + 2, nullptr, 10);
    }
    return 0;
}

/// Members of the original do not tell, but may have told before they ran it.
std::string Machine::who_lacks(const responses::Status& status, std::uint64_t version,
                               std::uint64_t before) const {
    const auto has_it = [&](std::uint64_t running) {
        return running >= version || running == before;
    };
    if (!has_it(status.cluster ? status.cluster->config_version : 0)) {
        return "corosync here still runs with the version before";
    }
    const auto online = online_in(status);
    const Answer told = ask(arguments_.control, requests::Values{.key = kRunningConfigKey});
    if (!told.response) return "";
    for (const json& value : list_field(*told.response, {"values"})) {
        const std::string node = text_field(value, {"node"});
        const std::string running = text_field(value, {"value"});
        const bool is_there = std::find(online.begin(), online.end(), node) != online.end();
        if (!is_there || has_it(std::strtoull(running.c_str(), nullptr, 10)) ||
            has_it(version_on(status, node))) {
            continue;
        }
        return "corosync on " + node + " still runs with version " + running;
    }
    return "";
}

Host Machine::look() const {
    Host host;
    host.name = host_name();
    host.ssh = remote_.ssh();
    host.interfaces = interface_addresses();
    host.unit = find_unit();
    host.has_corosync = is_installed("corosync");
    host.has_key = ::access(kRingKey, F_OK) == 0;
    host.has_device_keys = ::access(kDeviceKeys, F_OK) == 0;
    if (auto file = read_small_file(arguments_.text(kCorosyncConf), limits::kFileBytesMax)) {
        host.file = std::move(*file);
    }
    host.is_leaving = has_left_store(arguments_);
    struct statvfs disk {};
    if (::statvfs(arguments_.state.c_str(), &disk) == 0) {
        host.free_bytes = std::uint64_t{disk.f_bavail} * disk.f_frsize;
    }
    const StatusAnswer answer = status();
    if (answer.status) {
        const responses::Status& status = *answer.status;
        host.daemon = true;
        host.name = status.node;
        host.member = status.cluster.has_value();
        host.quorate = status.cluster && status.cluster->quorate;
        host.in_step = is_in_step(status);
        host.device_votes = status.cluster && status.cluster->has_qdevice_vote();
        host.running_version = status.cluster ? status.cluster->config_version : 0;
        host.online = online_in(status);
        host.reached = reached_in(status);
        // One that is just ending answers one question and not the next.
        const auto configuration = tree().read(kConfiguration);
        host.daemon = configuration.has_value();
        if (configuration && !configuration->empty()) host.tree = *configuration;
        if (host.in_step && host.tree) {
            const std::uint64_t version = config_version_of(*host.tree).value_or(0);
            host.runs_tree =
                host.running_version <= version && who_lacks(status, version, version).empty();
        }
        host.guests = guests_in(tree_file(arguments_.control, ".vmlist"));
        if (!host.member) host.files = files_at_top(tree());
        auto agents = look_at_agents(tree(), host.member ? host.online : std::vector{host.name});
        host.daemon = host.daemon && agents;
        if (agents) host.agents = std::move(*agents);
    }
    if (auto addresses = resolve(host.name)) {
        std::erase_if(*addresses, [](const std::string& one) { return is_loopback(one); });
        host.addresses = std::move(*addresses);
    }
    return host;
}

Result<std::string> Machine::output_on(const std::string& host,
                                       const std::vector<std::string>& words) const {
    return output_of(CFSGATE_TRY(remote_.run(host, words, kForPrograms)));
}

/// Both ways at once.
void Machine::try_links(const NewMember& wanted, Peer& peer) const {
    const auto configuration = parse_corosync_conf(peer.tree.value_or(""));
    if (!configuration || peer.manager != Peer::Manager::Cfsgate) return;
    const auto members = members_of(*configuration);
    const ListedNode* const member = find_member(members, peer.name);
    if (member == nullptr) return;
    const std::vector<std::string> probe{"cfsgate", "cluster", "probe"};
    const auto ask_peer = [&](std::vector<std::string> words) {
        words.insert(words.begin(), probe.begin(), probe.end());
        return output_on(peer.host, words);
    };
    const auto add = [&](const NetworkTrial& trial, const std::string& way) {
        append(peer.network, problems_of_network(trial, way));
    };
    for (const auto& peer_link : member->addresses) {
        // clang 14 cannot capture a structured binding in a lambda.
        const unsigned number = peer_link.first;
        const std::string& address = peer_link.second;
        const auto own = wanted.links.find(number);
        if (own == wanted.links.end()) continue;
        const std::string link = " (link " + std::to_string(number) + ")";
        const std::string& here = own->second.address;
        // If a side cannot answer, the other one finds nobody.
        std::thread peer_answers([&] {
            [[maybe_unused]] const auto done =
                ask_peer({address, "--answer", "--once", "--seconds=7"});
        });
        std::thread answers([&] {
            [[maybe_unused]] const auto done = answer_trials(here, kAnswerTime, Trials::One);
        });
        Result<std::string> said = fail(Errno::InputOutput);
        std::thread peer_tries([&] { said = ask_peer({here, "--seconds=1", "--json"}); });
        const auto there = try_network(address, kTrialTime);
        peer_tries.join();
        peer_answers.join();
        answers.join();
        if (there) add(*there, "from here to " + address + link);
        const json back = json::parse(said.value_or(""), nullptr, false);
        if (!back.is_object()) continue;
        NetworkTrial trial;
        trial.sent = static_cast<unsigned>(number_field(back, {"sent"}).value_or(0));
        trial.answered = static_cast<unsigned>(number_field(back, {"answered"}).value_or(0));
        trial.median_ms = back.value("median_ms", 0.0);
        trial.large_pass = is_true(back, {"large_pass"});
        add(trial, "from " + peer.name + " to " + here + link);
    }
}

Status Machine::look_at_world(const std::string& host, GuestWorld& world) const {
    const auto text = [&](const std::string& name) -> Result<std::string> {
        const std::string path = std::string(default_paths::kMountPoint) + "/" + name;
        ProgramOutput shown = CFSGATE_TRY(remote_.run(host, {"cat", path}, kForPrograms));
        constexpr int kMissing = 1;  // of cat; ssh that fails ends with 255
        if (shown.code == kMissing) return std::string();
        return output_of(std::move(shown));
    };
    for (const std::string& id : guests_in(CFSGATE_TRY(text(".vmlist")))) {
        if (const auto number = parse_number(id)) world.ids.insert(*number);
    }
    world.storages = CFSGATE_TRY(text(kStorageFile));
    world.datacenter = CFSGATE_TRY(text("datacenter.cfg"));
    return {};
}

Peer Machine::look_at(const std::string& host) const {
    Peer peer;
    peer.host = host;
    const auto silent = output_on(host, {"true"});
    if (!silent) {
        peer.error = silent.error().detail;
        return peer;
    }
    peer.chatter = without_end(*silent);
    if (const auto time = output_on(host, {"date", "+%s"})) {
        peer.clock_ahead = std::strtoll(time->c_str(), nullptr, 10) - std::time(nullptr);
    }
    const auto status = output_on(host, {"cfsgate", "status", "--json"});
    if (!status) {
        if (!output_on(host, {"pvecm", "apiver"})) return peer;
        peer.manager = Peer::Manager::Original;
        peer.in_step = output_on(host, {"corosync-quorumtool", "-s"}).has_value();
        auto tree = output_on(host, {"cat", tree_corosync_conf()});
        if (tree) peer.tree = std::move(*tree);
        if (const Status seen = look_at_world(host, peer.world); !seen)
            peer.error = seen.error().detail;
        return peer;
    }
    peer.manager = Peer::Manager::Cfsgate;
    if (const Status seen = look_at_world(host, peer.world); !seen)
        peer.error = seen.error().detail;
    const responses::Status facts = parse_status(*status).value_or(responses::Status());
    peer.in_step = is_in_step(facts);
    peer.name = facts.node;
    if (auto tree = output_on(host, {"cfsgate", "cat", kConfiguration})) {
        peer.tree = std::move(*tree);
    }
    return peer;
}

Status Machine::perform(const Action& action) { return std::visit(Performer(*this), action); }

}  // namespace cfsgate::clients
