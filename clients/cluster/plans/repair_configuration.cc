// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/plans/repair_configuration.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <utility>

#include "clients/cluster/formats/lists.h"
#include "clients/cluster/formats/reload_rules.h"
#include "clients/cluster/model/qdevice_rules.h"
#include "clients/cluster/model/quorum.h"
#include "clients/cluster/plans/steps.h"
#include "store/base/default_paths.h"

namespace cfsgate::clients {
namespace {

/// corosync cannot reload away from a wrong address with which it has started.
constexpr const char* kReloadOrRestart =
    "run 'corosync-cfgtool -R'; if that node rejects the reload, stop its HA services and run "
    "'systemctl restart corosync' there";

/// The text may be part of a change that was cut off, and count on the votes of the offline members.
std::string reload_remedy(const ClusterState& state) {
    const VoteCount votes = count_votes(state);
    if (votes.is_quorate || votes.missing.empty()) return kReloadOrRestart;
    return "do not reload corosync, which would leave " + std::to_string(votes.present) + " of " +
           std::to_string(votes.expected) + " votes and no quorum; start " + joined(votes.missing) +
           " or repair the network, and repeat this command";
}

/// The other members' own files are not inspected, only the versions that they run.
std::string repaired_text(bool includes_all) {
    return std::string("corosync is running, and ") + (includes_all ? "all" : "the online") +
           " members have loaded the same corosync.conf";
}

std::vector<std::string> faults_of_own(const std::vector<std::string>& interfaces,
                                       const ListedNode& member, const Resolver& resolve) {
    std::vector<std::string> faults;
    for (const auto& [number, address] : member.addresses) {
        const auto found = resolve(address);
        const bool is_here =
            found && std::any_of(found->begin(), found->end(),
                                 [&](const auto& one) { return contains(interfaces, one); });
        if (found && !is_here) {
            faults.push_back("no interface of this host has " + address + ", its address on link " +
                             std::to_string(number));
        }
    }
    return faults;
}

std::uint64_t newest_version(const ClusterState& state,
                             const std::vector<SavedConfiguration>& saved) {
    std::uint64_t newest = config_version_of(state.configuration.value_or("")).value_or(0);
    for (const SavedConfiguration& one : saved) {
        if (one.is_of_member) continue;  // an older text must not overtake theirs
        newest = std::max(newest, config_version_of(one.text).value_or(0));
    }
    return newest;
}

/// The newest version that corosync runs on another member; 0 if there is none.
std::uint64_t newest_running_version(const std::vector<SurveyedConfiguration>& surveyed) {
    const auto found = std::ranges::find_if(surveyed, &SurveyedConfiguration::is_running);
    return found == surveyed.end() ? 0 : found->version;
}

/// What /etc/pve will have after the state sync, as far as `text` is known to supersede it.
std::string text_to_replace(const std::string& stored, const std::string& text,
                            const std::vector<SurveyedConfiguration>& surveyed) {
    const auto newest = std::ranges::find(surveyed, false, &SurveyedConfiguration::is_running);
    if (newest == surveyed.end() || newest->version <= config_version_of(stored)) return stored;
    const auto is_run = [&](const auto& one) { return one.is_running && one.text == text; };
    const bool is_superseded =
        newest->version < config_version_of(text) && std::ranges::any_of(surveyed, is_run);
    return is_superseded || newest->text == text ? newest->text : stored;
}

std::string unchecked_text(const SurveyedMember& member) {
    return "cannot check " + member.name + " over SSH at " + member.address + " (" +
           member.files.error().detail + ")";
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

/// Whether the local file is faulty and lists the cluster's nodes, but not all by their names. Its
/// node list is then a typing error, not a newer state of the cluster.
bool has_misspelled_name(const std::vector<SavedConfiguration>& saved) {
    if (saved.size() < 2 || saved[0].faults.empty() || !saved[1].faults.empty()) return false;
    const auto addresses_by_id = [](const std::string& text) {
        std::map<std::uint32_t, std::map<unsigned, std::string>> addresses;
        for (const ListedNode& member : members_in(text)) addresses[member.id] = member.addresses;
        return addresses;
    };
    return nodes_in(saved[0].text) != nodes_in(saved[1].text) &&
           addresses_by_id(saved[0].text) == addresses_by_id(saved[1].text);
}

/// Whether corosync would start with its own file, and not with the tree's text.
bool is_better_than_tree(const std::vector<SavedConfiguration>& saved) {
    if (saved.size() < 2 || !saved[0].faults.empty() || saved[1].faults.empty()) return false;
    const NumberedNodes in_tree = nodes_in(saved[1].text);
    return in_tree.empty() || in_tree == nodes_in(saved[0].text);
}

/// corosync runs, with a text that the tree lacks: a call was cut short, or the file was mended by hand.
std::vector<Step> steps_to_finish_mending(const ClusterState& state,
                                          const std::vector<SavedConfiguration>& saved) {
    const std::string stored = state.configuration.value_or("");
    if (!state.local.file || *state.local.file == stored) return {};
    if (has_misspelled_name(saved)) {
        // corosync also finds its node by address, so it may be running with that file.
        const auto text = with_config_version(stored, newest_version(state, saved));
        if (!text) return {};
        return {{RepairConfiguration{stored, *text}, {}, true}};
    }
    const std::uint64_t own = config_version_of(*state.local.file).value_or(0);
    const std::uint64_t running = state.own_facts().config_version;
    const std::uint64_t in_tree = config_version_of(stored).value_or(0);
    if (own < in_tree && running == in_tree && saved.size() > 1 && saved[1].faults.empty())
        return {committed(WriteHostFile{default_paths::kCorosyncConf, stored})};
    const bool is_ahead = own > in_tree;
    if (own != running || (!is_ahead && !is_better_than_tree(saved))) return {};
    return {{RepairConfiguration{stored, *state.local.file}, {}, true}};
}

/// systemd stops corosync-qdevice together with corosync, but does not start it again.
Step start_qdevice_on(const Target& target) {
    return {.action = {target, StartService{Service::QDevice}}, .is_optional = true};
}

/// If both copies have an edit that corosync cannot load, returns to the version that it runs.
void return_to_running_version(const ClusterState& state,
                               const std::vector<SavedConfiguration>& saved, Plan& plan) {
    const std::uint64_t running = state.own_facts().config_version;
    if (!state.configuration || state.local.file != state.configuration || running == 0 ||
        config_version_of(*state.configuration).value_or(0) <= running) {
        return;
    }
    // The oldest, because corosync never got the later edits that kept the version.
    const auto loaded =
        std::find_if(saved.rbegin(), saved.rend(), [&](const SavedConfiguration& one) {
            return one.faults.empty() && config_version_of(one.text).value_or(0) == running;
        });
    std::vector<std::string> faults = saved.front().faults;
    if (faults.empty() && loaded != saved.rend())
        faults = impossible_changes(loaded->text, *state.configuration);
    const auto text = with_config_version(loaded == saved.rend() ? "" : loaded->text,
                                          newest_version(state, saved) + 1);
    if (faults.empty() || loaded == saved.rend() || !text) {
        plan.problems.push_back(
            {"",
             "corosync has not loaded corosync.conf, and runs version " + std::to_string(running),
             faults.empty() ? reload_remedy(state)
                            : "correct /etc/pve/corosync.conf, and raise its config_version"});
        return;
    }
    plan.notes.push_back("skipped /etc/pve/corosync.conf: " + faults.front());
    plan.notes.push_back("used " + loaded->place + ", which corosync runs");
    plan.steps.push_back({RepairConfiguration{*state.configuration, *text}, {}, true});
}

/// What is still wrong if no configuration is distributed; empty if nothing is.
std::string remaining_fault(const ClusterState& state, const std::vector<SavedConfiguration>& saved,
                            bool replaces_local_file) {
    if (!replaces_local_file && state.local.file != state.configuration) {
        return "corosync is running, but its corosync.conf differs from the one in /etc/pve; see "
               "'cfsgate status' for the remedy";
    }
    if (!replaces_local_file && !saved.front().faults.empty()) {
        return "corosync is running, but its corosync.conf is faulty: " +
               saved.front().faults.front() +
               (state.config_applied
                    ? "; see 'cfsgate doctor' for the remedy"
                    : ". As " + state.why_not_applied + ", run 'cfsgate doctor --fix' there");
    }
    return state.config_applied ? "" : state.why_not_applied + "; " + reload_remedy(state);
}

/// Names the members whose version this node's daemon cannot confirm.
void report_surveyed_members(const ClusterState& state, const Survey& survey, bool is_repaired,
                             Plan& plan) {
    const std::uint64_t version = state.own_facts().config_version;
    for (const SurveyedMember& member : survey) {
        const bool is_online = state.is_online(member.name);
        const std::uint64_t running = member.files ? member.files->running_version : 0;
        if (!is_online) {
            plan.unresolved.push_back(
                (member.files ? member.name + " is offline"
                              : unchecked_text(member) + ", and it is offline") +
                "; if its corosync does not start, run 'cfsgate doctor --fix' there");
        } else if (running == 0) {
            plan.done =
                "corosync is running, and the members that could be checked have loaded the same "
                "corosync.conf";
            plan.unresolved.push_back((member.files
                                           ? "cannot read the config version of " + member.name
                                           : unchecked_text(member)) +
                                      "; run 'corosync-cmapctl -g totem.config_version' there");
        }
        const bool differs = running > version || (is_online && running != 0 && running < version);
        if (!differs || is_repaired || !plan.shortfall.empty()) continue;
        plan.shortfall = "corosync on " + member.name + " runs config version " +
                         std::to_string(running) + ", and this node runs " +
                         std::to_string(version) + "; " +
                         (is_online ? reload_remedy(state) : "run 'cfsgate doctor' there");
    }
}

Plan plan_while_it_runs(const ClusterState& state, const std::vector<SavedConfiguration>& saved,
                        const Survey& survey) {
    Plan plan;
    plan.steps = steps_to_finish_mending(state, saved);
    return_to_running_version(state, saved, plan);
    plan.done = repaired_text(true);
    const auto* const repair =
        plan.steps.empty() ? nullptr : plan.steps.back().action.as<RepairConfiguration>();
    for (const ListedNode& member :
         repair != nullptr ? members_in(repair->text) : state.members()) {
        if (!state.is_online(member.name)) plan.done = repaired_text(false);
    }
    if (repair == nullptr) plan.shortfall = remaining_fault(state, saved, !plan.steps.empty());
    report_surveyed_members(state, survey, repair != nullptr, plan);
    const NodeFacts& facts = state.own_facts();
    if (has_qdevice(state.local.file.value_or("")) && facts.has_qdevice_certificate &&
        !facts.runs_qdevice) {
        plan.steps.push_back(start_qdevice_on(Target()));
    }
    return plan;
}

std::vector<Step> steps_to_start(const SurveyedMember& member, const std::string& text) {
    const Target target{Target::Kind::Ssh, member.name, {{0, member.address}}};
    std::vector<Step> steps{committed({target, WriteHostFile{default_paths::kCorosyncConf, text}}),
                            committed({target, RestartService{Service::Corosync}})};
    if (has_qdevice(text)) steps.push_back(start_qdevice_on(target));
    return steps;
}

}  // namespace

std::vector<std::string> faults_at_start(const std::string& node,
                                         const std::vector<std::string>& interfaces,
                                         const std::string& text, const Resolver& resolve) {
    const auto parsed = parse_as_corosync(text);
    if (!parsed) return {parsed.error().detail};
    const auto members = members_of(*parsed);
    if (members.empty()) return {"the node list is missing"};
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
    const ListedNode* const own = find_member(members, node);
    if (own == nullptr) {
        faults.push_back("the node list does not contain " + node);
        return faults;
    }
    append(faults, faults_of_own(interfaces, *own, resolve));
    return faults;
}

void refuse_other_members(std::vector<SavedConfiguration>& saved) {
    NumberedNodes newest;
    std::uint64_t version = 0;
    for (std::size_t i = has_misspelled_name(saved) ? 1 : 0; i < saved.size(); ++i) {
        const SavedConfiguration& one = saved[i];
        NumberedNodes nodes = nodes_in(one.text);
        const std::uint64_t its_version = config_version_of(one.text).value_or(0);
        if (nodes.empty() || (!newest.empty() && its_version <= version)) continue;
        newest = std::move(nodes);
        version = its_version;
    }
    for (SavedConfiguration& one : saved) {
        const NumberedNodes nodes = nodes_in(one.text);
        if (nodes.empty() || nodes == newest) continue;
        one.faults.push_back("its node list differs from that of version " +
                             std::to_string(version));
    }
}

Plan plan_repair(const ClusterState& state, const std::vector<SavedConfiguration>& saved,
                 const Survey& survey) {
    if (state.in_sync) return plan_while_it_runs(state, saved, survey);
    Plan plan;
    plan.done = repaired_text(false);
    plan.exceptions.loses_quorum = true;  // it restarts corosync
    if (!state.has_daemon()) {
        plan.problems.push_back(
            {"", "cannot read earlier versions of corosync.conf: the daemon does not respond",
             "systemctl start " + (state.local.unit.empty() ? "cfsgated" : state.local.unit)});
        return plan;
    }
    const auto good =
        std::ranges::find_if(saved, [](const auto& one) { return one.faults.empty(); });
    for (auto one = saved.begin(); one != good; ++one) {
        for (const std::string& fault : one->faults) {
            const std::string text = one->place + ": " + fault;
            if (good == saved.end()) {
                plan.problems.push_back({"", text, "correct it and repeat this command"});
            } else {
                // corosync may exit for lack of a member's text, and then no note is printed.
                (one->is_of_member ? plan.warnings : plan.notes).push_back("skipped " + text);
            }
        }
    }
    if (good == saved.end()) return plan;
    std::string text = good->text;
    const std::string file = default_paths::kCorosyncConf;
    if (good != std::ranges::find(saved, false, &SavedConfiguration::is_of_member)) {
        const auto next = good->is_of_member
                              ? Result<std::string>(text)
                              : with_config_version(text, newest_version(state, saved) + 1);
        if (!next) {
            plan.problems.push_back({"", next.error().detail, "cfsgate doctor"});
            return plan;
        }
        text = *next;

        plan.steps.push_back({WriteHostFile{file, text}, {restore_own_configuration(state)}});
        plan.notes.push_back("used " + good->place);
    }
    plan.steps.push_back({CheckConfiguration{}});
    plan.steps.push_back({RestartService{Service::Corosync}, {}, true});
    if (has_qdevice(text) && state.own_facts().has_qdevice_certificate)
        plan.steps.push_back(start_qdevice_on(Target()));
    const auto surveyed = newest_first(state.local.name, text, survey);
    AwaitMember restarted{.version = newest_running_version(surveyed)};
    for (const SurveyedMember& member : survey) {
        const NodeState& node = state.node(member.name);
        if (node.facts && node.facts->corosync == Health::Down) {
            append(plan.steps, steps_to_start(member, text));
            restarted.others.push_back(member.name);
        } else if (!member.files || member.files->running_version == 0) {
            restarted.has_unchecked_member = true;
            plan.warnings.push_back(
                (member.files ? "cannot read the config version of " + member.name
                              : unchecked_text(member)) +
                ". If it runs a newer corosync.conf, corosync here can exit when they meet. If its "
                "corosync is not running, run 'cfsgate doctor --fix' there");
        }
    }
    plan.done = repaired_text(restarted.others.size() + 1 == members_in(text).size());
    // Quorum is not enough: a corosync that joins after the version was raised exits.
    plan.steps.push_back(committed(std::move(restarted)));
    if (!state.configuration) return plan;
    const std::string stored = text_to_replace(*state.configuration, text, surveyed);
    if (stored != text) plan.steps.push_back({RepairConfiguration{stored, text}, {}, true});
    return plan;
}

}  // namespace cfsgate::clients
