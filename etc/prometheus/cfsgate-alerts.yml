# Alerts for Prometheus. What each means and what to do: /usr/share/doc/cfsgate/reference/metrics.md.
# They ask for nothing that a cluster of this kind cannot have: two nodes without a quorum device never have one to
# spare, so nobody is told of that.
groups:
  - name: cfsgate
    rules:
      - alert: CfsgateDown
        expr: up{job="cfsgate"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is not responding"
          action: "Check that the host is up, then run on it: systemctl status cfsgated pve-cluster"

      - alert: CfsgateNoQuorum
        expr: cfsgate_quorate == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has no quorum: /etc/pve is read-only"
          action: "Start the offline nodes or fix the network; cfsgate status lists the offline nodes"

      - alert: CfsgateVotesMissing
        expr: cfsgate_votes < cfsgate_votes_expected and on (instance) cfsgate_quorate == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} reports missing votes: a node or the QDevice is offline"
          action: "Bring it back online, or remove a permanently lost node: cfsgate cluster remove NAME"

      - alert: CfsgateNoSpareNode
        expr: cfsgate_nodes_that_may_fail == 0 and on (instance) (cfsgate_votes < cfsgate_votes_expected) and on (instance) cfsgate_quorate == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} will lose quorum if one more node fails"
          action: "Bring the offline nodes back before shutting down another node"

      - alert: CfsgateQuorumDeviceSilent
        expr: cfsgate_quorum_device_alive == 0 and on (instance) cfsgate_quorate == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} gets no response from the QDevice"
          action: "On the QNetd server: systemctl status corosync-qnetd; on the node: corosync-qdevice-tool -s"

      # A node that is off has no link at all, which CfsgateVotesMissing tells.
      - alert: CfsgateLinkDown
        expr: cfsgate_link_up == 0 and on (instance, node) cfsgate_node_online == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Link {{ $labels.link }} from {{ $labels.instance }} to {{ $labels.node }} is down"
          action: "The cluster is using its remaining links; check this link's cable, switch and MTU"

      - alert: CfsgateReloadFailed
        expr: cfsgate_corosync_conf_applied == 0 and on (instance) cfsgate_quorate == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "corosync on {{ $labels.instance }} has not loaded the current corosync.conf"
          action: "Do not restart corosync; run cfsgate status for the next step"

      - alert: CfsgateNotSynced
        expr: cfsgate_group_synced == 0 and on (instance) cfsgate_quorate == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is out of sync with the cluster"
          action: "Run cfsgate doctor to diagnose the cause"

      - alert: CfsgateNodesDiffer
        expr: cfsgate_verification_equal == 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} detected a checksum mismatch between nodes"
          action: "The node resyncs automatically and saves its previous state; see cfsgate snapshot list"

      - alert: CfsgateUnmergedChanges
        expr: cfsgate_unmerged_forks > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} reports changes that a split-brain has displaced"
          action: "Run cfsgate merge on the node that cfsgate status names"

      - alert: CfsgateStoreFailed
        expr: cfsgate_store_failed == 1 or cfsgate_store_trouble == 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot write changes to disk"
          action: "Run cfsgate status for the cause; see /usr/share/doc/cfsgate/reference/faults.md"

      - alert: CfsgateMountSilent
        # systemd ends such a daemon half a minute after the first silence.
        expr: min_over_time(cfsgate_mount_answers[2m]) == 0
        labels: {severity: critical}
        annotations:
          summary: "The mount on {{ $labels.instance }} is not responding"
          action: "systemd restarts the daemon automatically; without systemd, run cfsgate abort"

      # A disk that hangs for good ends no flush that could be measured.
      - alert: CfsgateChangesTimedOut
        expr: increase(cfsgate_changes_timed_out_total[5m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "Changes on {{ $labels.instance }} timed out"
          action: "Check dmesg for a hung disk; cfsgate status --all shows the pending changes"

      - alert: CfsgateApplyLag
        expr: cfsgate_apply_lag_seconds > 5
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is {{ $value | humanizeDuration }} behind the cluster"
          action: "Check whether the node's disk is slow or overloaded"

      - alert: CfsgateFlushSlow
        expr: rate(cfsgate_flush_duration_seconds_sum[1m]) / rate(cfsgate_flush_duration_seconds_count[1m]) > 0.25
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Disk flushes on {{ $labels.instance }} take {{ $value | humanizeDuration }}"
          action: "Move I/O-heavy guests or backups to other disks, and check the disk's health with smartctl -a"

      - alert: CfsgateTreeNearlyFull
        expr: cfsgate_tree_bytes / cfsgate_tree_bytes_limit > 0.9 or cfsgate_tree_entries / cfsgate_tree_entries_limit > 0.9
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: "/etc/pve on {{ $labels.instance }} is {{ $value | humanizePercentage }} full"
          action: "Delete unneeded files, or raise entries-max and tree-bytes-max on all nodes"

      # `pveupdate` renews them two weeks before.
      - alert: CfsgateCertificateEnds
        expr: cfsgate_certificate_end_seconds - time() < 7 * 86400
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: "Certificate {{ $labels.path }} expires in less than a week"
          action: "Run cfsgate cluster updatecerts; replace a custom certificate manually"

      - alert: CfsgateBackupOld
        # A host that was off makes up for it within the first hour.
        expr: time() - cfsgate_backup_time_seconds > 2 * 86400 and on (instance) time() - cfsgate_start_time_seconds > 2 * 3600
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: "The last successful backup of {{ $labels.instance }} is {{ $value | humanizeDuration }} old"
          action: "Run journalctl -u cfsgate-backup for the cause"

      - alert: CfsgateDataSetAside
        expr: cfsgate_notices > 0
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} replaced or set aside data"
          action: "Run cfsgate status for the details, then cfsgate acknowledge"

      - alert: CfsgateClockWrong
        expr: abs(cfsgate_time_seconds - timestamp(cfsgate_time_seconds)) > 5
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Clock skew of {{ $value | humanizeDuration }} between {{ $labels.instance }} and Prometheus"
          action: "Check chronyc sources; clock skew makes nodes reject each other's tickets and certificates"

      - alert: CfsgateInternalError
        expr: increase(cfsgate_internal_errors_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "The daemon on {{ $labels.instance }} recovered from an internal error"
          action: "Search the daemon's log for 'exception while' and report the bug"
