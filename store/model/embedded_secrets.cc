// SPDX-License-Identifier: Apache-2.0
#include "store/model/embedded_secrets.h"

#include <algorithm>
#include <array>
#include <cstddef>

namespace cfsgate {
namespace {

constexpr std::string_view kLineBlanks = " \t\r\n";
/// Indented "NAME VALUE" lines of domains.cfg, status.cfg, sdn/dns.cfg, sdn/ipams.cfg and keyrings.
constexpr auto kSecretSectionProperties =
    std::to_array<std::string_view>({"client-key", "key", "otel-headers", "password", "token"});
/// What follows one of these is secret: a mount option, a container's variable, a webhook's header, or a
/// hash as in priv/shadow.cfg.
constexpr auto kSecretMarks =
    std::to_array<std::string_view>({"password=", "password = ", ",pass=", " pass=", "PASSWORD=",
                                     "name=Authorization,value=", ":$5$", ":$6$", ":$y$"});
/// In a "user:" line of user.cfg, this many colons precede the legacy TOTP keys.
constexpr int kColonsBeforeUserKeys = 8;

/// Empty for the marks "x" and "x!TYPE", which refer to priv/tfa.cfg.
std::string_view keys_of_user(std::string_view line) {
    for (int i = 0; i < kColonsBeforeUserKeys; ++i) {
        const std::size_t colon = line.find(':');
        if (colon == std::string_view::npos) return {};
        line.remove_prefix(colon + 1);
    }
    line = line.substr(0, line.find(':'));
    return line == "x" || line.starts_with("x!") ? std::string_view() : line;
}

std::string_view without_line_blanks(std::string_view text) {
    text.remove_prefix(std::min(text.find_first_not_of(kLineBlanks), text.size()));
    return text.substr(0, text.find_last_not_of(kLineBlanks) + 1);
}

/// The line from its first password on, which can also be part of a URL.
std::string_view from_first_password(std::string_view text) {
    std::size_t start = text.size();
    for (const std::string_view mark : kSecretMarks) {
        if (const std::size_t at = text.find(mark); at != text.npos)
            start = std::min(start, at + mark.size());
    }
    if (const std::size_t scheme = text.find("://"); scheme != text.npos) {
        const std::size_t user = scheme + 3;
        const std::size_t end = text.find_first_of("@/ ", user);
        if (end != text.npos && text[end] == '@' && text.find(':', user) < end)
            start = std::min(start, user);
    }
    return text.substr(start);
}

/// The part of the line that is secret, if any.
std::string_view secret_in_line(std::string_view line) {
    // A setting that is commented out is no less secret.
    const std::string_view text =
        without_line_blanks(line.substr(std::min(line.find_first_not_of("# \t"), line.size())));
    const std::size_t end = text.find_first_of(": \t");
    if (end == std::string_view::npos) return from_first_password(text);
    const std::string_view name = text.substr(0, end);
    const std::string_view value = without_line_blanks(text.substr(end + 1));
    const auto has = [&](std::string_view part) { return value.find(part) != value.npos; };
    if (text[end] == ':' && name == "user") return keys_of_user(text);
    // "USER@REALM!TOKEN SECRET", as in priv/token.cfg.
    if (text[end] == ' ' && name.find('!', name.find('@')) != name.npos) return value;
    // Guest notes are comments too, but have no tabs.
    const bool is_indented =
        line.starts_with(' ') || line.starts_with('\t') || line.starts_with("#\t");
    const bool is_secret =
        text[end] == ':' ? name == "cipassword" || (name == "http_proxy" && has("@"))
                         : is_indented && (std::ranges::count(kSecretSectionProperties, name) > 0 ||
                                           (name == "tfa" && has("key=")));
    return is_secret ? value : from_first_password(text);
}

}  // namespace

std::string without_secrets(std::string_view content, bool first_line_only,
                            const std::function<std::string(std::string_view)>& replacement) {
    constexpr std::size_t kNone = std::string_view::npos;
    std::string result;
    while (!content.empty()) {
        std::string_view line = content.substr(0, std::min(content.find('\n'), kNone - 1) + 1);
        std::string_view secret = secret_in_line(line);
        if (const std::size_t begin = line.find("-----BEGIN ");
            begin != kNone && line.find("PRIVATE KEY", begin) != kNone) {
            // To the end of the file if the key is incomplete.
            const std::size_t last = first_line_only ? begin : content.find("-----END ", begin);
            line = content.substr(0, content.find('\n', last));
            secret = line.substr(begin);
        }
        content.remove_prefix(line.size());
        if (!secret.empty()) {
            const auto start = static_cast<std::size_t>(secret.data() - line.data());
            const char* const gap = start > 0 && secret.find('\n') != kNone ? "\n" : "";
            result.append(line.substr(0, start)).append(gap).append(replacement(secret));
            line.remove_prefix(start + secret.size());
        }
        result += line;
    }
    return result;
}

}  // namespace cfsgate
