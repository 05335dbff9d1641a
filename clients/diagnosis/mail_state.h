// SPDX-License-Identifier: Apache-2.0
// What `cfsgate notify` remembers between its runs.
//
// The state has two copies, and the one with the higher serial number applies. The copy in /run takes
// the counters of each run, and works on a full disk. The copy on disk keeps a reboot from repeating
// a message or forgetting an end, and works if /run is full. A crash between sending and saving
// repeats one message.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "store/base/fields.h"
#include "store/base/result.h"

namespace cfsgate::clients {

/// All findings with one ID about one node.
struct MailTopic {
    std::string id;
    std::string node;                         ///< empty for this node, whose name can change
    std::vector<std::string> summaries = {};  ///< as last seen
    std::int64_t since = 0;                   ///< seconds since 1970, for display
    std::uint64_t told = 0;                   ///< how many of the findings some node has mailed
    bool is_mailed_here = false;              ///< this node must also mail the end
    bool is_due = false;                      ///< a message about it has yet to be accepted
    std::uint32_t seen = 0;                   ///< runs that had more findings than `told`
    std::uint32_t missed = 0;                 ///< consecutive runs that had none
    std::uint32_t ends = 0;                   ///< how often it has ended

    friend bool operator==(const MailTopic&, const MailTopic&) = default;
    CFSGATE_FIELDS(id, node, summaries, since, told, is_mailed_here, is_due, seen, missed, ends);
};
using MailTopics = std::vector<MailTopic>;

struct MailState {
    std::uint32_t format = 1;
    std::uint64_t serial = 0;
    MailTopics topics;

    CFSGATE_FIELDS(format, serial, topics);
};

/// Errors: Corrupt, also for a newer format.
Result<MailState> parse_mail_state(const std::string& text);

/// Warns of a copy that cannot be read, and deletes it. At worst, open problems are mailed again.
MailState load_mail_state(const std::string& control);

/// Replaces the topics of `state`, and writes nothing if they are unchanged. Fails if neither copy
/// can be written.
Status save_mail_state(const std::string& control, MailState& state, const MailTopics& topics);

}  // namespace cfsgate::clients
