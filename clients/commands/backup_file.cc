// SPDX-License-Identifier: Apache-2.0
#include "clients/commands/backup_file.h"

#include <algorithm>
#include <ctime>
#include <filesystem>
#include <utility>

#include "clients/cli/settings.h"
#include "clients/host/encryption.h"
#include "clients/host/host_names.h"
#include "clients/instance/offline_store.h"
#include "clients/instance/status_client.h"
#include "clients/instance/tree_path.h"
#include "clients/terminal/read_input.h"
#include "gateway/queries/queries.h"
#include "store/files/file_io.h"
#include "store/model/path.h"

namespace cfsgate::clients {

using nlohmann::json;

namespace {

/// Only the response for a store without a daemon has the field "damaged".
Answer take_tree(const Arguments& arguments) {
    // The mount may hang; it is not looked at.
    OfflineTree offline = read_state(arguments, store::Loss::Accept);
    if (!offline.store) {
        if (offline.error.code != kInUse) return {{}, offline.error};
        Answer answer = ask_holder(arguments, encode(requests::Tree{}), offline.error);
        if (!answer.response) return answer;
        answer.response->erase("body_bytes");
        const auto status = ask_status(arguments).status;
        if (status && status->cluster && !(status->quorate && status->cluster->is_in_sync()))
            report({kOk,
                    "warning: this node has no quorum or is not in sync, so the backup may be "
                    "outdated"});
        return answer;
    }
    store::BackupHeader header;
    header.time = static_cast<std::uint32_t>(std::time(nullptr));
    header.file_system = offline.store->state.ids.file_system;
    header.former = offline.store->state.former;
    header.node = arguments.has(kNodeOfBackup) ? arguments.text(kNodeOfBackup) : host_name();
    header.lineage = stopped_lineage(arguments, *offline.store);
    auto bytes = store::encode_backup(header, offline.store->tree);
    if (!bytes) return {{}, {kFailed, bytes.error().detail}};
    json answer = to_json(header);
    answer["damaged"] = !offline.store->is_well();
    return {std::move(answer), {}, std::move(*bytes)};
}

/// A store that is named on the command line can be that of another host.
bool is_store_of_this_host(const Arguments& arguments) {
    return arguments.source(kStateOption) <= Source::ConfigFile ||
           arguments.state == default_paths::kState;
}

Result<HostFiles> read_host_files(const Arguments& arguments, bool has_daemon) {
    HostFileSearch search{host_root(arguments, kHostRoot), arguments.texts(kIncludedPaths), {}};
    std::erase(search.required, "");
    if (!arguments.has(kHostRoot) && !has_daemon && !is_store_of_this_host(arguments)) {
        if (arguments.source(kIncludedPaths) != Source::CommandLine) return HostFiles();
        return fail(Errno::Invalid, arguments.state +
                                        " may belong to another host; specify the root directory "
                                        "of that host with --host-root");
    }
    std::error_code error;
    if (!std::filesystem::is_directory(search.root + "/", error))
        return fail_posix(error ? error.value() : ENOTDIR, search.root);
    for (const std::string& directory : {arguments.mount, arguments.state}) {
        const std::string path = std::filesystem::absolute(directory, error).lexically_normal();
        if (error) return fail_posix(error.value(), directory);
        search.skipped.push_back(CFSGATE_TRY(host_path(path)));
    }
    HostFiles host = CFSGATE_TRY(collect_host_files(search));
    for (const std::string& included : search.required) {
        const std::string path = CFSGATE_TRY(host_path(included));
        if (!is_within(path, search.skipped.back())) continue;
        host.unreadable.emplace(path, path +
                                          ": the state directory cannot be included; the backup "
                                          "has its current files, but no history");
    }
    return host;
}

}  // namespace

json to_json(const store::BackupHeader& header) {
    json answer = responses::encode(queries::describe_backup(header));
    answer["ok"] = true;
    return answer;
}

std::string host_root(const Arguments& arguments, const Option& option) {
    std::string root = arguments.text(option);
    while (root.ends_with('/')) root.pop_back();
    return root;
}

Status require_outside_mount(const Arguments& arguments, const std::string& path) {
    std::error_code error;
    if (path.empty()) return {};
    const std::string absolute = std::filesystem::absolute(path, error).lexically_normal();
    if (error) return fail_posix(error.value(), path);
    if (!path_below(arguments.mount, absolute)) return {};
    return fail(Errno::Invalid,
                "cannot write backup to " + path + ": the file must be outside " + arguments.mount);
}

int report_unreadable(const HostFiles& host) {
    for (const auto& entry : host.unreadable) {
        report({kLost, "warning: a host file is missing from the backup: " + entry.second});
    }
    return host.unreadable.empty() ? kOk : kLost;
}

void describe_host_files(const HostFiles& host, json& answer) {
    answer["host_files"] = std::ranges::count_if(
        host.files, [](const auto& entry) { return !entry.second.is_directory(); });
    answer["unreadable"] = json::array();
    for (const auto& entry : host.unreadable) answer["unreadable"].push_back(entry.first);
}

Answer take_backup(const Arguments& arguments, HostFiles& host) {
    Answer answer = take_tree(arguments);
    if (!answer.response) return answer;
    const Status added = [&]() -> Status {
        const bool has_daemon = !answer.response->contains("damaged");
        host = CFSGATE_TRY(read_host_files(arguments, has_daemon));
        if (host.files.empty() && host.unreadable.empty()) return {};
        store::Backup backup = CFSGATE_TRY(store::decode_backup(answer.body, arguments.state));
        backup.host_files = encode_host_files(host);
        answer.body = store::encode_backup(backup);
        return {};
    }();
    if (!added) return {{}, {kFailed, "cannot back up host files: " + added.error().detail}};
    describe_host_files(host, *answer.response);
    return answer;
}

Status require_consistent(const store::Backup& backup, const std::string& file) {
    store::MemoryTree tree = backup.tree;
    const store::Mending mending = store::mend_tree(tree);
    if (mending.nothing()) return {};
    return fail(Errno::Corrupt,
                file + ": the file is intact, but the backed-up store was inconsistent: " +
                    std::to_string(mending.taken_out.size() + mending.changed.size()) +
                    " entries need repair, which 'cfsgate recover' performs");
}

Result<store::Backup> open_backup(const Arguments& arguments, const std::string& file) {
    constexpr std::size_t kStartBytes = 32;
    const auto size = encrypted_size(CFSGATE_TRY(store::read_file(file, kStartBytes)));
    if (!size) return store::read_backup(file);
    if (!arguments.has(kBackupKey)) {
        return fail(Errno::Invalid,
                    file + ": the backup is encrypted; specify the private key with --key");
    }
    const std::string key = CFSGATE_TRY(read_pem_file(arguments.text(kBackupKey)));
    const std::string bytes = CFSGATE_TRY(store::read_file(file, *size));
    auto plain = decrypt_with(key, bytes);
    if (!plain)
        return fail(plain.error().code, file + " with the key " + arguments.text(kBackupKey) +
                                            ": " + plain.error().detail);
    return store::decode_backup(*plain, file);
}

}  // namespace cfsgate::clients
