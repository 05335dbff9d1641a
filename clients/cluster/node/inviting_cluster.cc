// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/node/inviting_cluster.h"

#include <algorithm>
#include <ctime>
#include <string_view>
#include <utility>

#include "clients/curl.h"
#include "clients/text/json_fields.h"
#include "store/base/base64.h"
#include "store/base/numbers.h"

namespace cfsgate::clients {
namespace {

using nlohmann::json;

/// Never reached: curl ends by itself before.
constexpr std::chrono::seconds kForCertificates{30};
constexpr unsigned kDone = 200;
constexpr unsigned kRefused = 403;
constexpr unsigned kNotNow = 503;  ///< without quorum

struct HttpAnswer {
    unsigned status = 0;
    std::string body;
};

/// Errors: TryAgain, if no answer has come. A member that loses its power is given up after 20 seconds.
Result<HttpAnswer> post(const std::string& url, const std::string& options,
                        std::chrono::seconds limit) {
    const std::string all = curl_setting("url", url) + options +
                            "insecure\nnoproxy = \"*\"\nconnect-timeout = 5\nkeepalive-time = 2\n"
                            "silent\nshow-error\nwrite-out = \"%{http_code}\"\n";
    const ProgramOutput asked = CFSGATE_TRY(read_program({"curl", "--config", "-"}, limit, all));
    constexpr std::size_t kDigits = 3;
    if (asked.code != 0 || asked.output.size() < kDigits) {
        return fail(Errno::TryAgain, asked.errors.substr(0, asked.errors.find('\n')));
    }
    const std::size_t end = asked.output.size() - kDigits;
    const auto status = parse_number(std::string_view(asked.output).substr(end));
    return HttpAnswer{static_cast<unsigned>(status.value_or(0)), asked.output.substr(0, end)};
}

std::string line_of(std::string text) {
    text.resize(std::min(text.find('\n'), text.size()));
    return text;
}

}  // namespace

Result<std::string> InvitingCluster::find_key_of(const std::string& member) const {
    const HttpAnswer shown = CFSGATE_TRY(post("https://" + member + "/certificates",
                                              "data = \"\"\nmax-time = 10\n", kForCertificates));
    const json certificates = json::parse(shown.body, nullptr, false);
    const std::string authority = text_field(certificates, {"authority"});
    const std::string own = text_field(certificates, {"member"});
    if (certificate_pin(authority).value_or("") != invitation_.pin) {
        return fail(Errno::TryAgain,
                    "it is no member of " + invitation_.cluster +
                        ", or the cluster has another authority since the invitation was made");
    }
    if (!is_certified_by(authority, own, std::time(nullptr)).value_or(false)) {
        return fail(Errno::TryAgain,
                    "its certificate is not good; run there: cfsgate cluster updatecerts");
    }
    return certificate_pin(own);
}

Result<ProgramOutput> InvitingCluster::run_on(const std::string& member,
                                              const std::vector<std::string>& words,
                                              std::chrono::seconds limit) {
    if (member_key_.empty()) member_key_ = CFSGATE_TRY(find_key_of(member));
    const std::string options =
        curl_setting("pinnedpubkey", member_key_) +
        curl_setting("header", "Authorization: Bearer " + invitation_.secret) +
        curl_setting("data", json(words).dump());
    const HttpAnswer answer = CFSGATE_TRY(post("https://" + member + "/run", options, limit));
    if (answer.status == kNotNow) return fail(Errno::TryAgain, line_of(answer.body));
    if (answer.status == kRefused) return fail(Errno::NoAccess, line_of(answer.body));
    if (answer.status != kDone) return fail(Errno::InputOutput, line_of(answer.body));
    const json done = json::parse(answer.body, nullptr, false);
    std::string output = CFSGATE_TRY(decode_base64(text_field(done, {"output"})));
    return ProgramOutput{static_cast<int>(number_field(done, {"code"}).value_or(1)),
                         std::move(output), text_field(done, {"errors"})};
}

Result<ProgramOutput> InvitingCluster::run(const std::vector<std::string>& words,
                                           std::chrono::seconds limit) {
    std::string failures;
    for (std::size_t tries = 0; tries < invitation_.members.size(); ++tries) {
        const std::string& member = invitation_.members[current_];
        auto done = run_on(member, words, limit);
        if (done || done.error().code != Errno::TryAgain) return done;
        failures += (failures.empty() ? "" : "; ") + member + ": " + done.error().detail;
        current_ = (current_ + 1) % invitation_.members.size();
        member_key_.clear();
    }
    return fail(Errno::InputOutput,
                "no member answers the invitation; was it used or taken back? " + failures);
}

}  // namespace cfsgate::clients
