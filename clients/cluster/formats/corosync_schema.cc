// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/formats/corosync_schema.h"

#include <algorithm>
#include <array>
#include <string>

#include "clients/cluster/formats/lists.h"
#include "store/base/numbers.h"
#include "store/base/text.h"

namespace cfsgate::clients {
namespace {

struct SettingGroup {
    std::string_view path;
    std::string_view keys;  ///< separated by spaces
    SettingRule rule;
};

constexpr SettingRule kTextSetting{SettingType::Text, ""};
constexpr SettingRule kNumberSetting{SettingType::Number, ""};

constexpr SettingRule choice_of(std::string_view choices) { return {SettingType::Choice, choices}; }

constexpr std::string_view kLogTargetKeys =
    "debug logfile logfile_priority syslog_facility syslog_priority to_logfile to_stderr to_syslog";
constexpr std::string_view kHeuristicsPath = "quorum.device.heuristics";

// corosync compares most switches with one spelling and treats every other word as "off" or as the
// default. `corosync -t` does not read the QDevice's settings at all. Both need a Choice.
constexpr std::array kSettingGroups = std::to_array<SettingGroup>({
    {"totem",
     "config_version consensus downcheck fail_recv_const heartbeat_failures_allowed hold join "
     "knet_compression_threshold knet_mtu knet_pmtud_interval max_messages max_network_delay merge "
     "miss_count_const netmtu send_join seqno_unchanged_const token token_coefficient "
     "token_retransmit token_retransmits_before_loss_const token_warning version window_size",
     kNumberSetting},
    {"totem",
     "cluster_name crypto_cipher crypto_hash crypto_model ip_dscp ip_version key keyfile "
     "knet_compression_level knet_compression_model",
     kTextSetting},
    {"totem", "secauth", choice_of("on off")},
    {"totem", "block_unlisted_ips cancel_token_hold_on_retransmit clear_node_high_bit",
     choice_of("yes no")},
    {"totem", "link_mode", choice_of("passive active rr")},
    {"totem", "transport", choice_of("knet udp udpu")},
    {"totem.interface",
     "knet_link_priority knet_ping_interval knet_ping_precision knet_ping_timeout knet_pong_count "
     "mcastport ttl",
     kNumberSetting},
    {"totem.interface", "linknumber", choice_of("0 1 2 3 4 5 6 7")},
    {"totem.interface", "bindnetaddr mcastaddr", kTextSetting},
    {"totem.interface", "broadcast", choice_of("yes no")},
    {"totem.interface", "knet_transport", choice_of("udp sctp")},
    {"totem.interface.member", "memberaddr", kTextSetting},
    {"nodelist", "", kTextSetting},
    {"nodelist.node", "nodeid quorum_votes", kNumberSetting},
    {"nodelist.node",
     "name ring0_addr ring1_addr ring2_addr ring3_addr ring4_addr ring5_addr ring6_addr ring7_addr",
     kTextSetting},
    {"quorum", "provider", choice_of("corosync_votequorum")},
    {"quorum", "expected_votes last_man_standing_window leaving_timeout votes", kNumberSetting},
    {"quorum",
     "allow_downscale auto_tie_breaker expected_votes_tracking last_man_standing two_node "
     "wait_for_all",
     choice_of("0 1")},
    {"quorum", "auto_tie_breaker_node", kTextSetting},
    {"quorum.device", "model", choice_of("net")},
    {"quorum.device", "sync_timeout timeout votes", kNumberSetting},
    {"quorum.device", "master_wins", choice_of("0 1")},
    {kHeuristicsPath, "interval sync_timeout timeout", kNumberSetting},
    {kHeuristicsPath, "mode", choice_of("on sync off")},
    {"quorum.device.net", "host tie_breaker", kTextSetting},
    {"quorum.device.net", "connect_timeout port", kNumberSetting},
    {"quorum.device.net", "algorithm", choice_of("ffsplit lms 2nodelms test")},
    {"quorum.device.net", "force_ip_version", choice_of("0 4 6")},
    {"quorum.device.net", "keep_active_partition_tie_breaker", choice_of("on off")},
    {"quorum.device.net", "tls", choice_of("on off required")},
    {"logging", "blackbox fileline function_name timestamp", kTextSetting},
    {"logging", kLogTargetKeys, kTextSetting},
    {"logging.logger_subsys", "subsys", kTextSetting},
    {"logging.logger_subsys", kLogTargetKeys, kTextSetting},
    {"logging.logging_daemon", "name subsys", kTextSetting},
    {"logging.logging_daemon", kLogTargetKeys, kTextSetting},
    {"system",
     "allow_knet_handle_fallback move_to_root_cgroup priority qb_ipc_type sched_rr state_dir",
     kTextSetting},
    {"resources", "watchdog_device", kTextSetting},
    {"resources", "watchdog_timeout", kNumberSetting},
    {"resources.system", "", kTextSetting},
    {"resources.system.load_15min", "max poll_period recovery", kTextSetting},
    {"resources.system.memory_used", "max poll_period recovery", kTextSetting},
    {"nozzle", "ipaddr ipprefix macaddr name", kTextSetting},
    {"uidgid", "gid uid", kTextSetting},
});

}  // namespace

bool is_corosync_section(std::string_view path) {
    return std::ranges::any_of(kSettingGroups,
                               [&](const SettingGroup& group) { return group.path == path; });
}

std::optional<SettingRule> corosync_setting(std::string_view path, std::string_view key) {
    if (path == kHeuristicsPath && key.starts_with("exec_")) return kTextSetting;
    for (const SettingGroup& group : kSettingGroups) {
        if (group.path == path && contains(split_words(group.keys), key)) return group.rule;
    }
    return {};
}

bool satisfies(const SettingRule& rule, std::string_view value) {
    switch (rule.type) {
        case SettingType::Text: return true;
        case SettingType::Choice: return contains(split_words(rule.choices), value);
        case SettingType::Number: break;
    }
    // Proxmox VE compares numbers as text, and increments "09" as text.
    const auto number = parse_number(value);
    return number && std::to_string(*number) == value;
}

}  // namespace cfsgate::clients
