// SPDX-License-Identifier: Apache-2.0
#include "gateway/net/export_rules.h"

#include <algorithm>
#include <string>

#include "store/base/text.h"
#include "store/model/path.h"

namespace cfsgate::gateway {
namespace {

tl::unexpected<Error> invalid(const std::string& what) { return fail(Errno::Invalid, what); }

std::string in_quotes(std::string_view text) { return "\"" + std::string(text) + "\""; }

/// In the one way that the tree's paths are written in.
Result<std::string> parse_private_path(std::string_view text) {
    std::string path;
    for (const auto component : path_components(text)) {
        if (component == "." || component == "..") {
            return invalid(in_quotes(text) + " is not a normalized path");
        }
        path = join_path(path, component);
    }
    if (!is_private_path(path)) {
        return invalid(in_quotes(text) +
                       " is not a private directory such as priv/acme or nodes/n1/priv");
    }
    return path;
}

Status parse_private_paths(std::string_view list, std::vector<std::string>& paths) {
    if (list.empty()) return invalid("private= requires at least one directory");
    while (!list.empty()) paths.push_back(CFSGATE_TRY(parse_private_path(take_until(list, ','))));
    return {};
}

Status parse_squash(std::string_view value, Squash& squash) {
    if (value == "root") {
        squash = Squash::Root;
    } else if (value == "all") {
        squash = Squash::All;
    } else if (value == "none") {
        squash = Squash::None;
    } else {
        return invalid("squash must be root, all or none, not " + in_quotes(value));
    }
    return {};
}

/// Options that a rule may have once at most.
enum class Topic : std::uint8_t { ReadOrWrite, Squash, Ports, Private };

/// One option into the rule; returns what it is about.
Result<Topic> parse_option(std::string_view word, ExportRule& rule) {
    if (word == "ro" || word == "rw") {
        rule.restriction.read_only = word == "ro";
        return Topic::ReadOrWrite;
    }
    if (word == "insecure") {
        rule.high_ports = true;
        return Topic::Ports;
    }
    std::string_view value = word;
    const auto key = take_until(value, '=');
    if (key == "squash") {
        CFSGATE_TRY(parse_squash(value, rule.squash));
        return Topic::Squash;
    }
    if (key == "private") {
        CFSGATE_TRY(parse_private_paths(value, rule.restriction.private_paths));
        return Topic::Private;
    }
    return invalid("unknown option " + in_quotes(word) +
                   "; expected ro, rw, squash=, insecure or private=");
}

Result<Network> parse_network(std::string_view word) {
    const Network network = CFSGATE_TRY(Network::parse(word));
    // A network around it, such as 0.0.0.0/0, is fine: loopback callers do not come by it.
    if (network.address().is_loopback()) {
        return invalid(in_quotes(word) + " is a loopback address and needs no rule: the kernel " +
                       "identifies local clients");
    }
    return network;
}

}  // namespace

Result<ExportRule> parse_export_rule(std::string_view text) {
    const auto words = split_words(text, " \t");
    if (words.empty()) return invalid("an export rule must begin with an address or a network");
    ExportRule rule{.network = CFSGATE_TRY(parse_network(words.front())),
                    .restriction = {.read_only = true, .private_paths = {}}};
    std::vector<Topic> said;
    for (auto word = words.begin() + 1; word != words.end(); ++word) {
        const Topic topic = CFSGATE_TRY(parse_option(*word, rule));
        if (std::find(said.begin(), said.end(), topic) != said.end()) {
            return invalid(in_quotes(*word) + " repeats or contradicts an earlier option");
        }
        said.push_back(topic);
    }
    return rule;
}

const ExportRule* ExportRules::find(const IpAddress& address) const {
    const ExportRule* best = nullptr;
    for (const ExportRule& rule : rules_) {
        if (!rule.network.contains(address)) continue;
        if (best == nullptr || rule.network.prefix_bits() > best->network.prefix_bits()) {
            best = &rule;
        }
    }
    return best;
}

Result<ExportRules> parse_export_rules(const std::vector<std::string>& texts) {
    std::vector<ExportRule> rules;
    for (const std::string& text : texts) {
        auto rule = parse_export_rule(text);
        if (!rule) return fail(Errno::Invalid, "export.allow: " + rule.error().detail);
        rules.push_back(std::move(*rule));
    }
    return ExportRules(std::move(rules));
}

}  // namespace cfsgate::gateway
