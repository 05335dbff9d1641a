// SPDX-License-Identifier: Apache-2.0
// Hands a message to the local mail server.
#pragma once

#include <string>
#include <vector>

#include "store/base/result.h"

namespace cfsgate::clients {

/// Both parts may contain any bytes. None of them can add a header or end the message.
struct Mail {
    std::string subject;
    std::vector<std::string> lines;
};

/// Looks in PATH, then in /usr/sbin. Errors: NotFound.
Result<std::string> find_sendmail();

/// Errors: Invalid, unless it is one plain user name or address.
Status check_recipient(const std::string& recipient);

/// The message as sendmail reads it. Errors: those of check_recipient().
Result<std::string> format_mail(const std::string& recipient, const Mail& mail);

/// Success means that the mail server has accepted the message, not that it has arrived.
Status send_mail(const std::string& recipient, const Mail& mail);

}  // namespace cfsgate::clients
