// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/node/tree_files.h"

#include <algorithm>

#include "clients/control_client.h"
#include "clients/text/json_fields.h"
#include "store/base/base64.h"
#include "store/model/path.h"

namespace cfsgate::clients {
namespace {

Status outcome(const Answer& answer) {
    if (answer.response) return {};
    return fail(Errno::InputOutput, answer.error.text);
}

}  // namespace

Result<std::vector<TreeFiles::Item>> TreeFiles::list(const std::string& directory) const {
    if (!path_components(directory).empty()) {
        const SplitPath parts = split_path(directory);
        const auto beside = CFSGATE_TRY(list(std::string(parts.directory)));
        const bool is_there = std::any_of(beside.begin(), beside.end(), [&](const Item& item) {
            return item.name == parts.name && item.is_directory;
        });
        if (!is_there) return fail(Errno::NotFound, directory + ": there is no such directory");
    }
    const Answer answer = ask(control_, requests::Ls{directory});
    CFSGATE_TRY(outcome(answer));
    std::vector<Item> items;
    for (const auto& entry : list_field(*answer.response, {"entries"})) {
        items.push_back({text_field(entry, {"name"}), text_field(entry, {"kind"}) == "directory"});
    }
    return items;
}

Result<std::string> TreeFiles::read(const std::string& path) const {
    const SplitPath parts = split_path(path);
    const auto beside = list(std::string(parts.directory));
    if (!beside && beside.error().code == Errno::NotFound) return std::string();
    if (!beside) return tl::unexpected(beside.error());
    const bool is_there = std::any_of(beside->begin(), beside->end(),
                                      [&](const Item& item) { return item.name == parts.name; });
    if (!is_there) return std::string();
    const Answer answer = ask(control_, requests::Get{path});
    CFSGATE_TRY(outcome(answer));
    return decode_base64(text_field(*answer.response, {"data"}));
}

Status TreeFiles::make_parents(const std::string& directory) const {
    const auto items = list(directory);
    if (items) return {};
    if (items.error().code != Errno::NotFound) return tl::unexpected(items.error());
    CFSGATE_TRY(make_parents(std::string(split_path(directory).directory)));
    return make_directory(directory);
}

Status TreeFiles::write(const std::string& path, const std::string& content) const {
    CFSGATE_TRY(make_parents(std::string(split_path(path).directory)));
    return outcome(ask(control_, requests::Put{.path = path, .data = encode_base64(content)}));
}

Status TreeFiles::move(const std::string& from, const std::string& to) const {
    return outcome(ask(control_, requests::Mv{.path = from, .target = to}));
}

Status TreeFiles::make_directory(const std::string& path) const {
    return outcome(ask(control_, requests::Mkdir{path}));
}

Status TreeFiles::remove_file(const std::string& path) const {
    const Answer answer = ask(control_, requests::Rm{path});
    if (answer.error.name == to_string(Errno::NotFound)) return {};
    return outcome(answer);
}

Status TreeFiles::move_all(const std::string& from, const std::string& to) const {
    const auto items = list(from);
    if (!items && items.error().code == Errno::NotFound) return {};
    CFSGATE_TRY(items);
    CFSGATE_TRY(make_parents(to));
    for (const Item& item : *items) {
        const std::string source = from + "/" + item.name;
        const std::string target = to + "/" + item.name;
        CFSGATE_TRY(item.is_directory ? move_all(source, target) : move(source, target));
    }
    return outcome(ask(control_, requests::Rm{from}));
}

Status TreeFiles::remove_all(const std::string& path) const {
    const auto items = list(path);
    if (!items && items.error().code == Errno::NotFound) return {};
    CFSGATE_TRY(items);
    for (const Item& item : *items) {
        const std::string inside = path + "/" + item.name;
        CFSGATE_TRY(item.is_directory ? remove_all(inside)
                                      : outcome(ask(control_, requests::Rm{inside})));
    }
    return outcome(ask(control_, requests::Rm{path}));
}

Status TreeFiles::keep_snapshot(const std::string& name) const {
    const Answer answer = ask(control_, requests::SnapshotCreate{name});
    if (answer.error.name == "Exists") return {};
    return outcome(answer);
}

}  // namespace cfsgate::clients
