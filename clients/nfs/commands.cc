// SPDX-License-Identifier: Apache-2.0
#include "clients/nfs/commands.h"

#include <utility>

#include "clients/nfs/path.h"

namespace cfsgate::clients {

std::vector<Option> with_nfs_options(std::vector<Option> own) {
    own.insert(own.end(), {kNfsServer, kNfsPort, kNfsExport, kNfsTimeout});
    return own;
}

NfsServer nfs_server(const Arguments& arguments) {
    return {{.host = arguments.text(kNfsServer),
             .port = static_cast<int>(arguments.number(kNfsPort)),
             .timeout_seconds = static_cast<int>(arguments.number(kNfsTimeout))},
            arguments.text(kNfsExport)};
}

std::unique_ptr<NfsConnection> open_nfs(const Arguments& arguments, int& code) {
    auto connection = NfsConnection::open(nfs_server(arguments));
    if (connection) return std::move(*connection);
    const Error& error = connection.error();
    const bool answered = error.code == Errno::NoAccess || error.code == Errno::NotFound;
    code = report({answered ? kFailed : kNotReachable, error.detail});
    return nullptr;
}

int report_nfs(const Error& error) { return report({kFailed, error.detail}); }

std::string nfs_path(const Arguments& arguments, std::size_t index) {
    if (index >= arguments.operands.size()) return "";
    std::string path = inside_export(arguments.operands[index], arguments.text(kNfsExport));
    while (path.starts_with('/')) path.erase(0, 1);
    while (path.ends_with('/')) path.pop_back();
    return path;
}

nlohmann::json to_json(const NfsAttributes& attributes) {
    return {{"kind", attributes.kind},
            {"mode", attributes.mode},
            {"uid", attributes.uid},
            {"gid", attributes.gid},
            {"links", attributes.links},
            {"size", attributes.size},
            {"file_id", attributes.file_id},
            {"file_system_id", attributes.file_system_id},
            {"mtime", attributes.mtime.seconds},
            {"mtime_nanoseconds", attributes.mtime.nanoseconds},
            {"ctime", attributes.ctime.seconds},
            {"ctime_nanoseconds", attributes.ctime.nanoseconds}};
}

std::string target_of(NfsConnection& nfs, const std::string& path,
                      const NfsAttributes& attributes) {
    if (attributes.kind != "symlink") return {};
    return nfs.read_link(path).value_or(std::string());
}

int to_exit_code(const Status& status) { return status ? kOk : report_nfs(status.error()); }

}  // namespace cfsgate::clients
