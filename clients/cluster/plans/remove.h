// SPDX-License-Identifier: Apache-2.0
// Plans the removal of permanently lost nodes from the node list and from all files that name them.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "clients/cluster/formats/guests.h"
#include "clients/cluster/model/cluster_state.h"
#include "clients/cluster/model/plan.h"

namespace cfsgate::clients {

/// The traces of nodes in the tree.
struct Traces {
    std::map<std::string, std::vector<Guest>> guests;  ///< by the names of the nodes
    std::map<std::string, std::string> files;  ///< texts of files_that_name_nodes(), by path
    std::vector<std::string> directories;      ///< names of the nodes that have nodes/NODE
};
std::vector<std::string> files_that_name_nodes();
/// Such a file's text without the node. Sections that are about this node alone go.
std::string without_node(const std::string& path, const std::string& text, const std::string& node);

/// `new_key`: the new authkey, to replace the keys that the nodes know; none: they are kept.
Plan plan_remove(const ClusterState& state, const std::vector<std::string>& nodes,
                 const Traces& traces, const std::optional<std::string>& new_key);

}  // namespace cfsgate::clients
