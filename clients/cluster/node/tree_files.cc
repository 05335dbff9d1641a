// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/node/tree_files.h"

#include <algorithm>

#include "clients/instance/control_client.h"
#include "store/base/base64.h"
#include "store/model/digest.h"
#include "store/model/path.h"
#include "store/model/path_rules.h"

namespace cfsgate::clients {
namespace {

requests::FileChange change_of(const SeenFile& file) {
    if (classify_path(file.path) == PathClass::Runtime) return {file.path};
    return {file.path, file.content ? to_hex(Sha256::of(*file.content)) : "", file.is_locked};
}

class ControlSocketTree final : public TreeAccess {
public:
    explicit ControlSocketTree(std::string control) : control_(std::move(control)) {}

    Result<std::vector<TreeItem>> list(const std::string& directory) override {
        const nlohmann::json response = CFSGATE_TRY(request(requests::Ls{directory}));
        std::vector<TreeItem> items;
        for (const auto& entry : responses::decode<responses::Listing>(response).entries) {
            // The only links are the virtual ones to this node's directories.
            if (entry.kind != "symlink") items.push_back({entry.name, entry.kind == "directory"});
        }
        return items;
    }
    Result<std::string> get(const std::string& path) override {
        const nlohmann::json response = CFSGATE_TRY(request(requests::Get{path}));
        return decode_base64(responses::decode<responses::Content>(response).data);
    }
    Status put(const SeenFile& file, const std::string& content) override {
        return change(requests::Put{change_of(file), encode_base64(content)});
    }
    Status move(const SeenFile& from, const std::string& to) override {
        return change(requests::Mv{change_of(from), to});
    }
    Status remove(const SeenFile& file) override { return change(requests::Rm{change_of(file)}); }
    Status make_directory(const std::string& path) override {
        return change(requests::Mkdir{path});
    }
    Status remove_directory(const std::string& path) override {
        return change(requests::Rm{{path}});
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

TreeFiles TreeFiles::locked() const {
    TreeFiles files = *this;
    files.is_locked_ = true;
    return files;
}

Result<SeenFile> TreeFiles::see(const std::string& path) const {
    SeenFile file{path, {}, is_locked_};
    const SplitPath parts = split_path(path);
    const auto beside = list(std::string(parts.directory));
    if (!beside && beside.error().code == Errno::NotFound) return file;
    for (const Item& item : CFSGATE_TRY(beside)) {
        if (item.name == parts.name) file.content = CFSGATE_TRY(access_->get(path));
    }
    return file;
}

Result<std::string> TreeFiles::read(const std::string& path) const {
    return CFSGATE_TRY(see(path)).content.value_or("");
}

Status TreeFiles::make_parents(const std::string& directory) const {
    const auto items = list(directory);
    if (items) return {};
    if (items.error().code != Errno::NotFound) return tl::unexpected(items.error());
    CFSGATE_TRY(make_parents(std::string(split_path(directory).directory)));
    return make_directory(directory);
}

Status TreeFiles::replace(const SeenFile& file, const std::string& content) const {
    CFSGATE_TRY(make_parents(std::string(split_path(file.path).directory)));
    return access_->put(file, content);
}

Status TreeFiles::write(const std::string& path, const std::string& content) const {
    return replace(CFSGATE_TRY(see(path)), content);
}

Status TreeFiles::update(const std::string& path, const Edit& edit) const {
    const SeenFile file = CFSGATE_TRY(see(path));
    const std::string after = CFSGATE_TRY(edit(file.content.value_or("")));
    return after == file.content.value_or("") ? Status() : replace(file, after);
}

Status TreeFiles::move(const std::string& from, const std::string& to) const {
    const std::string content = CFSGATE_TRY(access_->get(from));
    return access_->move({from, content, is_locked_}, to);
}

Status TreeFiles::make_directory(const std::string& path) const {
    return access_->make_directory(path);
}

Status TreeFiles::remove_file(const std::string& path) const {
    const SeenFile file = CFSGATE_TRY(see(path));
    return file.content ? access_->remove(file) : Status();
}

Status TreeFiles::move_all(const std::string& from, const std::string& to) const {
    const auto items = list(from);
    if (!items && items.error().code == Errno::NotFound) return {};
    CFSGATE_TRY(items);
    CFSGATE_TRY(make_parents(to));
    for (const Item& item : *items) {
        const std::string source = from + "/" + item.name;
        const std::string target = to + "/" + item.name;
        if (!item.is_directory) CFSGATE_TRY(remove_file(target));
        CFSGATE_TRY(item.is_directory ? move_all(source, target) : move(source, target));
    }
    return access_->remove_directory(from);
}

Status TreeFiles::remove_all(const std::string& path) const {
    const auto items = list(path);
    if (!items && items.error().code == Errno::NotFound) return {};
    CFSGATE_TRY(items);
    for (const Item& item : *items) {
        const std::string inside = path + "/" + item.name;
        if (item.is_directory) {
            CFSGATE_TRY(remove_all(inside));
            continue;
        }
        // remove_file() lists the directory again, so it is only for a file that may have vanished.
        const auto content = access_->get(inside);
        const Status removed =
            content ? access_->remove({inside, *content, is_locked_}) : remove_file(inside);
        CFSGATE_TRY(removed);
    }
    return access_->remove_directory(path);
}

Status TreeFiles::keep_snapshot(const std::string& name) const {
    const Status created = access_->create_snapshot(name);
    return !created && created.error().code == Errno::Exists ? Status() : created;
}

}  // namespace cfsgate::clients
