// SPDX-License-Identifier: Apache-2.0
#include "clients/instance/reach.h"

#include <array>
#include <string_view>

#include "clients/cli/settings.h"

namespace cfsgate::clients {
namespace {

struct InstanceUseRule {
    std::string_view command;  ///< a full name, or the first word of a group
    InstanceUse use;
    const char* with_switch = nullptr;  ///< the rule applies only if this option is given
    /// If the caller has named a state directory, Reach::Daemon becomes Reach::Store. Without one,
    /// the command must still exit with 3 while the daemon is stopped, as in earlier releases.
    bool reads_named_store = false;
};

/// The first rule that matches applies.
constexpr auto kInstanceUseRules = std::to_array<InstanceUseRule>({
    {"abort", {Reach::Mount, InShadow::Refused}},
    {"acknowledge", {Reach::Store, InShadow::Allowed}},
    {"backup", {Reach::None, InShadow::Allowed}, "check"},
    {"backup", {Reach::Store, InShadow::NeedsCurrent}},
    {"backup-job", {Reach::Store, InShadow::NeedsCurrent}},
    {"cat", {Reach::Store, InShadow::Reads}},
    {"check", {Reach::Store, InShadow::Allowed}},
    {"checkout", {Reach::None, InShadow::Allowed}, "from"},
    {"checkout", {Reach::Daemon, InShadow::Reads}},
    {"choose", {Reach::Files, InShadow::Refused}},
    {"cluster invitations", {Reach::Daemon, InShadow::Refused}},
    {"cluster invite", {Reach::Daemon, InShadow::Refused}},
    {"cluster join-info", {Reach::Daemon, InShadow::Refused}},
    {"cluster keygen", {Reach::None, InShadow::Refused}},
    {"cluster mtunnel", {Reach::Socket, InShadow::Refused}},
    {"cluster networks", {Reach::Daemon, InShadow::Refused}},
    {"cluster nodes", {Reach::Socket, InShadow::Refused}},
    {"cluster probe", {Reach::Daemon, InShadow::Refused}},
    {"cluster qdevice-status", {Reach::Daemon, InShadow::Refused}},
    {"cluster status", {Reach::Daemon, InShadow::Refused}},
    {"cluster updatecerts", {Reach::Daemon, InShadow::Refused}},
    {"cluster", {Reach::Daemon, InShadow::Refused}, "dry-run"},
    {"cluster", {Reach::Host, InShadow::Refused}},
    {"clusterlog", {Reach::Socket, InShadow::Refused}},
    {"confirm", {Reach::Socket, InShadow::Allowed}},
    {"diff", {Reach::Daemon, InShadow::Reads}, "from"},
    {"diff", {Reach::Daemon, InShadow::Reads}, nullptr, true},
    {"doctor", {Reach::Daemon, InShadow::Refused}, "dry-run"},
    {"doctor", {Reach::Host, InShadow::Refused}, "fix"},
    {"doctor", {Reach::Daemon, InShadow::Refused}},
    {"export", {Reach::Store, InShadow::Reads}},
    {"get", {Reach::Store, InShadow::Reads}},
    {"git-export", {Reach::Daemon, InShadow::Reads}},
    {"guests", {Reach::Daemon, InShadow::Refused}},
    {"history purge", {Reach::Socket, InShadow::Allowed}},
    {"history", {Reach::Daemon, InShadow::Reads}, nullptr, true},
    {"import", {Reach::Files, InShadow::Refused}},
    {"log", {Reach::Daemon, InShadow::Reads}},
    {"ls", {Reach::Store, InShadow::Reads}},
    {"merge", {Reach::Socket, InShadow::Refused}},
    {"metrics", {Reach::Socket, InShadow::Allowed}},
    {"mirror", {Reach::Daemon, InShadow::NeedsCurrent}, "once"},
    {"mirror", {Reach::Socket, InShadow::Allowed}},
    {"mkdir", {Reach::Socket, InShadow::Allowed}},
    {"mount-9p", {Reach::Socket, InShadow::Refused}},
    {"mount-nfs", {Reach::None, InShadow::Refused}, "unmount"},
    {"mount-nfs", {Reach::Export, InShadow::Refused}},
    {"mv", {Reach::Socket, InShadow::Allowed}},
    {"nfs clients", {Reach::Socket, InShadow::Allowed}},
    {"nfs", {Reach::Export, InShadow::Allowed}},
    {"put", {Reach::Socket, InShadow::Allowed}},
    {"recover", {Reach::None, InShadow::Allowed}, "extract"},
    {"recover", {Reach::None, InShadow::Allowed}, "install"},
    {"recover", {Reach::None, InShadow::Allowed}, "list"},
    {"recover", {Reach::Files, InShadow::Refused}},
    {"repair", {Reach::Files, InShadow::Allowed}},
    {"restore", {Reach::Socket, InShadow::Allowed}},
    {"rm", {Reach::Socket, InShadow::Allowed}},
    {"search", {Reach::Daemon, InShadow::Reads}},
    {"shadow adopt", {Reach::Files, InShadow::Allowed}},
    {"shadow status", {Reach::Socket, InShadow::Allowed}},
    {"shadow", {Reach::Host, InShadow::Allowed}},
    {"show", {Reach::None, InShadow::Allowed}, "from"},
    {"show", {Reach::Daemon, InShadow::Reads}, nullptr, true},
    {"snapshot", {Reach::Socket, InShadow::Allowed}},
    {"status", {Reach::Socket, InShadow::Allowed}},
    {"sync", {Reach::Socket, InShadow::Allowed}},
    {"top", {Reach::Socket, InShadow::Allowed}},
    {"try", {Reach::Socket, InShadow::Allowed}},
    {"undo", {Reach::Socket, InShadow::Allowed}},
    {"values", {Reach::Socket, InShadow::Refused}},
    {"verify", {Reach::Socket, InShadow::Refused}},
    {"watch", {Reach::Socket, InShadow::Allowed}},
    {"web", {Reach::Daemon, InShadow::Allowed}},
});

}  // namespace

InstanceUse instance_use(const Command& command, const Arguments& arguments) {
    const std::string_view name = command.name;
    const std::string_view group = name.substr(0, name.find(' '));
    for (const InstanceUseRule& rule : kInstanceUseRules) {
        if (rule.command != name && rule.command != group) continue;
        if (rule.with_switch == nullptr || arguments.has({.name = rule.with_switch})) {
            const bool is_named = arguments.source(kStateOption) > Source::ConfigFile;
            return {rule.reads_named_store && is_named ? Reach::Store : rule.use.reach,
                    rule.use.in_shadow};
        }
    }
    return {};
}

}  // namespace cfsgate::clients
