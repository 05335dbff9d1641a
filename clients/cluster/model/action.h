// SPDX-License-Identifier: Apache-2.0
// An action is an operation or a procedure, and the node at which it is directed.
#pragma once

#include <concepts>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "clients/cluster/formats/configuration.h"
#include "clients/cluster/model/join.h"
#include "clients/cluster/model/operations.h"

namespace cfsgate::clients {

struct Target {
    enum class Kind : std::uint8_t {
        Local,         ///< the node that runs the command
        Ssh,           ///< another node, or a QNetd server
        JoinEndpoint,  ///< the member through which this node joins
    };
    Kind kind = Kind::Local;
    std::string name = {};                           ///< the node name if known, else as given
    std::map<unsigned, std::string> addresses = {};  ///< by link; empty: `name` is resolved

    static Target member(const ListedNode& node) { return {Kind::Ssh, node.name, node.addresses}; }
    static Target host(std::string name) { return {Kind::Ssh, std::move(name)}; }
    static Target endpoint(std::string name) { return {Kind::JoinEndpoint, std::move(name)}; }

    friend bool operator==(const Target&, const Target&) = default;
};

// Procedures wait or involve several nodes. The executor performs them (executor/procedures.h).

/// Distributes corosync.conf in a running cluster, and waits until every online member has loaded it.
struct ChangeConfiguration {
    std::string text;
};
/// The same under the configuration lock. Fails unless the cluster file system still has `wrong`.
struct RepairConfiguration {
    std::string wrong;
    std::string text;
};
/// Distributes an earlier corosync.conf with a new version. Partitioned members receive it over SSH.
/// Without quorum, it changes nothing unless can_restore_without_quorum() allows it.
struct RestoreConfiguration {
    std::string text;
    std::vector<Target> others;  ///< the members that were online
    bool had_qdevice_vote = false;
};
/// Waits until these nodes are online after a key rotation, and reloads corosync on those that are not.
struct AwaitRing {
    std::vector<Target> nodes;
};
/// Waits until this node and `nodes` all reach each other on these links.
struct AwaitLinks {
    std::vector<Target> nodes;
    std::set<unsigned> links;
};
/// Waits until the QDevice votes for all of `voters`.
struct AwaitDevice {
    std::vector<Target> voters = {Target()};
    /// In a rollback: each is first tried on all of them. Only the votes decide the result.
    std::vector<NodeOperation> revival = {};
    /// Their corosync-qdevice has just been restarted. Otherwise they had the vote before a change
    /// that can stop it, so the next vote seen may be the old one.
    bool is_restarted = false;
};
/// Waits until this node is a quorate member and in sync, and `others` are online.
struct AwaitMember {
    std::vector<std::string> others = {};
    /// A config version that another member runs. With an older one, quorum lasts only until
    /// corosync meets that member and exits.
    std::uint64_t version = 0;
    /// A member's version is unknown. If this node has quorum alone, it waits a while to meet one.
    bool has_unchecked_member = false;
};

/// Has the target, a QNetd server, issue a certificate, and installs it on this node.
struct IssueQDeviceCertificate {
    std::string cluster;
};
/// Copies this node's QDevice certificate to the target.
struct CopyQDeviceCertificate {};
/// Saves this node's QDevice certificate and this corosync.conf; see formats/saved_qdevice.h.
struct SaveQDevice {
    std::string configuration;
};
/// Installs the certificate of SaveQDevice on the target.
struct InstallSavedQDeviceCertificate {};

// The target of these is the join endpoint.

/// Adds this node to the node list, unless it is listed already. The response is the join grant.
struct AddMember {
    NewMember member;
    Admission admission = Admission::NewNode;
};
/// Undoes AddMember. Leaves a node of the same name with another address alone.
struct RemoveMember {
    NewMember member;
};
/// Gives this node `member.votes` votes. If the member then restores a suspended QDevice but cannot
/// reach this node over SSH, also starts corosync-qdevice here.
struct GrantVotes {
    NewMember member;
};
/// Ends a rollback. Fails if the member could not restore the QDevice that it had suspended.
struct ConfirmQDevice {};
/// Writes the authkey of the join grant on this node.
struct InstallGrantedKey {
    std::string path;
};
/// Writes the corosync.conf of the join grant on this node.
struct InstallGrantedConfiguration {};

using Procedure = std::variant<ChangeConfiguration, RepairConfiguration, RestoreConfiguration,
                               AwaitRing, AwaitLinks, AwaitDevice, AwaitMember,
                               IssueQDeviceCertificate, CopyQDeviceCertificate, SaveQDevice,
                               InstallSavedQDeviceCertificate, AddMember, RemoveMember, GrantVotes,
                               ConfirmQDevice, InstallGrantedKey, InstallGrantedConfiguration>;

template <class T, class Variant>
inline constexpr bool kIsAlternative = false;
template <class T, class... Alternatives>
inline constexpr bool kIsAlternative<T, std::variant<Alternatives...>> =
    (std::same_as<T, Alternatives> || ...);

template <class T>
concept ActionType = kIsAlternative<T, NodeOperation> || kIsAlternative<T, Procedure>;

struct Action {
    /// Without a target, the action is local.
    template <ActionType T>
    Action(T local) : Action(Target(), std::move(local)) {}  // NOLINT(google-explicit-constructor)
    template <ActionType T>
    Action(Target at, T task)
        : target(std::move(at)), what(std::in_place_type<Group<T>>, std::move(task)) {}

    // Out of line, because each one expands to code for every alternative.
    Action(const Action& other);
    Action(Action&& other) noexcept;
    Action& operator=(const Action& other);
    Action& operator=(Action&& other) noexcept;
    ~Action();

    /// Null if the action is of another type.
    template <ActionType T>
    const T* as() const {
        const auto* const group = std::get_if<Group<T>>(&what);
        return group == nullptr ? nullptr : std::get_if<T>(group);
    }
    template <ActionType T>
    bool is() const {
        return as<T>() != nullptr;
    }
    /// Calls `visitor` with the operation or procedure.
    template <class Visitor>
    decltype(auto) visit(Visitor&& visitor) const {
        if (const auto* const operation = std::get_if<NodeOperation>(&what)) {
            return std::visit(visitor, *operation);
        }
        return std::visit(visitor, std::get<Procedure>(what));
    }

    Target target;
    std::variant<NodeOperation, Procedure> what;

private:
    template <class T>
    using Group = std::conditional_t<kIsAlternative<T, NodeOperation>, NodeOperation, Procedure>;
};

/// An imperative phrase without secrets, such as "restart corosync on n2".
std::string describe(const Action& action);
/// The systemd unit; "cfsgated" for the daemon, whichever unit runs it.
const char* service_name(Service service);

}  // namespace cfsgate::clients
