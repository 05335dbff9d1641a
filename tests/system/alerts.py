# SPDX-License-Identifier: Apache-2.0
"""The cases for the alert rules in etc/prometheus, as promtool reads them.

Each alert is fired by one node alone: n1 is well, n2 has the values that are named here. So a rule that mixes nodes
up fires for both or for none.
"""
import json

WELL = {
    'up{job="cfsgate"}': 1,
    "cfsgate_nodes_that_may_fail": 1,
    'cfsgate_link_up{node="n3",link="0"}': 1,
    'cfsgate_link_up{node="n3",link="1"}': 1,
    'cfsgate_node_online{node="n3"}': 1,
    "cfsgate_changes_timed_out_total": 0,
    "cfsgate_apply_lag_seconds": 0,
    "cfsgate_flush_duration_seconds_sum": "0+0.01x60",
    "cfsgate_flush_duration_seconds_count": "0+1x60",
    'cfsgate_certificate_end_seconds{path="pve-root-ca.pem"}': 30 * 86400,
    'cfsgate_certificate_end_seconds{path="other.pem"}': 90 * 86400,
    "cfsgate_time_seconds": "0+15x60",
    "cfsgate_internal_errors_total": 0,
    "cfsgate_backup_time_seconds": 0,
}


def found(*ids, severity="problem", node="n2", values=1):
    return {f'cfsgate_finding{{id="{one}",severity="{severity}",node="{node}"}}': values for one in ids}


# What is wrong with n2: the alerts that fire then.
CASES = [
    ({}, []),
    ({'up{job="cfsgate"}': 0}, ["CfsgateDown"]),
    ({**found("no-quorum", "not-in-sync"), "cfsgate_nodes_that_may_fail": 0}, ["CfsgateNoQuorum"]),
    # Two of seven are offline: another one may still fail.
    ({**found("node-offline", node="n3"), **found("node-offline", node="n4")}, ["CfsgateVotesMissing"]),
    ({**found("node-offline", node="n3"), "cfsgate_nodes_that_may_fail": 0},
     ["CfsgateNoSpareNode", "CfsgateVotesMissing"]),
    # Two nodes never have one to spare.
    ({"cfsgate_nodes_that_may_fail": 0}, []),
    (found("qdevice-stopped"), ["CfsgateQuorumDeviceSilent", "CfsgateVotesMissing"]),
    (found("qdevice-not-voting"), ["CfsgateQuorumDeviceSilent", "CfsgateVotesMissing"]),
    ({**found("link-down"), 'cfsgate_link_up{node="n3",link="1"}': 0}, ["CfsgateLinkDown"]),
    # The node is off.
    ({'cfsgate_link_up{node="n3",link="0"}': 0, 'cfsgate_link_up{node="n3",link="1"}': 0,
      'cfsgate_node_online{node="n3"}': 0}, []),
    (found("reload-rejected"), ["CfsgateReloadFailed"]),
    (found("reload-missing"), ["CfsgateReloadFailed"]),
    (found("not-in-sync"), ["CfsgateNotSynced"]),
    (found("replica-differed"), ["CfsgateNodesDiffer"]),
    (found("unmerged-changes"), ["CfsgateUnmergedChanges"]),
    (found("store-failed"), ["CfsgateStoreFailed"]),
    (found("write-failed"), ["CfsgateStoreFailed"]),
    (found("mount-unresponsive"), ["CfsgateMountSilent"]),
    ({"cfsgate_changes_timed_out_total": "0+1x60"}, ["CfsgateChangesTimedOut"]),
    # Gone after half a minute, with the daemon.
    (found("mount-unresponsive", values="_x36 1 1 stale"), ["CfsgateMountSilent"]),
    (found("apply-lag", severity="warning"), ["CfsgateApplyLag"]),
    ({"cfsgate_flush_duration_seconds_sum": "0+0.3x60"}, ["CfsgateFlushSlow"]),
    (found("nearly-full"), ["CfsgateTreeNearlyFull"]),
    (found("certificate-expiring", severity="warning"), ["CfsgateCertificateEnds"]),
    ({"cfsgate_time_seconds": "10+15x60"}, ["CfsgateClockWrong"]),
    ({**found("internal-error"), "cfsgate_internal_errors_total": "0+0x20 1+0x40"}, ["CfsgateInternalError"]),
    (found("data-set-aside"), ["CfsgateDataSetAside"]),
    (found("repeated-crashes", severity="warning"), ["CfsgateNotice"]),
    (found("backup-old", severity="warning"), ["CfsgateBackupOld"]),
    (found("guest-running-twice"), ["CfsgateProblem"]),
    (found("trial-pending", severity="warning"), []),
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
        assert all(name in WELL or name.startswith("cfsgate_finding{") for name in wrong), wrong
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
