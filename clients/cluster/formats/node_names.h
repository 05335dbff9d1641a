// SPDX-License-Identifier: Apache-2.0
// Files that call a node by its name, and the same texts with another name. No I/O.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace cfsgate::clients {

/// Paths in the tree. The node's own directory is not among them, apart from its key of ssh.
std::vector<std::string> files_calling(const std::string& node);
/// A text of such a file in which the node has another name. Lines without it stay as they are.
std::string with_node_renamed(const std::string& path, const std::string& text,
                              const std::string& from, const std::string& to);

/// The same in /etc/hosts, as a call of sed: names behind the address, also with a domain.
std::vector<std::string> rename_in_hosts(const std::string& from, const std::string& to);
/// Whether the text of /etc/hosts has the name.
bool is_in_hosts(std::string_view hosts, const std::string& node);

/// Whether the name stands anywhere in the text, and not as a part of another one.
bool has_word(std::string_view text, std::string_view name);

}  // namespace cfsgate::clients
