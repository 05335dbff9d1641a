// SPDX-License-Identifier: Apache-2.0
// Nodes that are gone for good: off the list of members, and out of all files that name them.
#include <algorithm>
#include <array>
#include <span>
#include <utility>

#include "clients/cluster/commands/options.h"
#include "clients/cluster/executor/run.h"
#include "clients/cluster/formats/lists.h"
#include "clients/cluster/formats/section_text.h"
#include "clients/cluster/plans/plans.h"
#include "clients/commands.h"
#include "clients/text/output.h"

namespace cfsgate::clients {
namespace {

/// A snapshot's name has 64 letters at most.
constexpr std::size_t kNodesInSnapshotMax = 37;
constexpr const char* kAuthorizedKeys = "priv/authorized_keys";
/// Files of sections that can name a node, and by which key. A list loses the node; a section that is left
/// without any, or is about this node alone, goes.
struct NamingFile {
    const char* path;
    std::array<const char*, 2> keys;
};
constexpr std::array kNamingFiles{
    NamingFile{"storage.cfg", {"nodes"}},
    NamingFile{"ha/groups.cfg", {"nodes"}},
    NamingFile{"ha/rules.cfg", {"nodes"}},
    NamingFile{"jobs.cfg", {"node"}},
    NamingFile{"replication.cfg", {"target", "source"}},
};

/// Items of a list can have a priority behind a colon.
std::string without_item(const std::string& list, std::string_view node) {
    std::vector<std::string> items = list_items(list);
    const auto removed = std::erase_if(
        items, [&](const std::string& item) { return item.substr(0, item.find(':')) == node; });
    return removed == 0 ? list : joined(items, ",");
}

/// Nothing if the section is about this node alone.
std::optional<TextSection> without_node(TextSection section, const NamingFile& file,
                                        const std::string& node) {
    for (std::string& line : section.lines) {
        if (line.empty()) break;
        const KeyValue pair = key_value_in(line);
        const bool names = std::any_of(file.keys.begin(), file.keys.end(), [&](const char* key) {
            return key != nullptr && pair.key == key;
        });
        if (!names) continue;
        const std::string left = without_item(pair.value, node);
        if (left == pair.value) continue;
        if (left.empty()) return {};
        line = "\t" + pair.key + " " + left;
    }
    return section;
}

std::string sections_without_node(const std::string& text, const NamingFile& file,
                                  const std::string& node) {
    const std::vector<TextSection> sections = split_at_headers(text);
    // The first holds the lines before any header.
    std::vector<TextSection> left{sections.front()};
    for (const TextSection& section : std::span(sections).subspan(1)) {
        if (auto kept = without_node(section, file, node)) {
            left.push_back(std::move(*kept));
            continue;
        }
        // Its empty line may also end the previous section, and comments after that line describe
        // the next one.
        if (section.end() == section.lines.size()) continue;
        end_last_section(left);
        for (const std::string& line : std::span(section.lines).subspan(section.end())) {
            if (!line.empty()) left.back().lines.push_back(line);
        }
    }
    const std::string result = to_text(left);
    return result == to_text(sections) ? text : result;
}

std::string without_key_of(const std::string& text, const std::string& node) {
    std::string left;
    for (std::size_t at = 0; at < text.size();) {
        const std::size_t end = std::min(text.find('\n', at), text.size() - 1) + 1;
        const std::string line = text.substr(at, end - at);
        at = end;
        const std::string_view words(line.data(), line.find_last_not_of(" \n") + 1);
        if (!words.ends_with(" root@" + node)) left += line;
    }
    return left;
}

}  // namespace

std::vector<std::string> files_that_name_nodes() {
    std::vector<std::string> paths{kAuthorizedKeys};
    for (const NamingFile& file : kNamingFiles) paths.emplace_back(file.path);
    return paths;
}

std::string without_node(const std::string& path, const std::string& text,
                         const std::string& node) {
    if (path == kAuthorizedKeys) return without_key_of(text, node);
    for (const NamingFile& file : kNamingFiles) {
        if (path == file.path) return sections_without_node(text, file, node);
    }
    return text;
}

namespace {

std::vector<Problem> problems_of_removal(const Host& host, const std::vector<std::string>& nodes) {
    std::vector<Problem> problems = problems_of_change(host);
    for (const std::string& node : nodes) {
        if (node == host.name) {
            problems.push_back({"", "a node cannot remove itself", "run this on another member"});
        }
        if (is_online(host, node)) {
            problems.push_back({"", node + " is still there", "switch it off for good"});
        }
    }
    return problems;
}

std::vector<Problem> problems_of_guests(const Traces& traces) {
    std::vector<Problem> problems;
    for (const auto& [node, guests] : traces.guests) {
        if (guests.empty()) continue;
        problems.push_back({"guests",
                            "the configurations of these guests of " + node +
                                " would be deleted: " + ids_of(guests),
                            "cfsgate guests recover " + node});
    }
    return problems;
}

std::vector<Step> steps_to_forget(const std::vector<std::string>& nodes, const Traces& traces) {
    std::vector<Step> steps;
    for (const auto& [path, text] : traces.files) {
        for (const std::string& node : nodes) {
            if (clients::without_node(path, text, node) == text) continue;
            steps.push_back({ForgetNode{path, node}, {}, true});
        }
    }
    return steps;
}

std::vector<std::string> notes_on_removal(const std::vector<std::string>& nodes,
                                          const std::string& snapshot) {
    const std::string names = joined(nodes);
    return {
        "if " + names +
            " is ever switched on again, keep it out of this network until this is done there: " +
            kWayToClean,
        names + " knew the key of the cluster's certificates too: cfsgate cluster rotate-ca",
        "passwords of storages that it knew are yours to change",
        "everything that was removed is in a snapshot; its name begins with " + snapshot};
}

/// The reload ends a forced quorum: then the missing nodes that stay on the list count again, and so does a quorum
/// device that is dead. `qdevice-remove` could not take that away before, while these nodes are on the list. So it goes
/// with them if it is what the others lack.
void change_members(const Host& host, const std::string& text,
                    const std::vector<std::string>& nodes, Plan& plan) {
    Host after = host;
    after.tree = text;
    std::vector<Problem> problems = problems_of_votes_without(after, nodes);
    Host without = after;
    if (!host.device_votes) without.tree = without_device(text).value_or(text);
    const bool ends_device = !problems.empty() && problems_of_votes_without(without, nodes).empty();
    if (ends_device) {
        problems.clear();
        after = without;
    }
    append(plan.problems, std::move(problems));
    if (after.tree != host.tree) plan.steps.push_back({ChangeConfiguration{*after.tree}, {}, true});
    if (!ends_device) return;
    append(plan.steps, steps_to_end_device(after));
    plan.notes.emplace_back(
        "the quorum device did not vote, and is gone too; a new one: cfsgate cluster qdevice-setup "
        "WITNESS");
}

}  // namespace

Plan plan_remove(const Host& host, const std::vector<std::string>& nodes, const Traces& traces,
                 KnownKeys keys) {
    Plan plan;
    plan.done = joined(nodes) + ": no member, and no file names it";
    plan.problems = problems_of_removal(host, nodes);
    if (!plan.problems.empty()) return plan;
    plan.problems = problems_of_guests(traces);
    std::vector<std::string> listed;
    for (const ListedNode& member : members_of(host)) {
        const bool goes = std::find(nodes.begin(), nodes.end(), member.name) != nodes.end();
        if (goes) listed.push_back(member.name);
    }
    const auto text = without_members(*host.tree, listed);
    if (!text) {
        plan.problems.push_back({"", text.error().detail, "cfsgate cluster nodes"});
        return plan;
    }
    std::vector<Step> forget = steps_to_forget(nodes, traces);
    if (listed.empty() && forget.empty() && traces.directories.empty()) return plan;
    const std::string snapshot = "removal-of-" + joined(nodes, "-").substr(0, kNodesInSnapshotMax);
    plan.notes = notes_on_removal(nodes, snapshot);
    plan.steps.push_back({KeepSnapshot{snapshot}, {}, true});
    if (!listed.empty() || keys == KnownKeys::Replace) change_members(host, *text, nodes, plan);
    append(plan.steps, std::move(forget));
    if (keys == KnownKeys::Replace) {
        append(plan.problems, problems_of_rekey(host, nodes));
        plan.warnings = {kWarningOfNewKeys};
        plan.without_ssh =
            "remove the node with --keep-keys, and run 'cfsgate cluster rekey' later";
        append(plan.steps, steps_to_new_keys(host, nodes));
    }
    // Last, since they say to the next call that this one was not done.
    for (const std::string& node : traces.directories) {
        plan.steps.push_back({RemoveTreeDirectory{"nodes/" + node}, {}, true});
    }
    return plan;
}

namespace {

constexpr Option kKeepKeys{.name = "keep-keys",
                           .help = "do not rotate the corosync authkey and the ticket signing key"};

Result<Traces> look_for(const TreeFiles& tree, const std::vector<std::string>& nodes) {
    Traces traces;
    for (const std::string& node : nodes) {
        traces.guests[node] = CFSGATE_TRY(look_at_guests(tree, node));
        if (tree.list("nodes/" + node)) traces.directories.push_back(node);
    }
    for (const std::string& path : files_that_name_nodes()) {
        traces.files[path] = CFSGATE_TRY(tree.read(path));
    }
    return traces;
}

int run_cluster_remove(const Arguments& arguments) {
    const std::vector<std::string>& nodes = arguments.operands;
    for (const std::string& node : nodes) {
        if (!is_name(node)) return refuse(arguments, node + ": no name of a node");
    }
    const auto traces = look_for(TreeFiles(arguments.control), nodes);
    if (!traces) return refuse(arguments, traces.error().detail, kFailed);
    const KnownKeys keys = arguments.has(kKeepKeys) ? KnownKeys::Keep : KnownKeys::Replace;
    return run_change(arguments,
                      [&](const Host& host) { return plan_remove(host, nodes, *traces, keys); });
}

}  // namespace

const Command kClusterRemoveCommand{
    .name = "cluster remove",
    .operands = "NODE [NODE...]",
    .summary = "Remove permanently lost nodes and their files",
    .description =
        "Deletes each NODE from the node list, storage definitions, HA rules and jobs, deletes its "
        "directory in /etc/pve/nodes, and rotates the cluster keys. Move its guests first with "
        "\"cfsgate guests recover\". The previous state is saved as a snapshot. Name all lost "
        "nodes in one command.",
    .examples = {"cfsgate cluster remove n3", "cfsgate cluster remove n2 n3 --dry-run"},
    .options = change_options({kKeepKeys}),
    .run = run_cluster_remove,
};

}  // namespace cfsgate::clients
