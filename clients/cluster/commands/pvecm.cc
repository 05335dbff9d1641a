// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/commands/pvecm.h"

#include <algorithm>
#include <array>
#include <map>
#include <string_view>

namespace cfsgate::clients {
namespace {

using Words = std::vector<std::string>;

const std::map<std::string, Words, std::less<>> kCommandsOfPvecm{
    {"add", {"cluster", "join"}},
    {"addnode", {"cluster", "addnode"}},
    {"ca rotate", {"cluster", "rotate-ca"}},
    {"create", {"cluster", "create"}},
    {"delnode", {"cluster", "delnode"}},
    {"expected", {"cluster", "expected"}},
    {"help", {"cluster", "--help", "--"}},
    {"keygen", {"cluster", "keygen"}},
    {"mtunnel", {"cluster", "mtunnel"}},
    {"nodes", {"cluster", "nodes"}},
    {"qdevice remove", {"cluster", "qdevice-remove"}},
    {"qdevice setup", {"cluster", "qdevice-setup"}},
    {"status", {"cluster", "status"}},
    {"updatecerts", {"cluster", "updatecerts"}},
};

/// Options without a value. One may be followed by 0 or 1 all the same.
constexpr std::array<std::string_view, 6> kSwitches{"force",  "get_migration_ip",    "run-command",
                                                    "silent", "unmerge-known-hosts", "use_ssh"};
/// The checks that `--force` turned off.
constexpr std::array<const char*, 4> kForced{"leftovers", "member", "guests", "address"};

bool has(const auto& list, std::string_view word) {
    return std::find(list.begin(), list.end(), word) != list.end();
}

Result<std::string> name_of(const std::string& option) {
    for (const unsigned number : {0U, 1U}) {
        if (option == "ring" + std::to_string(number) + "_addr")
            return "link" + std::to_string(number);
    }
    if (option == "new_node_ip") return std::string("link0");
    if (option.starts_with("bindnet") || option == "rrp_mode") {
        return fail(Errno::Invalid, "--" + option +
                                        ": corosync has no use for it any more; give each link "
                                        "an address: --link0 ADDRESS --link1 ADDRESS");
    }
    return option;
}

/// Those that are not named need no word: every command prints what it does, and the join keeps host keys apart.
void add_switch(const std::string& command, const std::string& option, Words& result) {
    if (command == "mtunnel" || (command == "updatecerts" && option == "force")) {
        result.push_back("--" + option);
    } else if (option == "force") {
        for (const char* const problem : kForced)
            result.push_back(std::string("--allow=") + problem);
    }
}

}  // namespace

Result<Words> from_pvecm(Words words) {
    if (words.empty()) return Words{"cluster", "--help"};
    std::string command = words[0];
    std::size_t next = 1;
    if ((command == "ca" || command == "qdevice") && words.size() > 1)
        command += " " + words[next++];
    const auto known = kCommandsOfPvecm.find(command);
    if (known == kCommandsOfPvecm.end()) {
        return fail(Errno::Invalid,
                    "'" + command + "': cfsgate has no such command; see cfsgate --help");
    }
    Words result = known->second;
    bool asks_by_ssh = false;
    for (; next < words.size(); ++next) {
        const std::string& word = words[next];
        if (word == "--") {
            result.insert(result.end(), words.begin() + static_cast<std::ptrdiff_t>(next),
                          words.end());
            break;
        }
        const std::size_t dashes = std::min(word.find_first_not_of('-'), word.size());
        if (dashes == 0 || dashes > 2 || dashes == word.size()) {
            result.push_back(word);
            continue;
        }
        const std::size_t equals = word.find('=');
        const std::string option = CFSGATE_TRY(name_of(word.substr(dashes, equals - dashes)));
        const bool has_value = equals != std::string::npos;
        if (has(kSwitches, option)) {
            const bool next_is_flag = !has_value && next + 1 < words.size() &&
                                      (words[next + 1] == "0" || words[next + 1] == "1");
            if (next_is_flag) ++next;
            if (next_is_flag ? words[next] == "0" : word.ends_with("=0")) continue;
            asks_by_ssh |= option == "use_ssh";
            add_switch(command, option, result);
        } else if (option == "apiversion") {  // both sides of the join are of one kind here
            if (!has_value) ++next;
        } else {
            result.push_back("--" + option + (has_value ? word.substr(equals) : ""));
        }
    }
    if (command == "add" && !asks_by_ssh) result.emplace_back("--web");
    // The original's tool, on the new node, gives it no vote when it is there.
    if (command == "addnode") result.emplace_back("--vote-later");
    return result;
}

}  // namespace cfsgate::clients
