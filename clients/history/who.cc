// SPDX-License-Identifier: Apache-2.0
#include "clients/history/who.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>
#include <utility>

#include "clients/cluster/node/member_ssh.h"
#include "clients/cluster/node/ssh.h"
#include "clients/host/command_process.h"
#include "clients/instance/status_client.h"
#include "clients/terminal/listing.h"
#include "store/base/json.h"

namespace cfsgate::clients {
namespace {

using nlohmann::json;
using responses::Record;

constexpr std::chrono::seconds kForOneNode{30};
/// The other node may have records that this one has not, of changes before a state sync. It
/// also returns the records of adjacent pages that fall in the same second.
constexpr std::size_t kMore = 5000;

/// The same change has the same of these on every node.
using ChangeKey = std::pair<std::uint64_t, std::string>;
ChangeKey key_of(const Record& record) { return {record.version, record.path.value_or("")}; }

/// The address under which the others reach it, else its name.
std::string address_of(const responses::Status& status, const std::string& node) {
    for (const responses::Node& known : status.nodes()) {
        if (known.name == node) return known.ip.value_or(node);
    }
    return node;
}

struct LogQuestion {
    std::vector<Record*> records;
    std::int64_t since = INT64_MAX;
    std::int64_t until = 0;
};

/// Empty if it has answered.
std::string ask_node(const SshClient& ssh, const std::string& host, const std::string& path,
                     const LogQuestion& question, std::size_t count) {
    const auto moment = [](std::int64_t time) { return "@" + std::to_string(time); };
    const auto done = ssh.run(host,
                              {"cfsgate", "log", "--json", "--since", moment(question.since),
                               "--until", moment(question.until), "--count", std::to_string(count),
                               "--", quoted(path.empty() ? "/" : path)},
                              kForOneNode);
    if (!done) return done.error().detail;
    const json answer = parse_json(done->output);
    // It ends with 1 as well where a part of its journal cannot be read.
    if (!answer.is_object()) {
        return done->errors.empty()
                   ? "the command failed with exit code " + std::to_string(done->code)
                   : done->errors;
    }
    std::map<ChangeKey, responses::Author> known;
    for (const Record& record : responses::decode<responses::Log>(answer).records) {
        if (record.by) known[key_of(record)] = *record.by;
    }
    for (Record* record : question.records) {
        if (const auto found = known.find(key_of(*record)); found != known.end()) {
            record->by = found->second;
        }
    }
    return "";
}

}  // namespace

std::vector<std::string> ask_who(const Arguments& arguments, const std::string& path,
                                 std::vector<Record>& records) {
    std::map<std::string, LogQuestion> questions;
    for (Record& record : records) {
        if (record.node.value_or(0) == 0 || record.by) continue;
        LogQuestion& question = questions[record.node_name.value_or("")];
        question.records.push_back(&record);
        question.since = std::min(question.since, record.time);
        question.until = std::max(question.until, record.time);
    }
    if (questions.empty()) return {};
    const auto status = ask_status(arguments.control).status;
    const SshClient ssh = load_member_ssh(arguments);
    std::vector<std::string> missing;
    for (const auto& [node, question] : questions) {
        // Its own changes from before this version, or of a time that its journal does not have.
        if (status && status->node == node) continue;
        const std::string host = status ? address_of(*status, node) : node;
        const std::string why = ask_node(ssh, host, path, question, records.size() + kMore);
        if (!why.empty()) missing.push_back("cannot query " + node + " for authors: " + why);
    }
    return missing;
}

}  // namespace cfsgate::clients
