// SPDX-License-Identifier: Apache-2.0
// Gives this node what it has missed while it was off: corosync.conf and the key of the ring. It runs before each start
// of corosync. With an old file corosync ends, at best. At worst it does not know all members, meets them again and
// again, and their ring never comes to rest: all changes of the cluster wait.
#include <algorithm>
#include <atomic>
#include <chrono>
#include <future>
#include <iterator>
#include <optional>
#include <string_view>
#include <thread>
#include <utility>

#include "clients/cluster/commands/options.h"
#include "clients/cluster/executor/run.h"
#include "clients/cluster/node/machine.h"
#include "clients/cluster/node/member_ssh.h"
#include "clients/cluster/node/ssh.h"
#include "clients/cluster/plans/plans.h"
#include "clients/command_process.h"
#include "clients/commands.h"
#include "clients/corosync_settings.h"
#include "clients/host_names.h"
#include "store/base/base64.h"
#include "store/base/default_paths.h"
#include "store/base/files.h"
#include "store/model/limits.h"

namespace cfsgate::clients {
namespace {

constexpr std::chrono::seconds kForRingFiles{4};
/// A host that starts waits so long for members that do not answer; all are asked at once.
constexpr std::chrono::seconds kForAnyMember{8};
/// The same, if one without quorum has answered.
constexpr std::chrono::seconds kForMemberWithQuorum{3};

/// Before the answer; other lines are of the shell there.
constexpr std::string_view kRingAnswer = "cfsgate:";
constexpr std::size_t kRingFields = 4;

/// The exit code with which corosync's unit does not start: etc/corosync.service.conf.in.
constexpr int kIsNoMember = 6;

std::uint64_t version_of(const RingFiles& files) {
    return config_version_of(files.configuration).value_or(0);
}

/// The newest of them, of this node's cluster and not older than its own; one with a key before others. Null: none.
const RingFiles* newest_of(const RingFiles& own, const std::vector<RingFiles>& others) {
    const auto cluster = cluster_name_of(own.configuration);
    const auto rank = [](const RingFiles& one) {
        return std::pair(version_of(one), !one.key.empty());
    };
    const RingFiles* newest = nullptr;
    for (const RingFiles& other : others) {
        const bool counts = parse_corosync_conf(other.configuration).has_value() &&
                            cluster_name_of(other.configuration) == cluster &&
                            version_of(other) >= version_of(own);
        if (counts && (newest == nullptr || rank(other) > rank(*newest))) newest = &other;
    }
    return newest;
}

bool has_member(const std::string& configuration, const std::string& name) {
    const auto parsed = parse_corosync_conf(configuration);
    return parsed && find_member(members_of(*parsed), name) != nullptr;
}

/// Whether this node was on the list, and a newer one lacks it. A list that never had this name may have the node under
/// another one.
bool is_removed(const std::string& name, const RingFiles& own,
                const std::vector<RingFiles>& others) {
    const RingFiles* const newest = newest_of(own, others);
    return newest != nullptr && version_of(*newest) > version_of(own) &&
           has_member(own.configuration, name) && !has_member(newest->configuration, name);
}

/// Whether each member that tells its key has this one too, or had it before an exchange that was cut short.
bool is_known_to_all(const std::string& key, const std::vector<RingFiles>& others) {
    const auto is_known_to = [&](const RingFiles& member) {
        return std::any_of(others.begin(), others.end(), [&](const RingFiles& one) {
            return one.host == member.host && one.key == key;
        });
    };
    return !key.empty() && std::all_of(others.begin(), others.end(), [&](const RingFiles& one) {
        return one.key.empty() || is_known_to(one);
    });
}

/// The ring's key, as far as its members tell. While an exchange is unfinished some of them have two, and the ring uses
/// the one that nobody lacks.
std::string key_of_ring(const RingFiles& own, const RingFiles& newest,
                        const std::vector<RingFiles>& others) {
    if (is_known_to_all(own.key, others)) return own.key;
    const auto used = std::find_if(others.begin(), others.end(), [&](const RingFiles& one) {
        return is_known_to_all(one.key, others);
    });
    return used == others.end() ? newest.key : used->key;
}

}  // namespace

Plan plan_catch_up(const std::string& name, const RingFiles& own,
                   const std::vector<RingFiles>& others) {
    Plan plan;
    plan.done = "this node has the corosync.conf and the key of the members that answer";
    const RingFiles* const newest = newest_of(own, others);
    if (newest == nullptr) return plan;
    const auto configuration = parse_corosync_conf(newest->configuration);
    if (find_member(members_of(*configuration), name) == nullptr) {
        plan.problems.push_back({"", name + " is no member any more, says " + newest->host,
                                 "to bring it back: cfsgate cluster join " + newest->host +
                                     "; to use it alone: " + kWayToClean});
        return plan;
    }
    const std::string file = corosync_settings(*configuration).key_file;
    const auto before = parse_corosync_conf(own.configuration);
    // The member was asked for the file that this node knows.
    const bool is_its_key = before && corosync_settings(*before).key_file == file;
    const std::string key = key_of_ring(own, *newest, others);
    if (is_its_key && !key.empty() && key != own.key) {
        plan.steps.push_back({WriteHostFile{file, key, 0400}, {}, true});
    }
    if (version_of(*newest) > version_of(own)) {
        const std::string path = default_paths::kCorosyncConf;
        plan.steps.push_back(
            {WriteHostFile{path, newest->configuration}, {WriteHostFile{path, own.configuration}}});
        plan.steps.push_back({Run{{"corosync", "-t"}}});
    }
    return plan;
}

namespace {

/// Empty: it is no answer.
std::vector<std::string_view> fields_of(std::string_view answer) {
    const std::size_t begin = answer.rfind(kRingAnswer);
    if (begin == std::string_view::npos) return {};
    answer.remove_prefix(begin + kRingAnswer.size());
    std::vector<std::string_view> fields;
    while (fields.size() < kRingFields) {
        const std::size_t end = answer.find(':');
        if (end == std::string_view::npos) return {};
        fields.push_back(answer.substr(0, end));
        answer.remove_prefix(end + 1);
    }
    return fields;
}

struct RingAnswer {
    bool quorate = false;
    /// The member's file, with its key if its ring has quorum. While an exchange of keys is unfinished, it comes a second
    /// time, with the key from before.
    std::vector<RingFiles> files;
};

/// Errors: the member does not answer, with the reason.
Result<RingAnswer> ask_for_ring_files(const SshClient& ssh, const std::string& host,
                                      const std::string& question) {
    const auto said = ssh.run(host, {"echo", question}, kForRingFiles);
    if (!said) return tl::unexpected(said.error());
    const auto fields = fields_of(said->output);
    if (fields.empty()) return fail(Errno::InputOutput, reason_of_ssh(*said));
    if (fields[0].empty()) {
        return fail(Errno::NotFound, "there is no corosync.conf in its tree yet");
    }
    const std::string text = CFSGATE_TRY(decode_base64(fields[0]));
    RingAnswer answer{.quorate = !fields[1].empty(), .files = {{host, text, ""}}};
    if (!answer.quorate) return answer;
    answer.files[0].key = CFSGATE_TRY(decode_base64(fields[2]));
    if (!fields[3].empty()) {
        answer.files.push_back({host, text, CFSGATE_TRY(decode_base64(fields[3]))});
    }
    return answer;
}

/// The best answer so far, of all members that are asked.
enum class Heard : std::uint8_t { Nobody, Somebody, Quorum };

/// Until somebody with quorum has answered: at the start of a host the network, or the other hosts, may need some
/// seconds. Without quorum a member may have missed as much as this one.
Result<RingAnswer> ask_member_for_ring(const SshClient& ssh, const ListedNode& member,
                                       const std::string& key_file, std::atomic<Heard>& heard) {
    const std::string file = std::string(default_paths::kMountPoint) + "/corosync.conf";
    const std::string host = address_of(member);
    const auto content_of = [](const std::string& path) {
        return "$(base64 -w0 " + path + " 2>/dev/null):";
    };
    const std::string question = std::string(kRingAnswer) + content_of(file) +
                                 "$(corosync-quorumtool -s >/dev/null 2>&1 && echo quorate):" +
                                 content_of(quoted(key_file)) +
                                 content_of(quoted(key_file + ".before"));
    const auto start = std::chrono::steady_clock::now();
    while (true) {
        auto answer = ask_for_ring_files(ssh, host, question);
        Heard nobody = Heard::Nobody;
        if (answer) heard.compare_exchange_strong(nobody, Heard::Somebody);
        if (answer && answer->quorate) heard = Heard::Quorum;
        const auto limit = heard == Heard::Nobody ? kForAnyMember : kForMemberWithQuorum;
        const bool is_late = std::chrono::steady_clock::now() > start + limit;
        if (answer || heard == Heard::Quorum || is_late) return answer;
        std::this_thread::sleep_for(std::chrono::milliseconds(500));
    }
}

struct MembersRing {
    std::vector<RingFiles> files;
    std::string failures;  ///< of those that do not answer
};

MembersRing ask_members_for_ring(const SshClient& ssh, const std::vector<ListedNode>& members,
                                 const std::string& own, const std::string& key_file) {
    std::atomic<Heard> heard{Heard::Nobody};
    std::vector<std::future<Result<RingAnswer>>> asked;
    std::vector<std::string> names;
    for (const ListedNode& member : members) {
        if (member.name == own) continue;
        names.push_back(member.name);
        asked.push_back(std::async(std::launch::async, [&ssh, &member, &key_file, &heard] {
            return ask_member_for_ring(ssh, member, key_file, heard);
        }));
    }
    MembersRing ring;
    for (std::size_t i = 0; i < asked.size(); ++i) {
        auto answer = asked[i].get();
        if (answer) {
            std::move(answer->files.begin(), answer->files.end(), std::back_inserter(ring.files));
        } else {
            ring.failures +=
                (ring.failures.empty() ? "" : "; ") + names[i] + ": " + answer.error().detail;
        }
    }
    return ring;
}

int run_catch_up(const Arguments& arguments) {
    Machine machine(arguments, SshClient());  // every step is local
    RingFiles own;
    own.configuration =
        read_small_file(default_paths::kCorosyncConf, limits::kFileBytesMax).value_or("");
    const auto configuration = parse_corosync_conf(own.configuration);
    if (!configuration || is_example(own.configuration)) {
        Plan nothing;
        nothing.done = "this node is in no cluster";
        return run_plan(arguments, nothing, machine);
    }
    const std::string key_file = corosync_settings(*configuration).key_file;
    own.key = read_small_file(key_file).value_or("");
    const std::string name = host_name();
    const MembersRing ring = ask_members_for_ring(load_member_ssh_at_boot(arguments),
                                                  members_of(*configuration), name, key_file);
    Plan plan = plan_catch_up(name, own, ring.files);
    if (ring.files.empty() && !ring.failures.empty()) {
        plan.problems.push_back(
            {"",
             "no member answers by ssh, which could tell what this node has missed: " +
                 ring.failures,
             "if the cluster has changed while it was off: cfsgate cluster join HOST"});
    }
    const int code = run_plan(arguments, plan, machine);
    return is_removed(name, own, ring.files) ? kIsNoMember : code;
}

}  // namespace

const Command kClusterCatchUpCommand{
    .name = "cluster catch-up",
    .summary = "Fetch a missed corosync.conf and authkey",
    .description =
        "corosync.service runs this before corosync starts. It queries the other members over SSH. "
        "Exits with 6 if this node has been removed from the cluster.",
    .options = change_options(),
    .run = run_catch_up,
};

}  // namespace cfsgate::clients
