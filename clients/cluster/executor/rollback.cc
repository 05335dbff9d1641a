// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/executor/rollback.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "clients/cluster/executor/member_survey.h"
#include "clients/cluster/executor/procedures.h"
#include "clients/cluster/executor/reconfiguration.h"
#include "clients/cluster/formats/lists.h"
#include "clients/cluster/model/qdevice_rules.h"
#include "clients/cluster/model/rollback_rules.h"
#include "clients/terminal/output.h"
#include "store/base/default_paths.h"

namespace cfsgate::clients {
namespace {

constexpr const char* kRepeatLater =
    "; when the cluster has quorum again, repeat or reverse the command";
constexpr const char* kStoreLater =
    "; when the cluster has quorum again, run 'cfsgate doctor --fix' on ";

using MemberNames = std::vector<std::string>;

std::string unsafe_on(const MemberNames& skipped) {
    return "a rollback on " + joined(skipped) + " is not safe without the members that failed";
}

class ConfigurationRollback {
public:
    ConfigurationRollback(Environment& environment, const RestoreConfiguration& restore,
                          std::string self, Rollback rollback, std::uint64_t version)
        : environment_(environment),
          local_(environment.local()),
          self_(std::move(self)),
          rollback_(std::move(rollback)),
          version_(version),
          original_version_(config_version_of(restore.text).value_or(0)) {
        for (const Target& other : restore.others) were_online_.push_back(other.name);
    }

    Status run() {
        const MemberNames ring = CFSGATE_TRY(connected_members());
        const bool is_stored = CFSGATE_TRY(may_store(ring)) && try_to_store();
        Status done = is_stored ? finish_stored(ring) : restore_outside_tree();
        if (is_stored || !done_.empty()) report_offline_members();
        return done;
    }

private:
    /// Storing gives the text to `ring` at once. That can free a QDevice's vote for the members that
    /// miss it, or make quorum depend on lost members to which it cannot be given safely.
    Result<bool> may_store(const MemberNames& ring) {
        if (risks_second_quorum(rollback_, ring)) return false;
        const auto is_connected = [&](const std::string& name) { return contains(ring, name); };
        if (std::ranges::all_of(were_online_, is_connected) || regains_quorum(rollback_, ring))
            return true;
        return can_restore_without_quorum(rollback_, CFSGATE_TRY(reachable_members()));
    }

    /// A write that reports an error may have taken effect all the same.
    bool try_to_store() {
        if (local_.perform(StoreConfiguration{rollback_.restored})) return true;
        const auto stored = local_.tree().read("corosync.conf");
        return stored && *stored == rollback_.restored;
    }

    /// The members of `ring` may have the text already.
    Status finish_stored(const MemberNames& ring) {
        CommandClock& clock = environment_.clock();
        const auto is_slow = [&] { return obstacle(were_online_, version_); };
        if (wait_until(clock, kAutomaticReloadTimeout, is_slow).empty()) return {};
        MemberNames members = were_online_;
        members.push_back(self_);
        const MemberNames skipped = install_in_safe_order(members, ring);
        wait_until(clock, kReloadTimeout, [&] { return obstacle(done_, original_version_); });
        const std::string left = obstacle({}, original_version_);
        if (left.empty()) return {};
        return fail(Errno::TimedOut, skipped.empty() ? left : left + "; " + unsafe_on(skipped));
    }

    Status restore_outside_tree() {
        const MemberNames reachable = CFSGATE_TRY(reachable_members());
        MemberNames others;
        for (const ListedNode& member : members_in(rollback_.restored)) {
            if (!contains(reachable, member.name)) others.push_back(member.name);
        }
        if (!can_restore_without_quorum(rollback_, reachable)) {
            return fail(Errno::TimedOut,
                        (others.empty() ? "a rollback could give quorum to two partitions"
                                        : "this node cannot reach " + joined(others) +
                                              ", and a rollback without them is not safe") +
                            ", so corosync.conf stays as it is" + kRepeatLater);
        }
        const MemberNames skipped = install_in_safe_order(reachable, {});
        if (!contains(done_, self_)) {
            return fail(Errno::InputOutput,
                        (skipped.empty() ? "cannot restore corosync.conf on this node"
                                         : unsafe_on(skipped)) +
                            (done_.empty() ? kRepeatLater : kStoreLater + done_.front()));
        }
        // Quorum may depend on a QDevice that the failed text has stopped or misdirected. The wait
        // below shows whether the restarts worked.
        for (const std::string& name : has_qdevice(rollback_.restored) ? done_ : MemberNames()) {
            [[maybe_unused]] const auto restarted = perform(name, RestartService{Service::QDevice});
        }
        wait_until(environment_.clock(), kReloadTimeout, [&] { return absence(done_); });
        const DaemonStatus status = CFSGATE_TRY(local_.daemon_status());
        if (status.in_sync) return store();
        const bool needs_qdevice = !others.empty() && !has_own_majority(rollback_, reachable);
        if (!status.quorate && needs_qdevice && done_.size() == reachable.size()) return withdraw();
        return fail(Errno::TimedOut, "the previous corosync.conf runs on " + joined(done_) +
                                         ", but has not brought quorum back" + kStoreLater + self_);
    }

    /// This node and the members that it is connected to at this moment.
    Result<MemberNames> connected_members() const {
        const DaemonStatus status = CFSGATE_TRY(local_.daemon_status());
        // The daemon names the members as the stored text does, and a change may have renamed one.
        const std::vector<ListedNode> stored = members_in(rollback_.replaced.front());
        MemberNames ring;
        for (const ListedNode& member : members_in(rollback_.restored)) {
            const auto same = std::ranges::find(stored, member.id, &ListedNode::id);
            const std::string& name =
                member.id == 0 || same == stored.end() ? member.name : same->name;
            if (member.name == self_ || contains(status.online, name) ||
                contains(status.connected, name))
                ring.push_back(member.name);
        }
        return ring;
    }

    /// The members of this cluster that are connected or answer over SSH. This node is the last.
    Result<MemberNames> reachable_members() {
        if (find_member(members_in(rollback_.restored), self_) == nullptr)
            return fail(Errno::NotFound, "the previous corosync.conf does not list " + self_);
        const Survey survey =
            survey_members(environment_, other_members_in(rollback_.restored, self_));
        const auto found = newest_first(self_, rollback_.restored, survey);
        for (const SurveyedConfiguration& one : found) {
            if (one.version < version_ || one.text == rollback_.restored) continue;
            return fail(Errno::Busy, one.member->name + " has the newer config version " +
                                         std::to_string(one.version) +
                                         ", so corosync.conf stays as it is" + kRepeatLater);
        }
        const MemberNames ring = CFSGATE_TRY(connected_members());
        MemberNames names;
        for (const SurveyedMember& member : survey) {
            const bool is_member =
                contains(were_online_, member.name) ||
                std::ranges::count(found, &member, &SurveyedConfiguration::member) > 0;
            if (contains(ring, member.name) || (member.files && is_member))
                names.push_back(member.name);
        }
        names.push_back(self_);
        return names;
    }

    /// A member can be lost at any moment, so every state on the way must be safe to remain in.
    /// `unsure` may have the restored text. Returns the members for which it would not be safe.
    MemberNames install_in_safe_order(MemberNames pending, MemberNames unsure) {
        while (const auto next = next_to_restore(rollback_, done_, unsure, pending)) {
            std::erase(pending, *next);
            const Status installed = install(*next, rollback_.restored);
            (installed ? done_ : unsure).push_back(*next);
            if (installed) continue;
            environment_.report("Warning: cannot restore corosync.conf on " + *next + ": " +
                                installed.error().detail);
        }
        return pending;
    }

    /// Succeeds if the node's corosync cannot count votes by a replaced text any more.
    Status install(const std::string& name, const std::string& text) {
        constexpr int kAttempts = 3;  // corosync refuses a reload while it forms a membership
        CFSGATE_TRY(perform(name, WriteHostFile{default_paths::kCorosyncConf, text}));
        for (int attempt = 1;; ++attempt) {
            Status reloaded = perform(name, ReloadCorosync{});
            if (reloaded) return {};
            const NodeFacts facts =
                CFSGATE_TRY(name == self_ ? local_.inspect() : remote(name)->inspect());
            // A corosync that rejects every reload still has the original version.
            if (facts.corosync == Health::Down || facts.config_version == original_version_)
                return {};
            if (attempt == kAttempts) return reloaded;
            environment_.clock().sleep(std::chrono::seconds(1));
        }
    }

    Status store() {
        const std::string stored = CFSGATE_TRY(local_.tree().read("corosync.conf"));
        // The state sync may have brought a later version.
        const std::uint64_t least = config_version_of(stored).value_or(0) + 1;
        return run_procedure(environment_, ChangeConfiguration{CFSGATE_TRY(with_config_version(
                                               rollback_.restored, std::max(version_, least)))});
    }

    /// The QDevice may vote for the other members. They then keep the stored text, and these nodes
    /// must have it too when they rejoin.
    Status withdraw() {
        for (; !done_.empty(); done_.pop_back())
            CFSGATE_TRY(install(done_.back(), rollback_.replaced.front()));
        return fail(Errno::TimedOut,
                    std::string("this node has no quorum with either version, so the change stays "
                                "in effect") +
                        kRepeatLater);
    }

    /// Why this node is not in sync with all of `members`; empty if it is.
    std::string absence(const MemberNames& members) const {
        const auto status = local_.daemon_status();
        if (!status) return status.error().detail;
        if (!status->in_sync) return "this node has no quorum";
        for (const std::string& name : members) {
            if (!contains(status->online, name)) return name + " is offline";
        }
        return "";
    }

    /// The same, or an online member that runs neither the restored version nor `tolerated`.
    std::string obstacle(const MemberNames& members, std::uint64_t tolerated) const {
        if (std::string absent = absence(members); !absent.empty()) return absent;
        const auto status = local_.daemon_status();
        return status ? outdated_member(environment_, *status, version_, tolerated)
                      : status.error().detail;
    }

    /// Only cfsgate announces its version, and only its hosts run `cluster catch-up`.
    void report_offline_members() const {
        const auto status = local_.daemon_status();
        const auto announced = local_.announced_versions();
        for (const ListedNode& member : other_members_in(rollback_.restored, self_)) {
            if (status && contains(status->online, member.name)) continue;
            std::string text =
                " has missed the rollback, and fetches it over SSH when its corosync starts";
            if (contains(done_, member.name)) {
                text =
                    " has the previous corosync.conf, but has not rejoined; see 'cfsgate doctor' "
                    "there";
            } else if (announced.contains(member.name)) {
                text += "; if it does not rejoin, restart corosync there";
            } else {
                text += std::string(", unless it runs pmxcfs; in that case, copy ") +
                        default_paths::kCorosyncConf + " to it and restart corosync there";
            }
            environment_.report("Warning: " + member.name + text);
        }
    }

    std::unique_ptr<Node> remote(const std::string& name) const {
        ClusterState restored;
        restored.configuration = rollback_.restored;
        return environment_.remote(restored.target(name));
    }

    Status perform(const std::string& name, const NodeOperation& operation) const {
        CFSGATE_TRY(name == self_ ? local_.perform(operation) : remote(name)->perform(operation));
        return {};
    }

    Environment& environment_;
    LocalNode& local_;
    std::string self_;
    Rollback rollback_;
    std::uint64_t version_;  ///< of the restored text
    std::uint64_t original_version_;
    MemberNames were_online_;  ///< when the command began
    MemberNames done_;         ///< the nodes on which install() has put the restored text
};

}  // namespace

Status roll_back_configuration(Environment& environment, const RestoreConfiguration& restore) {
    LocalNode& local = environment.local();
    const DaemonStatus status = CFSGATE_TRY(local.daemon_status());
    Rollback rollback;
    rollback.had_qdevice_vote = restore.had_qdevice_vote;
    // The own file is the newer one after an earlier rollback without quorum.
    rollback.replaced.push_back(CFSGATE_TRY(local.tree().read("corosync.conf")));
    rollback.replaced.push_back(CFSGATE_TRY(local.own_configuration()));
    std::uint64_t version = 0;
    for (const std::string& text : rollback.replaced) {
        const auto number = config_version_of(text);
        if (!number) return fail(Errno::Invalid, "corosync.conf is missing or has no version");
        version = std::max(version, *number + 1);
    }
    rollback.restored = CFSGATE_TRY(with_config_version(restore.text, version));
    return ConfigurationRollback(environment, restore, status.node, std::move(rollback), version)
        .run();
}

}  // namespace cfsgate::clients
