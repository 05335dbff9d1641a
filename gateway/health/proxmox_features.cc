// SPDX-License-Identifier: Apache-2.0
#include "gateway/health/proxmox_features.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <set>

#include "store/base/files.h"
#include "store/base/numbers.h"
#include "store/base/text.h"

namespace cfsgate::health {
namespace {

/// Those of gateway/ipc/requests.cc and replication/values/metric_file.cc.
constexpr std::array<std::uint32_t, 12> kServedOperations{1, 2, 3, 4, 5, 6, 7, 8, 10, 11, 12, 13};
constexpr std::array<std::string_view, 6> kStoredSchemas{
    "pve2-node", "pve2.3-vm", "pve2-storage", "pve-node-9.0", "pve-vm-9.0", "pve-storage-9.0"};

constexpr std::size_t kPerlFileBytesMax = 1UL << 20;

/// The text without its comments. Neither list has a '#' in a string.
Result<std::string> read_perl_code(const std::string& path) {
    const std::string text = CFSGATE_TRY(read_small_file(path, kPerlFileBytesMax));
    if (text.size() == kPerlFileBytesMax) return fail(Errno::Invalid, path + " is too large");
    std::string code;
    for (std::string_view line : split_lines(text)) code.append(take_until(line, '#')).append("\n");
    return code;
}

bool is_schema_name(std::string_view word) {
    return !word.empty() && std::ranges::all_of(word, [](char letter) {
        return is_letter(letter) || is_digit(letter) || letter == '-' || letter == '.' ||
               letter == '_';
    });
}

}  // namespace

Result<std::vector<IpcOperation>> missing_ipc_operations(const std::string& path) {
    const std::string code = CFSGATE_TRY(read_perl_code(path));
    const auto words = split_words(code, " \t\r\n=>,;(){}'\"");
    std::vector<IpcOperation> missing;
    bool has_list = false;
    for (std::size_t i = 0; i < words.size(); ++i) {
        if (!words[i].starts_with("CFS_IPC")) continue;
        const std::string name(words[i]);
        const std::string_view value = i + 1 < words.size() ? words[i + 1] : "";
        const auto id = value.starts_with("0x") ? parse_number<std::uint32_t>(value.substr(2), 16)
                                                : parse_number<std::uint32_t>(value);
        if (!id) return fail(Errno::Invalid, path + " has no number for " + name);
        has_list = true;
        if (std::ranges::count(kServedOperations, *id) == 0) missing.push_back({name, *id});
    }
    if (!has_list) return fail(Errno::Invalid, path + " lists no IPC operation");
    return missing;
}

Result<std::vector<std::string>> missing_rrd_schemas(const std::string& path) {
    const std::string code = CFSGATE_TRY(read_perl_code(path));
    std::set<std::string> schemas;
    // The first argument of these is a schema, or a key that begins with one.
    for (const std::string_view function : {"rrd_dir_exists", "broadcast_rrd"}) {
        for (auto at = code.find(function); at != std::string::npos;
             at = code.find(function, at + 1)) {
            std::string_view rest = std::string_view(code).substr(at + function.size());
            rest.remove_prefix(std::min(rest.find_first_not_of("->( \t\r\n"), rest.size()));
            if (!rest.starts_with('"') && !rest.starts_with('\'')) continue;
            const std::string_view name = rest.substr(1, rest.find_first_of("/\"'", 1) - 1);
            if (!is_schema_name(name))
                return fail(Errno::Invalid, path + " computes the name of an RRD schema");
            schemas.emplace(name);
        }
    }
    if (schemas.empty()) return fail(Errno::Invalid, path + " lists no RRD schema");
    for (const std::string_view stored : kStoredSchemas) schemas.erase(std::string(stored));
    return std::vector(schemas.begin(), schemas.end());
}

}  // namespace cfsgate::health
