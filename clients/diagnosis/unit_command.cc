// SPDX-License-Identifier: Apache-2.0
#include "clients/diagnosis/unit_command.h"

#include <glob.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <filesystem>
#include <iomanip>
#include <optional>
#include <sstream>
#include <system_error>

#include "store/base/files.h"
#include "store/base/text.h"

namespace cfsgate::clients {
namespace {

constexpr std::size_t kEnvironmentFileBytesMax = 1UL << 20;
constexpr std::array<std::string_view, 5> kHookKeys{"ExecCondition", "ExecStartPre",
                                                    "ExecStartPost", "ExecStop", "ExecStopPost"};
/// Created by etc/unit/corosync-generator.
constexpr std::string_view kOwnDropIn = "/run/systemd/generator/corosync.service.d/cfsgate.conf";

/// The text between the first `start` and the next `end`. Empty without `start`.
std::string text_between(std::string_view text, std::string_view start, std::string_view end) {
    if (text.find(start) == std::string_view::npos) return "";
    text.remove_prefix(text.find(start) + start.size());
    return std::string(text.substr(0, text.find(end)));
}

bool is_variable_name(std::string_view name) {
    return !name.empty() && std::ranges::all_of(name, [](char c) {
        return is_letter(c) || is_digit(c) || c == '_';
    });
}

bool is_plain_value(std::string_view value) {
    return std::ranges::all_of(value, [](char c) {
        return c == '\t' || (c >= ' ' && c <= '~' && c != '"' && c != '\'' && c != '\\');
    });
}

/// The variable's value after systemd has read the file; none if that is not certain. A line that is
/// not plain can swallow the following ones.
std::optional<std::string> value_after_file(std::string_view text, const std::string& name,
                                            std::string value) {
    if (text.size() >= kEnvironmentFileBytesMax || text.find('\0') != std::string_view::npos)
        return {};
    bool is_plain = true;
    for (std::string_view line : split_words(text, "\r\n")) {
        line = trim(line, " \t");
        if (line.ends_with('\\')) is_plain = false;
        if (line.empty() || line.starts_with('#') || line.starts_with(';')) continue;
        std::string_view assigned = line;
        const std::string_view key = take_until(assigned, '=');
        if (assigned.size() >= 2 && assigned.front() == assigned.back() &&
            (assigned.front() == '"' || assigned.front() == '\''))
            assigned = assigned.substr(1, assigned.size() - 2);
        is_plain = is_plain && key != line && is_variable_name(key) && is_plain_value(assigned);
        if (!is_plain && has_word(line, name, "_")) return {};
        if (key == name) value = assigned;
    }
    return value;
}

/// Without a mandatory file, systemd runs none of the unit's commands. A pattern needs one match.
Status check_environment_files(const Systemd::Unit& unit) {
    const std::string files = unit["EnvironmentFiles"];
    for (const std::string_view line : split_words(files, "\n")) {
        if (line.ends_with("(ignore_errors=yes)")) continue;
        const std::string pattern(line.substr(0, line.rfind(" (")));
        glob_t matches{};
        // NOLINTNEXTLINE(concurrency-mt-unsafe): only GLOB_TILDE uses shared state
        ::glob(pattern.c_str(), GLOB_BRACE, nullptr, &matches);
        const std::string path = matches.gl_pathc > 0 ? matches.gl_pathv[0] : pattern;
        ::globfree(&matches);
        if (const auto text = read_small_file(path, kEnvironmentFileBytesMax); !text) {
            return fail(Errno::Invalid,
                        "EnvironmentFile= of " + unit["Id"] + ": " + text.error().detail);
        }
    }
    return {};
}

/// The drop-ins, and a unit file that takes the place of the package's.
std::vector<std::string> foreign_files(const Systemd::Unit& unit) {
    std::vector<std::string> files;
    const std::string fragment = unit["FragmentPath"];
    if (!fragment.empty() && !fragment.starts_with("/lib/") && !fragment.starts_with("/usr/lib/"))
        files.push_back(fragment);
    std::istringstream drop_ins(unit["DropInPaths"]);
    for (std::string path; drop_ins >> std::quoted(path);) {
        if (path != kOwnDropIn) files.push_back(path);
    }
    return files;
}

bool is_hook(std::string_view line) {
    const std::string_view key = trim(take_until(line, '='));
    return std::ranges::find(kHookKeys, key) != kHookKeys.end() && !trim(line).empty();
}

}  // namespace

Result<std::vector<std::string>> expand_variable(const Systemd::Unit& unit,
                                                 const std::string& name) {
    const auto not_plain = [&](const std::string& place) {
        return fail(kNoVerdict, "$" + name + " is not a plain one-line assignment in " + place);
    };
    const std::string environment = unit["Environment"];
    std::string value;
    std::istringstream assigned(environment);
    for (std::string one; assigned >> std::quoted(one);) {
        if (one.starts_with(name + "=")) value = one.substr(name.size() + 1);
    }
    if (!is_variable_name(name) || !is_plain_value(value) ||
        (has_word(environment, name, "_") && environment.find('\\') != std::string::npos) ||
        has_word(unit["PassEnvironment"] + " " + unit["UnsetEnvironment"], name, "_"))
        return not_plain(unit["Id"]);
    const std::string files = unit["EnvironmentFiles"];
    for (const std::string_view line : split_words(files, "\n")) {
        const std::string path(line.substr(0, line.rfind(" (")));
        if (path.find_first_of("*?[") != std::string::npos) return not_plain(path);
        const auto text = read_small_file(path, kEnvironmentFileBytesMax);
        if (!text && line.ends_with("(ignore_errors=yes)")) continue;
        const auto next = value_after_file(CFSGATE_TRY(text), name, value);
        if (!next) return not_plain(path);
        value = *next;
    }
    const auto words = split_words(value);
    return std::vector<std::string>(words.begin(), words.end());
}

Result<std::vector<std::string>> read_start_command(const Systemd::Unit& unit,
                                                    const char* program) {
    if (unit["LoadState"] != "loaded")
        return fail(Errno::NotFound,
                    "systemd cannot load " + unit["Id"] + " (" + unit["LoadState"] + ")");
    CFSGATE_TRY(check_environment_files(unit));
    const std::string path = text_between(unit["ExecStart"], "{ path=", " ; ");
    if (path.starts_with('/') && ::access(path.c_str(), X_OK) != 0) return fail_posix(errno, path);
    const std::string command = text_between(unit["ExecStart"], " ; argv[]=", " ; ignore_errors=");
    std::error_code unknown;
    if (!command.starts_with(path) || command.find("${") != std::string::npos ||
        std::filesystem::canonical(path, unknown).filename() != program)
        return fail(kNoVerdict, "ExecStart= of " + unit["Id"] + " has a wrapper or ${...}");
    std::vector<std::string> words;
    for (const std::string_view word : split_words(command)) {
        std::vector parts{std::string(word)};
        if (word.starts_with('$'))
            parts = CFSGATE_TRY(expand_variable(unit, std::string(word.substr(1))));
        words.insert(words.end(), parts.begin(), parts.end());
    }
    return words;
}

std::vector<std::string> list_foreign_hooks(const Systemd::Unit& unit) {
    std::vector<std::string> hooks;
    for (const std::string& path : foreign_files(unit)) {
        const auto text = read_small_file(path);
        if (!text) {
            hooks.push_back("any Exec line in " + text.error().detail);
            continue;
        }
        for (const std::string_view line : split_lines(*text)) {
            if (is_hook(line)) hooks.push_back(std::string(trim(line)) + " in " + path);
        }
    }
    return hooks;
}

}  // namespace cfsgate::clients
