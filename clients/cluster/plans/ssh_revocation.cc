// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/plans/ssh_revocation.h"

#include <algorithm>
#include <set>

#include "clients/cluster/formats/lists.h"
#include "clients/cluster/formats/ssh_keys.h"
#include "clients/cluster/plans/steps.h"
#include "clients/terminal/output.h"

namespace cfsgate::clients {
namespace {

class SshRevocation {
public:
    SshRevocation(const ClusterState& state, const std::vector<std::string>& removed,
                  const SshKeyRecords& records)
        : state_(&state), records_(&records), authorized_(records.shared_authorized_keys) {
        for (const ListedNode& member : state.members()) {
            if (contains(removed, member.name)) continue;
            remaining_.push_back(member.name);
            if (const RootSsh* const ssh = inspected(member.name)) {
                authorized_.append("\n").append(ssh->authorized_keys);
            }
        }
    }

    void revoke_keys_of(const std::string& node) {
        const std::set<std::string> keys = known_keys(node);
        if (keys.empty() && !ssh_keys_in(authorized_).empty()) {
            notes_.push_back("cannot identify root's SSH key of " + node +
                             "; if it has one, delete it from /root/.ssh/authorized_keys on each "
                             "member");
        }
        for (const std::string& key : keys) revoke(node, key);
    }

    void revoke_former_keys() {
        const std::string& node = state_->local.name;
        const std::set<std::string> current = ssh_keys_in(state_->own_facts().ssh.public_keys);
        for (const std::string& key : known_keys(node)) {
            if (!current.contains(key)) revoke("the former " + node, key);
        }
    }

    void add_to(Plan& plan) const {
        const auto position =
            std::find_if_not(plan.steps.begin(), plan.steps.end(),
                             [](const Step& step) { return step.action.is<KeepSnapshot>(); });
        plan.steps.insert(position, steps_.begin(), steps_.end());
        append(plan.notes, notes_);
    }

private:
    const RootSsh* inspected(const std::string& node) const {
        const auto& facts = state_->node(node).facts;
        return facts ? &facts->ssh : nullptr;
    }

    std::set<std::string> known_keys(const std::string& node) const {
        std::set<std::string> keys = ssh_keys_named_for(authorized_, node);
        const auto record = records_->root_keys.find(node);
        if (record != records_->root_keys.end()) keys.merge(ssh_keys_in(record->second));
        return keys;
    }

    /// Why the key has to stay; empty if it can be revoked.
    std::string reason_to_keep(const std::string& key) const {
        std::vector<std::string> users;
        std::vector<std::string> unknown;
        for (const std::string& member : remaining_) {
            const RootSsh* const ssh = inspected(member);
            std::set<std::string> keys = ssh_keys_in(ssh == nullptr ? "" : ssh->public_keys);
            if (keys.empty()) keys = known_keys(member);
            if (keys.contains(key)) users.push_back(member);
            if (keys.empty() && ssh == nullptr) unknown.push_back(member);
        }
        if (!users.empty()) {
            return "it is also root's key on " + joined(users) + "; replace it there, then";
        }
        if (unknown.empty()) return "";
        return "it may also be root's key on " + joined(unknown) + "; if it is not,";
    }

    void revoke(const std::string& node, const std::string& key) {
        std::vector<Step> steps;
        std::vector<std::string> accepting;
        std::vector<std::string> unchecked;
        const bool is_shared = ssh_keys_in(records_->shared_authorized_keys).contains(key);
        if (is_shared) steps.push_back(committed(RevokeSharedSshKey{key, node}));
        for (const std::string& member : remaining_) {
            const RootSsh* const ssh = inspected(member);
            // An unreachable member is assumed to be set up like this node.
            const bool shares = (ssh == nullptr ? state_->own_facts().ssh : *ssh).uses_shared_file;
            if (shares) {
                if (is_shared) accepting.push_back(member);
            } else if (ssh == nullptr) {
                unchecked.push_back(member);
            } else if (ssh_keys_in(ssh->authorized_keys).contains(key)) {
                accepting.push_back(member);
                steps.push_back(committed({state_->target(member), RevokeSshKey{key, node}}));
            }
        }
        const std::string with_key = " with the SSH key " + ssh_key_fingerprint(key);
        const std::string kept = reason_to_keep(key);
        if (kept.empty()) {
            append(steps_, steps);
        } else if (!accepting.empty()) {
            notes_.push_back(node + " can still log in as root on " + joined(accepting) + with_key +
                             ". The key was not revoked because " + kept +
                             " delete it from /root/.ssh/authorized_keys");
        }
        if (!unchecked.empty()) {
            notes_.push_back(node + " may still be able to log in as root on " + joined(unchecked) +
                             with_key +
                             ", because SSH from here failed or the member is offline; check "
                             "/root/.ssh/authorized_keys there");
        }
    }

    const ClusterState* state_;
    const SshKeyRecords* records_;
    std::vector<std::string> remaining_;
    std::string authorized_;  ///< every authorized_keys file that could be read
    std::vector<Step> steps_;
    std::vector<std::string> notes_;
};

}  // namespace

void add_ssh_revocation(const ClusterState& state, const std::vector<std::string>& removed,
                        const SshKeyRecords& records, Plan& plan) {
    SshRevocation revocation(state, removed, records);
    for (const std::string& node : removed) revocation.revoke_keys_of(node);
    revocation.add_to(plan);
}

void add_former_ssh_revocation(const ClusterState& state, const SshKeyRecords& records,
                               Plan& plan) {
    SshRevocation revocation(state, {}, records);
    revocation.revoke_former_keys();
    revocation.add_to(plan);
}

}  // namespace cfsgate::clients
