// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/node/web_member.h"

#include <algorithm>
#include <cctype>
#include <ctime>

#include "clients/cluster/formats/certificates.h"
#include "clients/cluster/node/web_texts.h"
#include "clients/corosync_settings.h"
#include "clients/curl.h"
#include "clients/question.h"
#include "clients/text/json_fields.h"
#include "clients/text/output.h"
#include "store/base/default_paths.h"
#include "store/base/numbers.h"

namespace cfsgate::clients {
namespace {

using nlohmann::json;
using Words = std::vector<std::string>;

/// The server is known by its key, whatever its certificate says.
constexpr const char* kCommonSettings =
    "insecure\nnoproxy = \"*\"\nhttp1.1\nconnect-timeout = 10\nsilent\nshow-error\n";
constexpr std::chrono::seconds kForGreeting{30};

std::string url_of(const std::string& host, const std::string& path) {
    const std::string place = host.find(':') == std::string::npos ? host : "[" + host + "]";
    return curl_setting("url", "https://" + place + ":8006/" + path);
}

Result<std::string> output_of_curl(const std::string& settings, const std::string& host,
                                   std::chrono::seconds limit) {
    ProgramOutput done = CFSGATE_TRY(read_program({"curl", "--config", "-"}, limit, settings));
    if (done.code == 0) return std::move(done.output);
    while (done.errors.ends_with('\n')) done.errors.pop_back();
    return fail(Errno::InputOutput, "the web API of " + host + ": " + done.errors);
}

/// Nothing is sent to it but the beginning of a connection.
Result<std::string> certificate_of(const std::string& host) {
    const std::string settings = kCommonSettings + url_of(host, "") +
                                 curl_setting("output", "/dev/null") +
                                 curl_setting("write-out", "%{certs}");
    return output_of_curl(settings, host, kForGreeting);
}

Status check_certificate(const std::string& host, const std::string& shown,
                         const std::string& wanted) {
    if (wanted.empty()) {
        const std::string what =
            "the certificate of " + host + " has the SHA-256 fingerprint " + shown;
        if (!can_ask()) {
            return fail(Errno::NoAccess, what + "; if that is right: --fingerprint " + shown);
        }
        if (is_confirmed(what + "\nIs that right?")) return {};
        return fail(Errno::NoAccess, "the certificate was not confirmed");
    }
    const bool same = std::equal(shown.begin(), shown.end(), wanted.begin(), wanted.end(),
                                 [](unsigned char one, unsigned char other) {
                                     return std::toupper(one) == std::toupper(other);
                                 });
    if (same) return {};
    return fail(Errno::NoAccess, host +
                                     " has not the certificate with the given fingerprint, but " +
                                     shown + ": it has got a new one, or something else answers");
}

std::string percent_encoded(std::string_view text) {
    constexpr std::string_view kDigits = "0123456789ABCDEF";
    std::string encoded;
    for (const char letter : text) {
        const auto byte = static_cast<unsigned char>(letter);
        if (std::isalnum(byte) != 0) {
            encoded += letter;
        } else {
            encoded += {'%', kDigits[byte >> 4U], kDigits[byte & 15U]};
        }
    }
    return encoded;
}

struct Reply {
    int status = 0;
    std::string reason;  ///< behind the status: the original puts the error there
    json body;
};

Reply read_reply(const std::string& text) {
    Reply reply;
    const std::string line = text.substr(0, text.find("\r\n"));
    const std::size_t space = std::min(line.find(' '), line.size());
    const std::string rest = line.substr(std::min(space + 1, line.size()));
    const std::size_t end_of_status = std::min(rest.find(' '), rest.size());
    reply.status = parse_number<int>(rest.substr(0, end_of_status)).value_or(0);
    reply.reason = rest.substr(std::min(end_of_status + 1, rest.size()));
    const std::size_t end = text.find("\r\n\r\n");
    if (end != std::string::npos) reply.body = json::parse(text.substr(end + 4), nullptr, false);
    return reply;
}

/// With the list of what is wrong in corosync.conf, which some errors have.
std::string error_in(const Reply& reply) {
    std::string text =
        reply.reason.empty() ? "status " + std::to_string(reply.status) : reply.reason;
    const json& errors = field(reply.body, {"errors"});
    for (const auto& [name, error] : errors.items()) {
        text += "; " + text_field(errors, {name.c_str()});
    }
    return text;
}

/// When the ticket was made: "PVE:root@pam:65A0B1C2::SIGNATURE".
std::optional<std::int64_t> moment_of(const std::string& ticket) {
    const std::size_t end = ticket.find("::");
    if (end == std::string::npos || end < 8) return {};
    return parse_number<std::int64_t>(std::string_view(ticket).substr(end - 8, 8), 16);
}

/// "--link0 ADDRESS" as the form's field "link0".
std::string field_of(const std::string& option) { return option.substr(2); }

}  // namespace

Result<WebMember> WebMember::log_in(const std::string& host, const std::string& fingerprint) {
    const std::string certificate = CFSGATE_TRY(certificate_of(host));
    CFSGATE_TRY(
        check_certificate(host, CFSGATE_TRY(certificate_fingerprint(certificate)), fingerprint));
    WebMember member(host, CFSGATE_TRY(certificate_pin(certificate)));
    CFSGATE_TRY(member.take_ticket(CFSGATE_TRY(ask_secret("the password of root on " + host))));
    // Releases before 6.1 have no such call, and take other forms.
    CFSGATE_TRY(member.get("cluster/config/apiversion"));
    return member;
}

Status WebMember::take_ticket(const std::string& password) {
    const json made =
        CFSGATE_TRY(call("POST", "access/ticket",
                         {{"username", "root@pam"}, {"password", password}, {"new-format", "1"}}));
    ticket_ = text_field(made, {"ticket"});
    csrf_token_ = text_field(made, {"CSRFPreventionToken"});
    if (!field(made, {"NeedTFA"}).is_null() || ticket_.find("!tfa!") != std::string::npos) {
        return fail(Errno::NoAccess,
                    "root on " + host_ +
                        " logs in with a second factor, which this cannot give; join by ssh: "
                        "ssh-copy-id root@" +
                        host_);
    }
    if (const auto moment = moment_of(ticket_)) clock_ahead_ = *moment - std::time(nullptr);
    return {};
}

Result<json> WebMember::call(const std::string& method, const std::string& path,
                             const Fields& fields) const {
    std::string settings = kCommonSettings + url_of(host_, "api2/json/" + path) + "include\n" +
                           curl_setting("request", method) + curl_setting("pinnedpubkey", pin_);
    if (!ticket_.empty()) {
        settings += curl_setting("cookie", "PVEAuthCookie=" + percent_encoded(ticket_)) +
                    curl_setting("header", "CSRFPreventionToken: " + csrf_token_);
    }
    for (const auto& [name, value] : fields) {
        settings += curl_setting("data", name + "=" + percent_encoded(value));
    }
    Reply reply = read_reply(CFSGATE_TRY(output_of_curl(settings, host_, limit_)));
    if (reply.status == 200 && reply.body.is_object()) return field(reply.body, {"data"});
    const bool is_login = ticket_.empty() && reply.status == 401;
    if (is_login) return fail(Errno::NoAccess, "root's password on " + host_ + " is another one");
    return fail(Errno::InputOutput, "the web API of " + host_ + ": " + error_in(reply));
}

Result<ProgramOutput> WebMember::run(const Words& words, std::chrono::seconds limit) {
    limit_ = limit;
    return ProgramOutput{0, CFSGATE_TRY(answer(words)), ""};
}

Result<std::string> WebMember::answer(const Words& words) {
    const std::string command = joined(words, " ");
    if (command == "true") return std::string();
    if (command == "date +%s") return std::to_string(std::time(nullptr) + clock_ahead_);
    if (command == "pvecm apiver") return std::string("1\n");
    if (command == "corosync-quorumtool -s") {
        const json status = CFSGATE_TRY(get("cluster/status"));
        const bool has_quorum = std::any_of(status.begin(), status.end(), [](const json& part) {
            return text_field(part, {"type"}) == "cluster" && text_field(part, {"quorate"}) == "1";
        });
        if (has_quorum) return std::string();
        return fail(Errno::NoAccess, host_ + " has no quorum");
    }
    if (words.size() == 2 && words[0] == "cat") return file(words[1]);
    if (words.size() >= 3 && command.starts_with("pvecm addnode ")) {
        CFSGATE_TRY(add_node(words));
        return std::string();
    }
    if (!words.empty() && command.ends_with("pvecm delnode " + words.back())) {
        CFSGATE_TRY(remove_node(words.back()));
        return std::string();
    }
    return fail(Errno::NotSupported, "the web API of " + host_ + " has nothing for: " + command);
}

Result<std::string> WebMember::file(const std::string& path) const {
    const std::string tree = std::string(default_paths::kMountPoint) + "/";
    if (path == tree + "corosync.conf") {
        if (joined_) return joined_->configuration;
        const json information = CFSGATE_TRY(get("cluster/config/join"));
        return corosync_conf_of_web(information, CFSGATE_TRY(get("cluster/config/qdevice")));
    }
    if (path == kRingKey && joined_) return joined_->key;
    if (path == tree + ".vmlist")
        return vmlist_of_web(CFSGATE_TRY(get("cluster/resources?type=vm")));
    if (path == tree + "storage.cfg") return storages_of_web(CFSGATE_TRY(get("storage")));
    if (path == tree + "datacenter.cfg")
        return datacenter_of_web(CFSGATE_TRY(get("cluster/options")));
    return fail(Errno::NotSupported, "the web API of " + host_ + " does not show " + path);
}

/// `words`: pvecm addnode NAME --OPTION VALUE ...
Status WebMember::add_node(const Words& words) {
    Fields fields{{"apiversion", "1"}};
    for (std::size_t i = 3; i + 1 < words.size(); i += 2) {
        fields.emplace_back(field_of(words[i]), words[i + 1]);
        if (words[i].starts_with("--link")) added_address_ = words[i + 1];
    }
    const json added = CFSGATE_TRY(call("POST", "cluster/config/nodes/" + words[2], fields));
    Joined joined;
    joined.key = CFSGATE_TRY(bytes_of_web(text_field(added, {"corosync_authkey"})));
    joined.configuration = CFSGATE_TRY(bytes_of_web(text_field(added, {"corosync_conf"})));
    joined_ = std::move(joined);
    return {};
}

Status WebMember::remove_node(const std::string& name) const {
    const json nodes = CFSGATE_TRY(get("cluster/config/nodes"));
    if (lists_node(nodes, name, added_address_))
        CFSGATE_TRY(call("DELETE", "cluster/config/nodes/" + name));
    return {};
}

}  // namespace cfsgate::clients
