// SPDX-License-Identifier: Apache-2.0
//
// Format 1 has three lines: "format 1", the fingerprint of config.db, and the choice.
#include "store/config_db/startup_choice.h"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>

#include "store/base/files.h"
#include "store/config_db/known_config_db.h"
#include "store/config_db/new_database.h"
#include "store/config_db/record.h"

namespace cfsgate::store {
namespace {

/// In the order of StartupChoice.
constexpr std::array<std::string_view, 4> kChoiceWords{"none", "store", "config.db", "empty"};

std::string choice_path(const std::string& directory) { return directory + "/startup.choice"; }

Result<std::string> choice_preamble(const std::string& directory) {
    const auto stamp = CFSGATE_TRY(stamp_database(config_db_path(directory)));
    return "format 1\n" + (stamp ? stamp->closed_fingerprint() : "config.db none") + "\n";
}

}  // namespace

StartupChoice parse_startup_choice(std::string_view word) {
    const auto* const found = std::ranges::find(kChoiceWords, word);
    if (found == kChoiceWords.end()) return StartupChoice::None;
    return static_cast<StartupChoice>(found - kChoiceWords.begin());
}

Status record_choice(const std::string& directory, StartupChoice choice) {
    std::string text = CFSGATE_TRY(choice_preamble(directory));
    text.append(kChoiceWords.at(static_cast<std::size_t>(choice))) += '\n';
    return write_file_atomically(choice_path(directory), text, 0600, Flush::Yes);
}

Result<StartupChoice> read_recorded_choice(const std::string& directory) {
    const auto text = read_small_file(choice_path(directory));
    if (!text && text.error().code == Errno::NotFound) return StartupChoice::None;
    if (!text) return tl::unexpected(text.error());
    const std::string preamble = CFSGATE_TRY(choice_preamble(directory));
    if (!text->starts_with(preamble)) return StartupChoice::None;
    const std::string_view rest = std::string_view(*text).substr(preamble.size());
    return parse_startup_choice(rest.substr(0, rest.find('\n')));
}

Status clear_recorded_choice(const std::string& directory) {
    const std::string path = choice_path(directory);
    if (!exists(path)) return {};
    if (::unlink(path.c_str()) != 0) return fail_posix(errno, "cannot remove " + path);
    return sync_path(directory);
}

}  // namespace cfsgate::store
