// SPDX-License-Identifier: Apache-2.0
#include "gateway/daemon/audit/position_file.h"

#include <sstream>

#include "store/base/files.h"
#include "store/files/file_io.h"

namespace cfsgate::gateway::daemon {
namespace {

std::string audit_position_path(const std::string& directory) {
    return directory + "/audit-position";
}

std::string audit_position_text(const AuditPosition& position) {
    std::string text = "format 1\nstore " + std::to_string(position.store_id) + "\nafter " +
                       std::to_string(position.due.after.value()) + "\n";
    for (const Sequence record : position.due.held)
        text += "held " + std::to_string(record.value()) + "\n";
    return text;
}

}  // namespace

Result<AuditPosition> read_audit_position(const std::string& directory) {
    const std::string path = audit_position_path(directory);
    const std::string text = CFSGATE_TRY(store::read_file(path));
    std::istringstream in(text);
    AuditPosition position;
    std::string key;
    for (std::uint64_t number = 0; in >> key >> number;) {
        if (key == "store") position.store_id = number;
        if (key == "after") position.due.after = Sequence(number);
        if (key == "held" && number > 0 && Sequence(number) <= position.due.after)
            position.due.held.insert(Sequence(number));
    }
    if (text == audit_position_text(position)) return position;
    return fail(Errno::Corrupt, path + ": corrupt, or written by a newer release");
}

Status write_audit_position(const std::string& directory, const AuditPosition& position) {
    return write_file_atomically(audit_position_path(directory), audit_position_text(position),
                                 0600, Flush::Yes);
}

Status remove_audit_position(const std::string& directory) {
    const std::string path = audit_position_path(directory);
    return exists(path) ? store::remove_file(path) : Status();
}

}  // namespace cfsgate::gateway::daemon
