// SPDX-License-Identifier: Apache-2.0
#include "gateway/daemon/audit/entries.h"

#include <algorithm>
#include <cstddef>
#include <set>
#include <span>
#include <string_view>
#include <utility>

#include "gateway/api/responses_edits.h"
#include "store/base/numbers.h"
#include "store/base/quoting.h"
#include "store/model/gap.h"

namespace cfsgate::gateway::daemon {
namespace {

/// journald discards an entry with more than 1024 fields, and a file has up to three.
constexpr std::size_t kFilesPerEntry = 200;
/// Also with escapes and quotes, an entry then fits into the default buffer of a socket, 208 KiB.
constexpr std::size_t kPathBytesPerEntry = 8192;
/// With its header, the line fits into the 1024 bytes of a traditional syslog message.
constexpr std::size_t kAuditLineBytes = 900;

void add_field(AuditEntry& entry, std::string_view name, std::string_view value) {
    if (!value.empty()) entry += std::string(name) + "=" + printable(value) + "\n";
}

AuditEntry begin_entry(std::string_view priority) {
    AuditEntry entry = "SYSLOG_IDENTIFIER=cfsgate-audit\nSYSLOG_FACILITY=3\n";
    add_field(entry, "PRIORITY", priority);
    return entry;
}

/// Quotes a name that could be mistaken for another part of the line.
std::string as_word(const std::string& name) {
    constexpr std::string_view kPlain =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-/@";
    return name.find_first_not_of(kPlain) == std::string::npos ? name : shell_quote(name);
}

/// Numbers stay numbers, because the user database can block.
std::string audited_user(const store::Origin& origin) {
    if (origin.door == store::Door::Unknown) return {};
    if (!origin.user.empty()) return origin.user;
    if (origin.login.empty()) return responses::kUnknownUser;
    return origin.login == "0" ? "root" : origin.login;
}

std::string headline(const store::Edit& edit, const std::string& node) {
    const char* const net_result =
        store::is_gap_origin(edit.origin) ? "gap in history " : "state transfer ";
    std::string line = (edit.transferred ? net_result : "edit ") +
                       std::to_string(edit.version.value()) + " on " + as_word(node);
    const std::string user = audited_user(edit.origin);
    if (!user.empty()) {
        line += (parse_number(user) ? " by uid " : " by ") +
                (user == responses::kUnknownUser ? user : as_word(user));
    }
    if (!edit.origin.program.empty()) line += " with " + as_word(edit.origin.program);
    if (!edit.origin.host.empty()) line += " from " + as_word(edit.origin.host);
    return line;
}

void add_edit_fields(AuditEntry& entry, const store::Edit& edit, const std::string& node) {
    add_field(entry, "CFSGATE_VERSION", std::to_string(edit.version.value()));
    add_field(entry, "CFSGATE_TIME", std::to_string(edit.time));
    add_field(entry, "CFSGATE_NODE", node);
    add_field(entry, "CFSGATE_FILES", std::to_string(edit.files.size()));
    add_field(entry, "CFSGATE_USER", audited_user(edit.origin));
    add_field(entry, "CFSGATE_PROGRAM", edit.origin.program);
    add_field(entry, "CFSGATE_TASK", edit.origin.mark.task);
    add_field(entry, "CFSGATE_CLIENT", edit.origin.host);
    if (edit.transferred) add_field(entry, "CFSGATE_ACTION", "transfer");
}

/// Adds the fields of the files, and MESSAGE, which begins with `line`.
void add_file_fields(AuditEntry& entry, std::span<const store::FileEdit> files, std::string line) {
    std::set<std::string_view> actions;
    std::size_t named = 0;
    for (const store::FileEdit& file : files) {
        std::string change(*actions.insert(to_string(file.kind())).first);
        for (const std::string* path : {&file.moved_from, &file.path, &file.moved_to}) {
            add_field(entry, "CFSGATE_PATH", *path);
            if (!path->empty()) change += " " + as_word(*path);
        }
        add_field(entry, "CFSGATE_CHANGE", change);
        if (named > 0 && line.size() + change.size() > kAuditLineBytes) continue;
        line += (named++ == 0 ? ": " : ", ") + change;
    }
    if (named < files.size()) line += " and " + std::to_string(files.size() - named) + " more";
    for (const std::string_view action : actions) add_field(entry, "CFSGATE_ACTION", action);
    add_field(entry, "MESSAGE", line);
}

}  // namespace

std::vector<AuditEntry> audit_entries(const store::Edit& edit, const std::string& node) {
    std::vector<std::span<const store::FileEdit>> parts;
    for (std::span<const store::FileEdit> rest = edit.files; !rest.empty();) {
        std::size_t count = 0;
        for (std::size_t bytes = 0;
             count < std::min(rest.size(), kFilesPerEntry) && bytes < kPathBytesPerEntry; ++count)
            bytes += rest[count].path.size() + rest[count].moved_from.size() +
                     rest[count].moved_to.size();
        parts.push_back(rest.first(count));
        rest = rest.subspan(count);
    }
    std::vector<AuditEntry> entries;
    for (const auto& files : parts) {
        AuditEntry& entry = entries.emplace_back(begin_entry("6"));
        add_edit_fields(entry, edit, node);
        std::string line = headline(edit, node);
        if (parts.size() > 1) {
            const std::string part =
                std::to_string(entries.size()) + "/" + std::to_string(parts.size());
            add_field(entry, "CFSGATE_PART", part);
            line += " (part " + part + ")";
        }
        add_file_fields(entry, files, std::move(line));
    }
    return entries;
}

AuditEntry audit_gap_entry(const std::string& reason) {
    AuditEntry entry = begin_entry("4");
    add_field(entry, "CFSGATE_ACTION", "gap");
    add_field(entry, "MESSAGE", "edits may be missing: " + reason);
    return entry;
}

}  // namespace cfsgate::gateway::daemon
