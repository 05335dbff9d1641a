// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/plans/remove.h"

#include <algorithm>
#include <array>
#include <span>
#include <utility>

#include "clients/cluster/formats/lists.h"
#include "clients/cluster/formats/section_text.h"
#include "clients/cluster/model/effects.h"
#include "clients/cluster/plans/checks.h"
#include "clients/cluster/plans/qdevice.h"
#include "clients/cluster/plans/rekey.h"
#include "clients/cluster/plans/steps.h"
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

std::vector<Problem> problems_of_removal(const ClusterState& state,
                                         const std::vector<std::string>& nodes) {
    std::vector<Problem> problems = problems_of_change(state);
    for (const std::string& node : nodes) {
        if (node == state.local.name) {
            problems.push_back(
                {"", "a node cannot remove itself", "run this command on another member"});
        }
        if (state.is_online(node)) {
            problems.push_back({"", node + " is still online",
                                "power it off permanently, or run 'cfsgate cluster leave' on it"});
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
                            "move them first: cfsgate guests recover " + node});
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
    return {"if " + names +
                " is ever powered on again, keep it off this network until you have run on it: " +
                kWayToClean,
            names + " also had the key of the cluster CA; to replace it: cfsgate cluster rotate-ca",
            "change the storage passwords that were stored on " + names,
            "the snapshot " + snapshot + " has everything that was removed"};
}

/// The reload ends forced quorum, so a dead QDevice counts against the remaining nodes again. It
/// cannot be removed earlier, while the lost nodes are listed. If it would cost quorum, it is
/// removed together with them.
void change_members(const ClusterState& state, const std::string& text, Plan& plan) {
    const auto is_quorate_with = [&](const std::string& next) {
        return apply(state, ChangeConfiguration{next}).quorate;
    };
    const std::string bare = without_device(text).value_or(text);
    const bool ends_device =
        !state.qdevice_votes && !is_quorate_with(text) && is_quorate_with(bare);
    const std::string& next = ends_device ? bare : text;
    if (next != state.configuration) plan.steps.push_back(committed(ChangeConfiguration{next}));
    if (!ends_device) return;
    append(plan.steps, steps_to_end_device(state));
    plan.notes.emplace_back(
        "the QDevice was not voting and has been removed too; to add one: cfsgate cluster "
        "qdevice-setup SERVER");
}

}  // namespace

Plan plan_remove(const ClusterState& state, const std::vector<std::string>& nodes,
                 const Traces& traces, const std::optional<std::string>& new_key) {
    Plan plan;
    plan.done = "the cluster no longer contains " + joined(nodes);
    plan.problems = problems_of_removal(state, nodes);
    if (!plan.problems.empty()) return plan;
    plan.problems = problems_of_guests(traces);
    std::vector<std::string> listed;
    for (const ListedNode& member : state.members()) {
        const bool goes = std::find(nodes.begin(), nodes.end(), member.name) != nodes.end();
        if (goes) listed.push_back(member.name);
    }
    const auto text = without_members(*state.configuration, listed);
    if (!text) {
        plan.problems.push_back({"", text.error().detail, "cfsgate cluster nodes"});
        return plan;
    }
    std::vector<Step> forget = steps_to_forget(nodes, traces);
    if (listed.empty() && forget.empty() && traces.directories.empty()) return plan;
    const std::string snapshot =
        timestamped(state, "removal-of-" + joined(nodes, "-").substr(0, kNodesInSnapshotMax) + "-");
    plan.notes = notes_on_removal(nodes, snapshot);
    plan.steps.push_back({KeepSnapshot{snapshot}, {}, true});
    if (!listed.empty() || new_key) change_members(state, *text, plan);
    append(plan.steps, std::move(forget));
    if (new_key) {
        append(plan.problems, problems_of_rekey(state, nodes));
        plan.warnings = {kWarningOfNewKeys};
        plan.without_ssh =
            "remove the node with --keep-keys, and run 'cfsgate cluster rekey' later";
        append(plan.steps, steps_to_new_keys(state, nodes, *new_key));
    }
    // Last, since they say to the next call that this one was not done.
    for (const std::string& node : traces.directories) {
        plan.steps.push_back({RemoveTreeDirectory{"nodes/" + node}, {}, true});
    }
    return plan;
}

}  // namespace cfsgate::clients
