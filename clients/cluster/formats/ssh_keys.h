// SPDX-License-Identifier: Apache-2.0
// OpenSSH public keys, as in authorized_keys and *.pub files. No I/O.
//
// A key is identified by its base64 field. Options and comments do not identify it: clones of one
// host have the same key under different comments, and a renamed host keeps its old comment.
#pragma once

#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace cfsgate::clients {

/// What lets root log in to `host`, after ssh has failed with `error`. ssh does not translate it.
/// Commands are in backquotes, as in the remedy of a finding.
std::string ssh_remedy(const std::string& host, std::string_view error);
/// Whether the error shows that no sshd was reached, so that keys are not the cause.
bool is_ssh_unreachable(std::string_view error);

struct SshKeyEntry {
    std::string type;  ///< such as "ssh-ed25519"
    std::string key;
    std::string comment;
};

/// Skips comment lines and lines without a key.
std::vector<SshKeyEntry> parse_ssh_keys(std::string_view text);
std::set<std::string> ssh_keys_in(std::string_view text);
/// The keys whose comment is root@NODE or root@NODE.DOMAIN.
std::set<std::string> ssh_keys_named_for(std::string_view text, std::string_view node);

/// Appends the lines of `additions` whose key `text` lacks, with their options.
std::string with_ssh_keys(std::string text, std::string_view additions);
/// Deletes every line with this key and keeps all other bytes.
std::string without_ssh_key(std::string_view text, const std::string& key);

/// As `ssh-keygen -l` prints it: "SHA256:...".
std::string ssh_key_fingerprint(const std::string& key);

}  // namespace cfsgate::clients
