// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/formats/ssh_keys.h"

#include <optional>

#include "store/base/base64.h"
#include "store/model/digest.h"
#include "store/pve/text.h"

namespace cfsgate::clients {
namespace {

constexpr std::string_view kSshBlanks = " \t\r\n";

/// The options are one field; their quoted values may contain blanks and escaped quotes.
std::string_view take_ssh_field(std::string_view& line) {
    bool in_quotes = false;
    std::size_t end = 0;
    for (; end < line.size(); ++end) {
        if (line.substr(end).starts_with("\\\"")) {
            ++end;
        } else if (line[end] == '"') {
            in_quotes = !in_quotes;
        } else if (!in_quotes && kSshBlanks.find(line[end]) != std::string_view::npos) {
            break;
        }
    }
    const std::string_view taken = line.substr(0, end);
    line = trim(line.substr(end), kSshBlanks);
    return taken;
}

bool is_ssh_key_type(std::string_view word) {
    return word.starts_with("ssh-") || word.starts_with("ecdsa-") || word.starts_with("sk-") ||
           word.starts_with("rsa-sha2-");
}

std::optional<SshKeyEntry> parse_ssh_key_line(std::string_view line) {
    line = trim(line, kSshBlanks);
    if (line.starts_with('#')) return {};
    std::string_view type = take_ssh_field(line);
    if (!is_ssh_key_type(type)) type = take_ssh_field(line);
    const std::string_view key = take_ssh_field(line);
    constexpr std::string_view kBase64Letters =
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/=";
    if (!is_ssh_key_type(type) || key.empty() ||
        key.find_first_not_of(kBase64Letters) != std::string_view::npos) {
        return {};
    }
    return SshKeyEntry{std::string(type), std::string(key), std::string(line)};
}

}  // namespace

std::vector<SshKeyEntry> parse_ssh_keys(std::string_view text) {
    std::vector<SshKeyEntry> entries;
    for (const std::string_view line : pve::split_lines(text)) {
        if (auto entry = parse_ssh_key_line(line)) entries.push_back(std::move(*entry));
    }
    return entries;
}

std::set<std::string> ssh_keys_in(std::string_view text) {
    std::set<std::string> keys;
    for (const SshKeyEntry& entry : parse_ssh_keys(text)) keys.insert(entry.key);
    return keys;
}

std::set<std::string> ssh_keys_named_for(std::string_view text, std::string_view node) {
    const std::string name = "root@" + std::string(node);
    std::set<std::string> keys;
    for (const SshKeyEntry& entry : parse_ssh_keys(text)) {
        if (entry.comment == name || entry.comment.starts_with(name + ".")) keys.insert(entry.key);
    }
    return keys;
}

std::string with_ssh_keys(std::string text, std::string_view additions) {
    std::set<std::string> present = ssh_keys_in(text);
    for (const std::string_view line : pve::split_lines(additions)) {
        const auto entry = parse_ssh_key_line(line);
        if (!entry || !present.insert(entry->key).second) continue;
        if (!text.empty() && !text.ends_with('\n')) text += '\n';
        text += line;
        if (!text.ends_with('\n')) text += '\n';
    }
    return text;
}

std::string without_ssh_key(std::string_view text, const std::string& key) {
    std::string kept;
    for (const std::string_view line : pve::split_lines(text)) {
        const auto entry = parse_ssh_key_line(line);
        if (!entry || entry->key != key) kept += line;
    }
    return kept;
}

std::string ssh_key_fingerprint(const std::string& key) {
    const Digest digest = Sha256::of(decode_base64(key).value_or(key));
    const std::string text = encode_base64(std::string(digest.begin(), digest.end()));
    return "SHA256:" + text.substr(0, text.find('='));
}

bool is_ssh_unreachable(std::string_view error) {
    const auto has = [&](const char* text) { return error.find(text) != std::string_view::npos; };
    return has("Connection refused") || has("timed out") || has("No route") || has("unreachable");
}

std::string ssh_remedy(const std::string& host, std::string_view error) {
    const auto has = [&](const char* text) { return error.find(text) != std::string_view::npos; };
    if (has("Could not resolve")) return "add " + host + " to /etc/hosts here";
    if (is_ssh_unreachable(error))
        return "check that " + host + " is up and that its sshd is reachable";
    const std::string copy = "run here: `ssh-copy-id root@" + host + "`; or, if " + host +
                             " does not accept root's password, append this host's public key to "
                             "/root/.ssh/authorized_keys there";
    if (!has("Host key") && !has("HOST IDENTIFICATION")) return copy;
    return "if its host key has changed for a known reason, remove the old one: `ssh-keygen -R " +
           host + "`; then " + copy;
}

}  // namespace cfsgate::clients
