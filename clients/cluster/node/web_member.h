// SPDX-License-Identifier: Apache-2.0
// A member of the original, asked by its web API on port 8006 as root@pam. It answers the programs that a join runs
// there by ssh otherwise, and no others.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "clients/command_process.h"
#include "store/base/json.h"
#include "store/base/result.h"

namespace cfsgate::clients {

class WebMember {
public:
    /// `fingerprint`: of the server's certificate, SHA-256; where it is empty, whoever runs the command is asked
    /// whether the one that the server shows is right. Asks for the password too, and sends nothing before the
    /// server is known.
    /// Errors: NoAccess, where the certificate is another one, or the login fails; what curl says.
    static Result<WebMember> log_in(const std::string& host, const std::string& fingerprint);

    const std::string& host() const { return host_; }

    /// Errors: what the API says; NotSupported for a program that it cannot replace.
    Result<ProgramOutput> run(const std::vector<std::string>& words, std::chrono::seconds limit);

private:
    /// Names and values of a form.
    using Fields = std::vector<std::pair<std::string, std::string>>;

    WebMember(std::string host, std::string pin) : host_(std::move(host)), pin_(std::move(pin)) {}

    /// Returns the field `data` of the answer.
    Result<nlohmann::json> call(const std::string& method, const std::string& path,
                                const Fields& fields = {}) const;
    Result<nlohmann::json> get(const std::string& path) const { return call("GET", path); }
    Status take_ticket(const std::string& password);
    Result<std::string> answer(const std::vector<std::string>& words);
    Result<std::string> file(const std::string& path) const;
    Status add_node(const std::vector<std::string>& words);
    /// Only with the address by which add_node() has put it on the list.
    Status remove_node(const std::string& name) const;

    struct Joined {
        std::string key;
        std::string configuration;
    };

    std::string host_;
    std::string pin_;  ///< of the server's key
    std::string ticket_;
    std::string csrf_token_;
    std::int64_t clock_ahead_ = 0;  ///< seconds
    std::chrono::seconds limit_{30};
    std::string added_address_;     ///< of the new node
    std::optional<Joined> joined_;  ///< once the node is on the list
};

}  // namespace cfsgate::clients
