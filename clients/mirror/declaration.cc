// SPDX-License-Identifier: Apache-2.0
#include "clients/mirror/declaration.h"

#include <grp.h>
#include <pwd.h>

#include <algorithm>
#include <cctype>
#include <cstdint>
#include <optional>
#include <set>

#include "clients/mirror/selection.h"
#include "store/base/numbers.h"
#include "store/model/path.h"

namespace cfsgate::clients::mirror {
namespace {

std::optional<std::uint32_t> parse_unsigned(std::string_view text, int base) {
    const auto value = parse_number<std::uint32_t>(text, base);
    // chown() ignores the highest ID.
    if (value == UINT32_MAX) return {};
    return value;
}

Result<std::string> normalize(std::string_view path) {
    std::string result;
    for (const std::string_view component : path_components(path)) {
        if (component == "..") return fail(Errno::Invalid, "'..' is not allowed");
        if (component != ".") result = join_path(result, component);
    }
    return result;
}

/// `directory` is the absolute path that `value` is relative to.
Result<std::string> parse_source(const std::string& value, const std::string& directory) {
    std::string path = CFSGATE_TRY(normalize(value));
    if (!value.starts_with('/')) return path;
    const std::string outer = CFSGATE_TRY(normalize(directory));
    const auto inside = path_below(outer, path);
    if (!inside) return fail(Errno::Invalid, value + " is not in /" + outer);
    return std::string(*inside);
}

Status parse_target(const std::string& value, const std::string& mount, Declaration& to) {
    const std::string path = CFSGATE_TRY(normalize(value));
    if (!value.starts_with('/') || path.empty()) {
        return fail(Errno::Invalid, "expected the absolute path of a directory, found " + value);
    }
    const std::string tree = CFSGATE_TRY(normalize(mount));
    if (path_below(tree, path) || path_below(path, tree)) {
        return fail(Errno::Invalid, value + " overlaps " + mount + "; choose another directory");
    }
    to.target = "/" + path;
    return {};
}

// NOLINTBEGIN(concurrency-mt-unsafe): a mirror has one thread
Status parse_owner(const std::string& value, Declaration& to) {
    const std::size_t colon = value.find(':');
    const std::string user = value.substr(0, colon);
    if (const auto number = parse_unsigned(user, 10)) {
        to.uid = to.gid = *number;
    } else if (const passwd* const account = ::getpwnam(user.c_str())) {
        to.uid = account->pw_uid;
        to.gid = account->pw_gid;
    } else {
        return fail(Errno::Invalid, "no user '" + user + "' on this host; expected USER[:GROUP]");
    }
    if (colon == std::string::npos) return {};
    const std::string name = value.substr(colon + 1);
    if (const auto number = parse_unsigned(name, 10)) {
        to.gid = *number;
    } else if (const group* const entry = ::getgrnam(name.c_str())) {
        to.gid = entry->gr_gid;
    } else {
        return fail(Errno::Invalid, "no group '" + name + "' on this host; expected USER[:GROUP]");
    }
    return {};
}
// NOLINTEND(concurrency-mt-unsafe)

Status parse_mode(const std::string& value, Declaration& to) {
    const auto mode = parse_unsigned(value, 8);
    if (!mode || *mode > 0777 || (*mode & 0400) == 0) {
        return fail(
            Errno::Invalid,
            "expected an octal mode that lets the owner read, such as 0440, found " + value);
    }
    to.mode = *mode;
    return {};
}

Status parse_entry(const ConfigEntry& entry, const std::string& mount, Declaration& to) {
    const std::string& value = entry.value;
    if (value.empty()) return fail(Errno::Invalid, "the value is missing");
    if (entry.key == "target") return parse_target(value, mount, to);
    if (entry.key == "owner") return parse_owner(value, to);
    if (entry.key == "mode") return parse_mode(value, to);
    if (entry.key == "base") {
        to.base = CFSGATE_TRY(parse_source(value, mount));
    } else if (entry.key == "path") {
        to.paths.push_back(CFSGATE_TRY(parse_source(value, mount + "/" + to.base)));
    } else if (entry.key == "exec") {
        to.command = value;
    } else {
        return fail(Errno::Invalid,
                    "unknown key; expected path, base, target, owner, mode or exec");
    }
    return {};
}

}  // namespace

bool is_valid_name(std::string_view name) {
    constexpr std::size_t kNameBytesMax = 64;
    return !name.empty() && name.size() <= kNameBytesMax &&
           std::all_of(name.begin(), name.end(), [](unsigned char byte) {
               return std::isalnum(byte) != 0 || byte == '-' || byte == '_';
           });
}

Result<Declaration> parse_declaration(const std::string& name, const std::string& file,
                                      const std::vector<ConfigEntry>& entries,
                                      const std::string& mount) {
    Declaration declaration;
    declaration.name = name;
    declaration.file = file;
    declaration.target = std::string(kTargetDirectory) + "/" + name;
    std::set<std::string> seen;
    // Paths depend on the base, wherever it stands.
    for (const bool paths : {false, true}) {
        for (const ConfigEntry& entry : entries) {
            if ((entry.key == "path") != paths) continue;
            const Status parsed = paths || seen.insert(entry.key).second
                                      ? parse_entry(entry, mount, declaration)
                                      : Status(fail(Errno::Invalid, "set more than once"));
            if (parsed) continue;
            return fail(Errno::Invalid,
                        entry.location + ": " + entry.key + ": " + parsed.error().detail);
        }
    }
    if (declaration.paths.empty()) {
        return fail(Errno::Invalid, file + ": nothing to mirror; add a line 'path = PATH'");
    }
    return declaration;
}

}  // namespace cfsgate::clients::mirror
