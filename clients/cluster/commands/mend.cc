// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/commands/mend.h"

#include <algorithm>
#include <set>
#include <utility>

#include "clients/cluster/executor/run.h"
#include "clients/cluster/formats/lists.h"
#include "clients/cluster/formats/reload_rules.h"
#include "clients/cluster/node/machine.h"
#include "clients/cluster/node/member_ssh.h"
#include "clients/cluster/node/ssh.h"
#include "clients/command_process.h"
#include "clients/host_names.h"
#include "clients/text/json_fields.h"
#include "store/base/base64.h"
#include "store/base/default_paths.h"

namespace cfsgate::clients {
namespace {

constexpr std::chrono::seconds kForQuestion{20};
constexpr std::uint64_t kPastTextsMax = 20;
constexpr const char* kMended = "corosync runs, and all members have the same corosync.conf";

std::vector<std::string> faults_of_own(const Host& host, const ListedNode& member,
                                       const Resolver& resolve) {
    std::vector<std::string> faults;
    for (const auto& [number, address] : member.addresses) {
        const auto found = resolve(address);
        const bool is_here =
            found && std::any_of(found->begin(), found->end(),
                                 [&](const auto& one) { return contains(host.interfaces, one); });
        if (found && !is_here) {
            faults.push_back("no interface of this host has " + address + ", its address on link " +
                             std::to_string(number));
        }
    }
    return faults;
}

std::vector<SavedConfiguration>::const_iterator first_without_faults(
    const std::vector<SavedConfiguration>& saved) {
    return std::find_if(saved.begin(), saved.end(),
                        [](const SavedConfiguration& one) { return one.faults.empty(); });
}

std::uint64_t newest_version(const Host& host, const std::vector<SavedConfiguration>& saved) {
    std::uint64_t newest = config_version_of(host.tree.value_or("")).value_or(0);
    for (const SavedConfiguration& one : saved) {
        newest = std::max(newest, config_version_of(one.text).value_or(0));
    }
    return newest;
}

using NumberedNodes = std::set<std::pair<std::uint32_t, std::string>>;

/// Empty: the text has no list of nodes that can be read.
NumberedNodes nodes_in(const std::string& text) {
    NumberedNodes nodes;
    const auto parsed = parse_as_corosync(text);
    if (!parsed) return nodes;
    std::set<std::uint32_t> ids;
    for (const ListedNode& member : members_of(*parsed)) {
        // With a missing or doubled number it is no list that any corosync has run with.
        if (member.id == 0 || !ids.insert(member.id).second) return {};
        nodes.emplace(member.id, member.name);
    }
    return nodes;
}

/// Whether corosync would start with its own file, and not with the tree's text.
bool is_better_than_tree(const std::vector<SavedConfiguration>& saved) {
    if (saved.size() < 2 || !saved[0].faults.empty() || saved[1].faults.empty()) return false;
    const NumberedNodes in_tree = nodes_in(saved[1].text);
    return in_tree.empty() || in_tree == nodes_in(saved[0].text);
}

/// corosync runs, with a text that the tree lacks: a call was cut short, or the file was mended by hand.
std::vector<Step> steps_to_finish_mending(const Host& host,
                                          const std::vector<SavedConfiguration>& saved) {
    if (!host.file || !host.tree || *host.file == *host.tree) return {};
    const std::uint64_t own = config_version_of(*host.file).value_or(0);
    const bool is_ahead = own > config_version_of(*host.tree).value_or(0);
    if (own != host.running_version || (!is_ahead && !is_better_than_tree(saved))) return {};
    return {{MendConfiguration{*host.tree, *host.file}, {}, true}};
}

Plan plan_while_it_runs(const Host& host, const std::vector<SavedConfiguration>& saved) {
    Plan plan;
    plan.steps = steps_to_finish_mending(host, saved);
    plan.done = kMended;
    if (plan.steps.empty() && host.file != host.tree) {
        plan.done =
            "corosync runs. Its corosync.conf is not the tree's. To give it to all members: "
            "cfsgate cluster edit --file " +
            std::string(default_paths::kCorosyncConf);
    }
    return plan;
}

/// With this host's corosync.conf.
std::vector<Step> steps_to_start(const SilentMember& member) {
    if (!member.error.empty()) return {};
    const std::string file = default_paths::kCorosyncConf;
    const std::vector<std::string> start{"systemctl", "restart", "corosync"};
    return {{Send{member.address, file, file}, {}, true}, {RunOn{member.address, start}, {}, true}};
}

std::vector<std::string> warnings_of(const std::vector<SilentMember>& silent) {
    std::vector<std::string> warnings;
    for (const SilentMember& member : silent) {
        if (member.error.empty()) continue;
        warnings.push_back(member.name + " cannot be asked by ssh at " + member.address + " (" +
                           member.error + "). If its corosync does not run, copy " +
                           default_paths::kCorosyncConf + " there, and start it");
    }
    return warnings;
}

}  // namespace

std::vector<std::string> faults_at_start(const Host& host, const std::string& text,
                                         const Resolver& resolve) {
    const auto parsed = parse_as_corosync(text);
    if (!parsed) return {parsed.error().detail};
    const auto members = members_of(*parsed);
    if (members.empty()) return {"there is no list of nodes"};
    std::vector<std::string> faults;
    for (const ListedNode& member : members) {
        if (!member.addresses.empty()) continue;
        faults.push_back(member.name + " has no address: ring0_addr is missing");
    }
    if (!faults.empty()) return faults;
    faults = impossible_changes(text, text);
    for (const ListedNode& member : members) {
        for (const auto& [number, address] : member.addresses) {
            if (resolve(address)) continue;
            faults.push_back("the address of " + member.name + " on link " +
                             std::to_string(number) +
                             " is a name that does not resolve: " + address);
        }
    }
    const ListedNode* const own = find_member(members, host.name);
    if (own == nullptr) {
        faults.push_back("the list of nodes does not have " + host.name);
        return faults;
    }
    append(faults, faults_of_own(host, *own, resolve));
    return faults;
}

void refuse_other_members(std::vector<SavedConfiguration>& saved) {
    NumberedNodes newest;
    std::uint64_t version = 0;
    for (const SavedConfiguration& one : saved) {
        NumberedNodes nodes = nodes_in(one.text);
        const std::uint64_t its_version = config_version_of(one.text).value_or(0);
        if (nodes.empty() || (!newest.empty() && its_version <= version)) continue;
        newest = std::move(nodes);
        version = its_version;
    }
    for (SavedConfiguration& one : saved) {
        const NumberedNodes nodes = nodes_in(one.text);
        if (nodes.empty() || nodes == newest) continue;
        one.faults.push_back("its list of nodes is not that of version " + std::to_string(version));
    }
}

Plan plan_mend(const Host& host, const std::vector<SavedConfiguration>& saved,
               const std::vector<SilentMember>& silent) {
    if (host.in_step) return plan_while_it_runs(host, saved);
    Plan plan;
    plan.done = kMended;
    if (!host.daemon) {
        plan.problems.push_back(
            {"", "the daemon does not answer, and it has the earlier texts",
             "systemctl start " + (host.unit.empty() ? "cfsgated" : host.unit)});
        return plan;
    }
    const auto good = first_without_faults(saved);
    for (auto one = saved.begin(); one != good; ++one) {
        for (const std::string& fault : one->faults) {
            const std::string text = one->place + ": " + fault;
            if (good == saved.end()) {
                plan.problems.push_back({"", text, "mend it there, and run this again"});
            } else {
                plan.notes.push_back("not taken: " + text);
            }
        }
    }
    if (good == saved.end()) return plan;
    std::string text = good->text;
    const std::string file = default_paths::kCorosyncConf;
    if (good != saved.begin()) {
        const auto next = with_config_version(text, newest_version(host, saved) + 1);
        if (!next) {
            plan.problems.push_back({"", next.error().detail, "cfsgate doctor"});
            return plan;
        }
        text = *next;
        Action before = RemoveFile{file};
        if (host.file) before = WriteHostFile{file, *host.file};
        plan.steps.push_back({WriteHostFile{file, text}, {std::move(before)}});
        plan.notes.push_back("taken: " + good->place);
    }
    plan.steps.push_back({Run{{"corosync", "-t"}}});
    plan.steps.push_back({Run{{"systemctl", "restart", "corosync"}}, {}, true});
    for (const SilentMember& member : silent) append(plan.steps, steps_to_start(member));
    plan.warnings = warnings_of(silent);
    plan.steps.push_back({AwaitMember{}, {}, true});
    if (host.tree && *host.tree != text) {
        plan.steps.push_back({MendConfiguration{*host.tree, text}, {}, true});
    }
    return plan;
}

namespace {

/// The newest first, without the present one.
std::vector<SavedConfiguration> past_texts(const Arguments& arguments) {
    std::vector<SavedConfiguration> texts;
    const Answer log =
        ask(arguments.control, requests::Log{.path = "corosync.conf", .count = kPastTextsMax});
    if (!log.response) return texts;
    for (const nlohmann::json& record : list_field(*log.response, {"records"})) {
        const std::string at = "#" + text_field(record, {"sequence"});
        const Answer shown =
            ask(arguments.control, requests::Show{.path = "corosync.conf", .at = at});
        if (!shown.response) continue;
        auto text = decode_base64(text_field(*shown.response, {"data"}));
        if (text && !text->empty())
            texts.push_back({"the tree's corosync.conf at " + at, std::move(*text), {}});
    }
    return texts;
}

/// Nothing, if its corosync runs.
std::optional<SilentMember> look_at_corosync_of(const SshClient& ssh, const std::string& name,
                                                const std::string& address) {
    constexpr int kNotActive = 3;  // of systemctl
    SilentMember member{name, address};
    const auto runs = ssh.run(address, {"systemctl", "is-active", "corosync"}, kForQuestion);
    member.error = ssh_failure(runs);
    if (member.error.empty() && runs->code != kNotActive) return {};
    return member;
}

std::vector<SilentMember> silent_members(const SshClient& ssh, const Host& host,
                                         const std::string& text) {
    std::vector<SilentMember> silent;
    const auto configuration = parse_as_corosync(text);
    if (!configuration) return silent;
    for (const ListedNode& member : members_of(*configuration)) {
        if (member.name == host.name || is_online(host, member.name)) continue;
        if (auto found = look_at_corosync_of(ssh, member.name, address_of(member)))
            silent.push_back(std::move(*found));
    }
    return silent;
}

}  // namespace

int mend_configuration(const Arguments& arguments) {
    Machine machine(arguments);
    const Host host = machine.look();
    std::vector<SavedConfiguration> saved{
        {default_paths::kCorosyncConf, host.file.value_or(""), {}}};
    if (host.tree) saved.push_back({"the tree's corosync.conf", *host.tree, {}});
    if (!host.in_step) append(saved, past_texts(arguments));
    for (SavedConfiguration& one : saved) one.faults = faults_at_start(host, one.text, resolve);
    if (host.in_step) return run_plan(arguments, plan_mend(host, saved, {}), machine);
    refuse_other_members(saved);
    const auto good = first_without_faults(saved);
    // Both current files may be unparsable, or list other addresses than the version to restore.
    SshClient ssh = good == saved.end() ? host.ssh : load_member_ssh(arguments, good->text);
    const auto silent =
        good == saved.end() ? std::vector<SilentMember>() : silent_members(ssh, host, good->text);
    machine.use(std::move(ssh));
    return run_plan(arguments, plan_mend(host, saved, silent), machine);
}

}  // namespace cfsgate::clients
