// SPDX-License-Identifier: Apache-2.0
// Decides whether members may return to an earlier corosync.conf while others keep a later one.
//
// Two texts can count votes differently, so each can give quorum to another set of nodes. These
// rules assume the worst: the nodes that lack the restored text all run, and reach each other.
// Nodes are named as in the restored text. A text without a readable node list is never safe.
#pragma once

#include <optional>
#include <string>
#include <vector>

namespace cfsgate::clients {

struct Rollback {
    std::string restored;
    std::vector<std::string> replaced;  ///< the texts that members may run now
    bool had_qdevice_vote = false;      ///< under `restored`
};

/// Whether `nodes` have quorum under the restored text without a QDevice's vote.
bool has_own_majority(const Rollback& rollback, const std::vector<std::string>& nodes);

/// Whether `nodes` have quorum under the restored text if the QDevice votes as it did before.
bool regains_quorum(const Rollback& rollback, const std::vector<std::string>& nodes);

/// Whether giving the restored text to `nodes` alone makes two quorate sides possible that the
/// replaced text rules out.
bool risks_second_quorum(const Rollback& rollback, const std::vector<std::string>& nodes);

/// Of `pending`, the first node that can get the restored text next; none if each is a risk.
/// `done` have that text, and `unsure` may have it.
std::optional<std::string> next_to_restore(const Rollback& rollback, std::vector<std::string> done,
                                           const std::vector<std::string>& unsure,
                                           const std::vector<std::string>& pending);

/// Whether a rollback outside the cluster file system may begin. Unless all members are reachable,
/// the reachable ones must regain quorum by it, and the others must not have quorum beside them
/// under any of the texts. There must also be an order in which no step risks a second quorum.
bool can_restore_without_quorum(const Rollback& rollback,
                                const std::vector<std::string>& reachable);

}  // namespace cfsgate::clients
