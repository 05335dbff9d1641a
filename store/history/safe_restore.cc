// SPDX-License-Identifier: Apache-2.0
#include "store/history/safe_restore.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "store/model/path.h"
#include "store/model/path_class.h"
#include "store/tree/file_text.h"

namespace cfsgate::store {
namespace {

using KeyGroup = std::vector<std::string>;

constexpr const char* kAuthorityKey = "priv/pve-root-ca.key";
constexpr const char* kPreviousTicketKey = "authkey.pub.old";

bool is_signed_by_authority(const KeyGroup& group) {
    return !group.empty() && group.front().ends_with("/pve-ssl.key");
}

std::set<std::string> rewritten_paths(const RestorePlan& plan) {
    std::set<std::string> paths;
    for (const Operation& operation : plan.operations) {
        if (std::holds_alternative<SetMtime>(operation)) continue;
        paths.insert(store::describe(operation).path);
        if (const auto* rename = std::get_if<Rename>(&operation)) paths.insert(rename->target);
    }
    return paths;
}

class SafeRestore {
public:
    SafeRestore(const ReadView& now, const ReadView& then, RestoreRequest request,
                const RestoreRules& rules)
        : now_(now), then_(then), request_(std::move(request)), rules_(rules) {
        request_.path = normalized_path(request_.path);
    }

    Result<RestorePlan> run() {
        if (const auto purged = CFSGATE_TRY(purged_partner(request_.path))) {
            return fail(Errno::Invalid, "cannot restore " + request_.path + " without " + *purged +
                                            ", whose content has been purged");
        }
        RestoreRequest request = request_;
        request.leave_alone = [this](const std::string& path, bool is_file) {
            return reason_to_leave(path, is_file);
        };
        RestorePlan plan = CFSGATE_TRY(plan_restore(now_, then_, request));
        for (const std::string& path : CFSGATE_TRY(partners_outside(plan))) {
            if (!CFSGATE_TRY(file_text(then_, path))) continue;
            const RestorePlan more = CFSGATE_TRY(
                plan_restore(now_, then_, {.path = path, .is_purged = request_.is_purged}));
            plan.operations.insert(plan.operations.end(), more.operations.begin(),
                                   more.operations.end());
            plan.left.insert(plan.left.end(), more.left.begin(), more.left.end());
        }
        return plan;
    }

private:
    using Reason = std::optional<std::string>;

    Result<Reason> reason_to_leave(const std::string& path, bool is_file) const {
        const bool is_ignored = rules_.omitted.contains(path);
        if (!is_ignored && (!is_file || classify_path(path) != PathClass::Credentials)) {
            return Reason();
        }
        const auto is = CFSGATE_TRY(file_text(now_, path));
        const auto was = CFSGATE_TRY(file_text(then_, path));
        const auto unless_same = [&](const char* why) { return Reason(is == was ? "" : why); };
        if (is_ignored) return unless_same(is_temporary_name(path) ? "" : "runtime state");
        if (path == kPreviousTicketKey) return unless_same("it is restored only by name");
        if (const auto purged = CFSGATE_TRY(purged_partner(path))) {
            return Reason(is == was ? "" : "it belongs to " + *purged + ", which has been purged");
        }
        if (rules_.credentials) return Reason();
        if (is) {
            return unless_same(was ? "a credential that has changed; --credentials restores it"
                                   : "a newer credential; --credentials deletes it");
        }
        KeyGroup group = key_files_of(path);
        if (is_signed_by_authority(group)) group.emplace_back(kAuthorityKey);
        for (const std::string& partner : group) {
            const auto kept = CFSGATE_TRY(file_text(now_, partner));
            if (!kept || kept == CFSGATE_TRY(file_text(then_, partner))) continue;
            return Reason("it does not match the current " + partner +
                          "; --credentials restores both");
        }
        return Reason();
    }

    /// Another member of the path's group that would have to change, but cannot be restored.
    Result<Reason> purged_partner(const std::string& path) const {
        for (const std::string& partner : key_files_of(path)) {
            const auto number = then_.resolve(partner);
            if (partner == path || !number || !request_.is_purged) continue;
            const Inode was = CFSGATE_TRY(then_.inode(*number));
            if (request_.is_purged(was)) return Reason(partner);
        }
        return Reason();
    }

    Result<std::set<std::string>> partners_outside(const RestorePlan& plan) const {
        std::set<std::string> partners;
        for (const std::string& path : rewritten_paths(plan)) {
            for (std::string& partner : key_files_of(path)) partners.insert(std::move(partner));
        }
        const auto is = CFSGATE_TRY(file_text(now_, kAuthorityKey));
        const bool replaces_authority = partners.contains(kAuthorityKey) && is &&
                                        is != CFSGATE_TRY(file_text(then_, kAuthorityKey));
        if (const auto nodes = then_.resolve("nodes"); nodes && replaces_authority) {
            CFSGATE_TRY(then_.headers(*nodes, kRootInode, [&](const Inode& node) {
                if (!now_.resolve("nodes/" + node.name)) return true;
                for (std::string& file : key_files_of("nodes/" + node.name + "/pve-ssl.key")) {
                    partners.insert(std::move(file));
                }
                return true;
            }));
        }
        std::erase_if(partners, [&](const auto& path) { return is_within(path, request_.path); });
        return partners;
    }

    const ReadView& now_;
    const ReadView& then_;
    RestoreRequest request_;
    const RestoreRules& rules_;
};

}  // namespace

KeyGroup key_files_of(const std::string& path) {
    std::vector<KeyGroup> groups{{kAuthorityKey, "pve-root-ca.pem"},
                                 {"priv/authkey.key", "authkey.pub"}};
    if (const auto names = path_components(path); names.size() == 3 && names[0] == "nodes") {
        const std::string node = "nodes/" + std::string(names[1]) + "/";
        groups.push_back({node + "pve-ssl.key", node + "pve-ssl.pem"});
        groups.push_back({node + "pveproxy-ssl.key", node + "pveproxy-ssl.pem"});
    }
    for (KeyGroup& group : groups) {
        if (std::find(group.begin(), group.end(), path) != group.end()) return std::move(group);
    }
    return {};
}

Result<RestorePlan> plan_safe_restore(const ReadView& now, const ReadView& then,
                                      RestoreRequest request, const RestoreRules& rules) {
    return SafeRestore(now, then, std::move(request), rules).run();
}

}  // namespace cfsgate::store
