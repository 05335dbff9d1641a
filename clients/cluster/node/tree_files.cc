// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/node/tree_files.h"

#include <algorithm>

#include "clients/instance/control_client.h"
#include "clients/terminal/json_fields.h"
#include "store/base/base64.h"
#include "store/model/path.h"

namespace cfsgate::clients {
namespace {

class ControlSocketTree final : public TreeAccess {
public:
    explicit ControlSocketTree(std::string control) : control_(std::move(control)) {}

    Result<std::vector<TreeItem>> list(const std::string& directory) override {
        const nlohmann::json response = CFSGATE_TRY(request(requests::Ls{directory}));
        std::vector<TreeItem> items;
        for (const auto& entry : list_field(response, {"entries"})) {
            items.push_back(
                {text_field(entry, {"name"}), text_field(entry, {"kind"}) == "directory"});
        }
        return items;
    }
    Result<std::string> get(const std::string& path) override {
        return decode_base64(text_field(CFSGATE_TRY(request(requests::Get{path})), {"data"}));
    }
    Status put(const std::string& path, const std::string& content) override {
        return change(requests::Put{.path = path, .data = encode_base64(content)});
    }
    Status move(const std::string& from, const std::string& to) override {
        return change(requests::Mv{.path = from, .target = to});
    }
    Status make_directory(const std::string& path) override {
        return change(requests::Mkdir{path});
    }
    Status remove(const std::string& path) override {
        return change(requests::Rm{path}, Errno::NotFound);
    }
    Status create_snapshot(const std::string& name) override {
        return change(requests::SnapshotCreate{name}, Errno::Exists);
    }

private:
    /// Errors: `expected` if the daemon reports it, otherwise InputOutput.
    template <class Request>
    Result<nlohmann::json> request(const Request& wanted,
                                   Errno expected = Errno::InputOutput) const {
        Answer answer = ask(control_, wanted);
        if (answer.response) return std::move(*answer.response);
        return fail(answer.error.name == to_string(expected) ? expected : Errno::InputOutput,
                    answer.error.text);
    }
    template <class Request>
    Status change(const Request& wanted, Errno expected = Errno::InputOutput) const {
        CFSGATE_TRY(request(wanted, expected));
        return {};
    }

    std::string control_;
};

}  // namespace

TreeFiles::TreeFiles(std::string control)
    : access_(std::make_shared<ControlSocketTree>(std::move(control))) {}

Result<std::vector<TreeFiles::Item>> TreeFiles::list(const std::string& directory) const {
    if (!path_components(directory).empty()) {
        const SplitPath parts = split_path(directory);
        const auto beside = CFSGATE_TRY(list(std::string(parts.directory)));
        const bool is_there = std::any_of(beside.begin(), beside.end(), [&](const Item& item) {
            return item.name == parts.name && item.is_directory;
        });
        if (!is_there) return fail(Errno::NotFound, directory + ": no such directory");
    }
    return access_->list(directory);
}

Result<std::string> TreeFiles::read(const std::string& path) const {
    const SplitPath parts = split_path(path);
    const auto beside = list(std::string(parts.directory));
    if (!beside && beside.error().code == Errno::NotFound) return std::string();
    if (!beside) return tl::unexpected(beside.error());
    const bool is_there = std::any_of(beside->begin(), beside->end(),
                                      [&](const Item& item) { return item.name == parts.name; });
    if (!is_there) return std::string();
    return access_->get(path);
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
    return access_->put(path, content);
}

Status TreeFiles::move(const std::string& from, const std::string& to) const {
    return access_->move(from, to);
}

Status TreeFiles::make_directory(const std::string& path) const {
    return access_->make_directory(path);
}

Status TreeFiles::remove_file(const std::string& path) const {
    const Status removed = access_->remove(path);
    return !removed && removed.error().code == Errno::NotFound ? Status() : removed;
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
    return access_->remove(from);
}

Status TreeFiles::remove_all(const std::string& path) const {
    const auto items = list(path);
    if (!items && items.error().code == Errno::NotFound) return {};
    CFSGATE_TRY(items);
    for (const Item& item : *items) {
        const std::string inside = path + "/" + item.name;
        CFSGATE_TRY(item.is_directory ? remove_all(inside) : access_->remove(inside));
    }
    return access_->remove(path);
}

Status TreeFiles::keep_snapshot(const std::string& name) const {
    const Status created = access_->create_snapshot(name);
    return !created && created.error().code == Errno::Exists ? Status() : created;
}

}  // namespace cfsgate::clients
