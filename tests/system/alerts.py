# SPDX-License-Identifier: Apache-2.0
"""The cases for the alert rules in etc/prometheus, as promtool reads them.

Each alert is fired by one node alone: n1 is well, n2 has the values that are named here. So a rule that mixes nodes
up fires for both or for none.
"""
import json

WELL = {
    'up{job="cfsgate"}': 1,
    "cfsgate_quorate": 1,
    "cfsgate_votes": 3,
    "cfsgate_votes_expected": 3,
    "cfsgate_nodes_that_may_fail": 1,
    "cfsgate_quorum_device_alive": 1,
    'cfsgate_link_up{node="n3",link="0"}': 1,
    'cfsgate_link_up{node="n3",link="1"}': 1,
    'cfsgate_node_online{node="n3"}': 1,
    "cfsgate_corosync_conf_applied": 1,
    "cfsgate_group_synced": 1,
    "cfsgate_verification_equal": 1,
    "cfsgate_unmerged_forks": 0,
    "cfsgate_store_failed": 0,
    "cfsgate_store_trouble": 0,
    "cfsgate_mount_answers": 1,
    "cfsgate_changes_timed_out_total": 0,
    "cfsgate_apply_lag_seconds": 0,
    "cfsgate_flush_duration_seconds_sum": "0+0.01x60",
    "cfsgate_flush_duration_seconds_count": "0+1x60",
    "cfsgate_tree_bytes": 10,
    "cfsgate_tree_bytes_limit": 100,
    "cfsgate_tree_entries": 10,
    "cfsgate_tree_entries_limit": 100,
    'cfsgate_certificate_end_seconds{path="pve-root-ca.pem"}': 30 * 86400,
    "cfsgate_time_seconds": "0+15x60",
    "cfsgate_internal_errors_total": 0,
    "cfsgate_backup_time_seconds": 0,
    "cfsgate_notices": 0,
    "cfsgate_start_time_seconds": -86400,
}

# What is wrong with n2: the alerts that fire then.
CASES = [
    ({}, []),
    ({'up{job="cfsgate"}': 0}, ["CfsgateDown"]),
    ({"cfsgate_quorate": 0, "cfsgate_votes": 1, "cfsgate_nodes_that_may_fail": 0,
      "cfsgate_group_synced": 0}, ["CfsgateNoQuorum"]),
    # One of four is away: another one may still fail.
    ({"cfsgate_votes": 4, "cfsgate_votes_expected": 5}, ["CfsgateVotesMissing"]),
    ({"cfsgate_votes": 2, "cfsgate_nodes_that_may_fail": 0}, ["CfsgateNoSpareNode", "CfsgateVotesMissing"]),
    # Two nodes never have one to spare.
    ({"cfsgate_votes": 2, "cfsgate_votes_expected": 2, "cfsgate_nodes_that_may_fail": 0}, []),
    ({"cfsgate_quorum_device_alive": 0}, ["CfsgateQuorumDeviceSilent"]),
    ({'cfsgate_link_up{node="n3",link="1"}': 0}, ["CfsgateLinkDown"]),
    # The node is off.
    ({'cfsgate_link_up{node="n3",link="0"}': 0, 'cfsgate_link_up{node="n3",link="1"}': 0,
      'cfsgate_node_online{node="n3"}': 0}, []),
    ({"cfsgate_corosync_conf_applied": 0}, ["CfsgateReloadFailed"]),
    ({"cfsgate_group_synced": 0}, ["CfsgateNotSynced"]),
    ({"cfsgate_verification_equal": 0}, ["CfsgateNodesDiffer"]),
    ({"cfsgate_unmerged_forks": 1}, ["CfsgateUnmergedChanges"]),
    ({"cfsgate_store_failed": 1}, ["CfsgateStoreFailed"]),
    ({"cfsgate_store_trouble": 1}, ["CfsgateStoreFailed"]),
    ({"cfsgate_mount_answers": 0}, ["CfsgateMountSilent"]),
    ({"cfsgate_changes_timed_out_total": "0+1x60"}, ["CfsgateChangesTimedOut"]),
    # Gone after half a minute, with the daemon.
    ({"cfsgate_mount_answers": "1+0x35 0 0 1+0x30"}, ["CfsgateMountSilent"]),
    ({"cfsgate_apply_lag_seconds": 6}, ["CfsgateApplyLag"]),
    ({"cfsgate_flush_duration_seconds_sum": "0+0.3x60"}, ["CfsgateFlushSlow"]),
    ({"cfsgate_tree_bytes": 91}, ["CfsgateTreeNearlyFull"]),
    ({"cfsgate_tree_entries": 91}, ["CfsgateTreeNearlyFull"]),
    ({'cfsgate_certificate_end_seconds{path="pve-root-ca.pem"}': 6 * 86400}, ["CfsgateCertificateEnds"]),
    ({"cfsgate_time_seconds": "10+15x60"}, ["CfsgateClockWrong"]),
    ({"cfsgate_internal_errors_total": "0+0x20 1+0x40"}, ["CfsgateInternalError"]),
    ({"cfsgate_notices": 1}, ["CfsgateDataSetAside"]),
    ({"cfsgate_backup_time_seconds": -3 * 86400}, ["CfsgateBackupOld"]),
    ({"cfsgate_backup_time_seconds": -3 * 86400, "cfsgate_start_time_seconds": 0}, []),
]


def series(instance, values):
    def named(name):
        label = f'instance="{instance}"'
        return name[:-1] + f",{label}}}" if name.endswith("}") else f"{name}{{{label}}}"
    return [{"series": named(name), "values": value if isinstance(value, str) else f"{value}x60"}
            for name, value in values.items()]


def write_cases(path, rules, alerts):
    """`alerts`: the names of all. JSON is YAML too."""
    tests = []
    for wrong, firing in CASES:
        assert set(wrong) <= set(WELL), wrong
        tests.append({
            "name": json.dumps(wrong),
            "interval": "15s",
            "input_series": series("n1", WELL) + series("n2", {**WELL, **wrong}),
            # Who fires, with no look at the texts: those are for people.
            "promql_expr_test": [{
                "expr": f'count by (alertname, instance) (ALERTS{{alertname="{alert}",alertstate="firing"}})',
                "eval_time": "10m",
                "exp_samples": [{"labels": f'{{alertname="{alert}",instance="n2"}}', "value": 1}]
                if alert in firing else []} for alert in alerts]})
    with open(path, "w", encoding="utf-8") as file:
        json.dump({"rule_files": [rules], "evaluation_interval": "15s", "tests": tests}, file)
