// SPDX-License-Identifier: Apache-2.0
#include "store/model/path_class.h"

#include <algorithm>
#include <array>

#include "store/model/path.h"

namespace cfsgate {
namespace {

// `*` stands for one component.
constexpr std::array<std::string_view, 3> kRuntimePatterns{"ha/crm_commands", "ha/manager_status",
                                                           "nodes/*/lrm_status"};
constexpr std::array<std::string_view, 9> kCredentialPatterns{"authkey.pub",
                                                              "authkey.pub.old",
                                                              "pve-root-ca.pem",
                                                              "pve-www.key",
                                                              "nodes/*/pve-ssl.key",
                                                              "nodes/*/pve-ssl.pem",
                                                              "nodes/*/pveproxy-ssl.key",
                                                              "nodes/*/pveproxy-ssl.pem",
                                                              "nodes/*/ssh_known_hosts"};

bool matches_pattern(std::string_view path, std::string_view pattern) {
    while (true) {
        const std::string_view wanted = take_component(pattern);
        const std::string_view found = take_component(path);
        if (wanted.empty() || found.empty()) return wanted == found;
        if (wanted != "*" && wanted != found) return false;
    }
}

}  // namespace

PathClass classify_path(std::string_view path) {
    const auto matches = [path](std::string_view pattern) {
        return matches_pattern(path, pattern);
    };
    if (is_below_lock_directory(path) || is_temporary_name(split_path(path).name) ||
        std::any_of(kRuntimePatterns.begin(), kRuntimePatterns.end(), matches)) {
        return PathClass::Runtime;
    }
    if (is_private_path(path) ||
        std::any_of(kCredentialPatterns.begin(), kCredentialPatterns.end(), matches)) {
        return PathClass::Credentials;
    }
    return PathClass::Configuration;
}

}  // namespace cfsgate
