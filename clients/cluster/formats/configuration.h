// SPDX-License-Identifier: Apache-2.0
// The changes of corosync.conf when a cluster is made, or its members change. No I/O: text in, text out.
// Each new text has a config_version that is higher by one.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "store/base/result.h"
#include "store/model/corosync_conf.h"

namespace cfsgate::clients {

inline constexpr unsigned kLinksMax = 8;  ///< of corosync's knet

struct Link {
    std::string address;  ///< numeric: a name would be resolved anew at each start of corosync
    unsigned priority = 0;
};
/// By their numbers.
using Links = std::map<unsigned, Link>;

struct NewCluster {
    std::string name;
    std::string node;
    std::uint32_t id = 1;
    std::uint32_t votes = 1;
    std::uint32_t token_coefficient = 125;
    Links links;
};
/// The first corosync.conf of a cluster with one node, the same as `pvecm create` writes.
std::string make_configuration(const NewCluster& cluster);

struct NewMember {
    std::string name;
    std::optional<std::uint32_t> id;  ///< none: the lowest that is free
    std::uint32_t votes = 1;  ///< 0 is written out, since corosync takes a missing one for 1
    Links links;
};
/// Errors: Exists, where the name or an address is taken; Invalid, where its links are not those of
/// the cluster, or the text has no node list.
Result<std::string> with_member(std::string_view text, const NewMember& member);
/// Errors: NotFound; Invalid, where it is the last one.
Result<std::string> without_member(std::string_view text, const std::string& name);
Result<std::string> without_members(std::string text, const std::vector<std::string>& names);
/// Errors: NotFound; Invalid, where the quorum device has no votes of its own: as soon as not every
/// node has one vote, corosync would switch it off, and the whole cluster would lose quorum.
Result<std::string> with_votes(std::string_view text, const std::string& name, std::uint32_t votes);

/// Also sets the node's `addresses`, by link. Errors: NotFound; Exists.
Result<std::string> with_name(std::string_view text, const std::string& from, const std::string& to,
                              const std::map<unsigned, std::string>& addresses = {});

// --- Links ---

/// By the names of nodes.
using NodeAddresses = std::map<std::string, std::string>;
/// Errors: Exists, where the link or an address is taken; NotFound for a node; Invalid, where a node gets no
/// address.
Result<std::string> with_link(std::string_view text, unsigned number,
                              const NodeAddresses& addresses, unsigned priority);
/// The same with the settings that the link had before.
Result<std::string> with_link(std::string_view text, unsigned number,
                              const NodeAddresses& addresses, const ConfSection& settings);
/// Errors: NotFound; Invalid, where it is the last one.
Result<std::string> without_link(std::string_view text, unsigned number);
/// Errors: NotFound.
Result<std::string> with_priority(std::string_view text, unsigned number, unsigned priority);
/// 0 where none is given, as in corosync.
unsigned link_priority(std::string_view text, unsigned number);
/// The link's section, with its port, transport, times and priority; one without them if there is none.
ConfSection link_settings(std::string_view text, unsigned number);

// --- Other changes ---

/// A device for the votes of a network's other end: corosync-qnetd on that host.
struct QuorumDevice {
    std::string host;
    std::string algorithm;  ///< ffsplit or lms
    std::uint32_t votes = 1;
};
/// Errors: Exists.
Result<std::string> with_device(std::string_view text, const QuorumDevice& device);
/// Errors: NotFound.
Result<std::string> without_device(std::string_view text);
/// The same text with this config_version, to take a change back.
Result<std::string> with_config_version(std::string_view text, std::uint64_t version);

struct ListedNode {
    std::string name;  ///< or its address on link 0, where it has none
    std::uint32_t id = 0;
    std::uint32_t votes = 1;
    std::map<unsigned, std::string> addresses;  ///< by link
};
std::vector<ListedNode> members_of(const ConfSection& configuration);
/// All numbers of links that they have.
std::set<unsigned> links_in(const std::vector<ListedNode>& members);
/// Null where there is none of this name.
const ListedNode* find_member(const std::vector<ListedNode>& members, std::string_view name);

/// Letters, digits and inner hyphens. `most`: 15 for a cluster's name.
bool is_name(std::string_view text, std::size_t most = 63);

}  // namespace cfsgate::clients
