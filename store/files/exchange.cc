// SPDX-License-Identifier: Apache-2.0
#include "store/files/exchange.h"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <sstream>
#include <system_error>

#include "store/base/files.h"
#include "store/base/list_files.h"
#include "store/files/file_io.h"
#include "store/files/layout.h"
#include "store/files/state_file.h"

namespace cfsgate::store {
namespace {

constexpr const char* kNewStore = "new.store";
/// In it: what moves out, one name a line, and the folder that it moves to.
constexpr const char* kMoveOut = "move-out";
constexpr const char* kAside = "aside";
constexpr const char* kNothing = "-";

struct Marker {
    enum class Step : std::uint8_t { Out, In } step = Step::Out;
    std::string made;   ///< folder with the new files
    std::string aside;  ///< folder for the old ones; empty where there are none
};

Status write_marker(const std::string& directory, const Marker& marker) {
    const char* step = marker.step == Marker::Step::Out ? "out" : "in";
    return replace_file(directory, kStateFileName,
                        std::string("format 1\nexchange ") + step + " " + marker.made + " " +
                            (marker.aside.empty() ? kNothing : marker.aside) + "\n");
}

std::string take_word(std::string_view& text) {
    const std::size_t end = std::min(text.find_first_of(" \n"), text.size());
    std::string word(text.substr(0, end));
    text.remove_prefix(std::min(end + 1, text.size()));
    return word;
}

/// Names of folders of this directory, and nothing else.
bool is_folder_name(const std::string& name, std::string_view prefix) {
    return name.starts_with(prefix) && name.find('/') == std::string::npos;
}

std::optional<Marker> read_marker(const std::string& directory) {
    const auto bytes = read_file(directory + "/" + kStateFileName, 4096);
    if (!bytes) return {};
    std::string_view rest = *bytes;
    constexpr std::string_view kFormat = "format 1\n";
    if (!rest.starts_with(kFormat)) return {};
    rest.remove_prefix(kFormat.size());
    // "repair" is the word of earlier versions, whose folder was repair.TIME.
    const std::string word = take_word(rest);
    if (word != "exchange" && word != "repair") return {};
    const std::string step = take_word(rest);
    Marker marker;
    marker.made = take_word(rest);
    marker.aside = take_word(rest);
    if (marker.aside == kNothing) marker.aside.clear();
    const bool good_aside = marker.aside.empty() || is_folder_name(marker.aside, kDamagedPrefix) ||
                            is_folder_name(marker.aside, "store-");
    const bool good_made = marker.made == kNewStore || is_folder_name(marker.made, "repair.");
    if ((step != "out" && step != "in") || !good_made || !good_aside) return {};
    marker.step = step == "out" ? Marker::Step::Out : Marker::Step::In;
    return marker;
}

/// Can be done again from any point where it has stopped.
class Performer {
public:
    Performer(std::string directory, const std::function<Status()>& before_step)
        : directory_(std::move(directory)), before_step_(before_step) {}

    Status begin(const Marker& marker) {
        CFSGATE_TRY(step());
        CFSGATE_TRY(write_marker(directory_, marker));
        return go_on(marker);
    }

    Status go_on(Marker marker) {
        const std::string made = directory_ + "/" + marker.made;
        if (marker.step == Marker::Step::Out) {
            CFSGATE_TRY(move_out(made, marker.aside));
            marker.step = Marker::Step::In;
            CFSGATE_TRY(step());
            CFSGATE_TRY(write_marker(directory_, marker));
        }
        CFSGATE_TRY(move_in(made));
        CFSGATE_TRY(remove_file(made + "/" + kMoveOut));
        ::rmdir(made.c_str());
        return {};
    }

private:
    Status step() const { return before_step_ ? before_step_() : Status{}; }

    Status move_out(const std::string& made, const std::string& aside_name) const {
        std::istringstream names(CFSGATE_TRY(read_file(made + "/" + kMoveOut)));
        if (aside_name.empty()) return {};
        const std::string aside = directory_ + "/" + aside_name;
        CFSGATE_TRY(move_file(made + "/" + kAside, aside));
        for (std::string name; std::getline(names, name);) {
            CFSGATE_TRY(move_file(directory_ + "/" + name, aside + "/" + name));
        }
        CFSGATE_TRY(sync_directory(aside));
        return sync_directory(directory_);
    }

    /// The state file makes a store of the others, so it is the last.
    Status move_in(const std::string& made) const {
        std::vector<std::string> names = CFSGATE_TRY(list_files(made, ""));
        std::erase_if(names, [](const std::string& name) {
            return name == kMoveOut || name == kStateFileName;
        });
        for (const std::string& name : names) {
            CFSGATE_TRY(move_file(made + "/" + name, directory_ + "/" + name));
        }
        CFSGATE_TRY(sync_directory(directory_));
        CFSGATE_TRY(move_file(made + "/" + kStateFileName, directory_ + "/" + kStateFileName));
        return sync_directory(directory_);
    }

    Status move_file(const std::string& from, const std::string& to) const {
        CFSGATE_TRY(step());
        if (std::rename(from.c_str(), to.c_str()) == 0 || errno == ENOENT) return {};
        return fail_posix(errno, from + ": cannot move to " + to);
    }

    std::string directory_;
    const std::function<Status()>& before_step_;
};

/// The old state file stays known beside its marker.
Status keep_state(const std::string& directory, const std::string& aside) {
    const std::string from = directory + "/" + kStateFileName;
    const std::string to = aside + "/" + kStateFileName;
    if (::link(from.c_str(), to.c_str()) != 0 && errno != ENOENT) return fail_posix(errno, to);
    return {};
}

/// The files that were asked for and those in the way, as far as they exist, without the state file.
Result<std::vector<std::string>> names_to_move(const std::string& directory,
                                               const std::string& made,
                                               std::vector<std::string> names) {
    for (const std::string& name : CFSGATE_TRY(list_files(made, ""))) {
        if (is_store_file(name)) names.push_back(name);
    }
    std::sort(names.begin(), names.end());
    names.erase(std::unique(names.begin(), names.end()), names.end());
    std::erase_if(names, [&](const std::string& name) {
        return name == kStateFileName || !exists(directory + "/" + name);
    });
    return names;
}

}  // namespace

Result<std::string> begin_new_store(const std::string& directory) {
    const std::string folder = directory + "/" + kNewStore;
    std::error_code error;
    std::filesystem::remove_all(folder, error);
    if (error) return fail_posix(error.value(), folder + ": cannot remove leftover files");
    if (::mkdir(folder.c_str(), 0700) != 0) return fail_posix(errno, folder);
    const std::string aside = folder_for_old_files(folder);
    if (::mkdir(aside.c_str(), 0700) != 0) return fail_posix(errno, aside);
    return folder;
}

void drop_new_store(const std::string& directory) {
    std::error_code ignored;  // the next one removes it
    std::filesystem::remove_all(directory + "/" + kNewStore, ignored);
}

std::string folder_for_old_files(const std::string& new_store) { return new_store + "/" + kAside; }

Result<std::string> exchange_files(const std::string& directory, const Exchange& exchange) {
    const std::string made = directory + "/" + kNewStore;
    const std::string aside = folder_for_old_files(made);
    const auto names = CFSGATE_TRY(names_to_move(directory, made, exchange.out));
    if (exchange.keeps_old_state) CFSGATE_TRY(keep_state(directory, aside));
    Marker marker{.step = Marker::Step::Out, .made = kNewStore, .aside = {}};
    // Nothing old and nothing to say of it: no folder.
    if (names.empty() && ::rmdir(aside.c_str()) == 0) {
        marker.step = Marker::Step::In;
    } else {
        marker.aside = CFSGATE_TRY(free_name(directory, exchange.aside));
        std::string text;
        for (const std::string& name : names) text += name + "\n";
        CFSGATE_TRY(sync_directory(aside));
        CFSGATE_TRY(replace_file(made, kMoveOut, text));
    }
    CFSGATE_TRY(sync_directory(made));
    CFSGATE_TRY(sync_directory(directory));
    CFSGATE_TRY(Performer(directory, exchange.before_step).begin(marker));
    return marker.aside;
}

bool exchange_is_under_way(const std::string& directory) {
    return read_marker(directory).has_value();
}

Result<std::optional<std::string>> finish_exchange(const std::string& directory,
                                                   const std::function<Status()>& before_step) {
    const auto marker = read_marker(directory);
    if (!marker) return std::optional<std::string>();
    const std::string made = directory + "/" + marker->made;
    const bool out = marker->step == Marker::Step::Out;
    if (!exists(made + "/" + kStateFileName) || (out && !exists(made + "/" + kMoveOut))) {
        return fail(
            Errno::Corrupt,
            made + ": the replacement store is missing; the previous store is split between " +
                directory + " and " + directory + "/" + marker->aside +
                ": if an archive was unpacked here, unpack all of it; otherwise move its files "
                "back into one directory, the file named state last; then run 'cfsgate check'");
    }
    CFSGATE_TRY(Performer(directory, before_step).go_on(*marker));
    return std::optional<std::string>(marker->aside);
}

}  // namespace cfsgate::store
