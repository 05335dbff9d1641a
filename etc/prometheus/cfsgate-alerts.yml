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
          summary: "{{ $labels.instance }} does not answer"
          action: "See whether the host runs, and there: systemctl status cfsgated pve-cluster"

      - alert: CfsgateNoQuorum
        expr: cfsgate_quorate == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has no quorum: its configuration can only be read"
          action: "Start the missing nodes or mend the network; cfsgate status says who is missing"

      - alert: CfsgateVotesMissing
        expr: cfsgate_votes < cfsgate_votes_expected and on (instance) cfsgate_quorate == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} misses votes: a node or the quorum device is away"
          action: "Start it; a node that is gone for good: cfsgate cluster remove NAME"

      - alert: CfsgateNoSpareNode
        expr: cfsgate_nodes_that_may_fail == 0 and on (instance) (cfsgate_votes < cfsgate_votes_expected) and on (instance) cfsgate_quorate == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The next node that fails costs {{ $labels.instance }} its quorum"
          action: "Bring the missing nodes back before you take another one down"

      - alert: CfsgateQuorumDeviceSilent
        expr: cfsgate_quorum_device_alive == 0 and on (instance) cfsgate_quorate == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} gets no answer from its quorum device"
          action: "On the device's host: systemctl status corosync-qnetd; here: corosync-qdevice-tool -s"

      # A node that is off has no link at all, which CfsgateVotesMissing tells.
      - alert: CfsgateLinkDown
        expr: cfsgate_link_up == 0 and on (instance, node) cfsgate_node_online == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not reach {{ $labels.node }} by link {{ $labels.link }}"
          action: "The cluster lives on its other links; look at the cable, the switch and the MTU of this one"

      - alert: CfsgateNotSynced
        expr: cfsgate_group_synced == 0 and on (instance) cfsgate_quorate == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is not in step with the others"
          action: "cfsgate doctor looks for the reason"

      - alert: CfsgateNodesDiffer
        expr: cfsgate_verification_equal == 0
        labels: {severity: critical}
        annotations:
          summary: "The trees of the nodes differed when {{ $labels.instance }} compared them"
          action: "The node takes over that of the others; what it had is kept: cfsgate snapshot list"

      - alert: CfsgateStoreFailed
        expr: cfsgate_store_failed == 1 or cfsgate_store_trouble == 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot store changes"
          action: "cfsgate status says why; see /usr/share/doc/cfsgate/reference/faults.md"

      - alert: CfsgateMountSilent
        # systemd ends such a daemon half a minute after the first silence.
        expr: min_over_time(cfsgate_mount_answers[2m]) == 0
        labels: {severity: critical}
        annotations:
          summary: "The mount of {{ $labels.instance }} does not answer"
          action: "systemd restarts the daemon; without it: cfsgate abort"

      # A disk that hangs for good ends no flush that could be measured.
      - alert: CfsgateChangesTimedOut
        expr: increase(cfsgate_changes_timed_out_total[5m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "Changes on {{ $labels.instance }} were not done in time"
          action: "Mostly its disk hangs: dmesg; cfsgate status --all says what waits"

      - alert: CfsgateApplyLag
        expr: cfsgate_apply_lag_seconds > 5
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is {{ $value | humanizeDuration }} behind the others"
          action: "Mostly its disk is too slow or too busy"

      - alert: CfsgateFlushSlow
        expr: rate(cfsgate_flush_duration_seconds_sum[1m]) / rate(cfsgate_flush_duration_seconds_count[1m]) > 0.25
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} takes {{ $value | humanizeDuration }} for a flush"
          action: "Move the busy guest or the backup to other disks; look at its health: smartctl -a"

      - alert: CfsgateTreeNearlyFull
        expr: cfsgate_tree_bytes / cfsgate_tree_bytes_limit > 0.9 or cfsgate_tree_entries / cfsgate_tree_entries_limit > 0.9
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: "The tree of {{ $labels.instance }} is {{ $value | humanizePercentage }} full"
          action: "Remove what is not needed, or raise entries-max and tree-bytes-max on all nodes"

      # `pveupdate` renews them two weeks before.
      - alert: CfsgateCertificateEnds
        expr: cfsgate_certificate_end_seconds - time() < 7 * 86400
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.path }} ends in less than a week"
          action: "cfsgate cluster updatecerts; a certificate of your own: put a new one there"

      - alert: CfsgateBackupOld
        # A host that was off makes up for it within the first hour.
        expr: time() - cfsgate_backup_time_seconds > 2 * 86400 and on (instance) time() - cfsgate_start_time_seconds > 2 * 3600
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: "The last good backup of {{ $labels.instance }} is {{ $value | humanizeDuration }} old"
          action: "journalctl -u cfsgate-backup says why"

      - alert: CfsgateClockWrong
        expr: abs(cfsgate_time_seconds - timestamp(cfsgate_time_seconds)) > 5
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The clock of {{ $labels.instance }} is {{ $value | humanizeDuration }} away from that of Prometheus"
          action: "chronyc sources; tickets and certificates of the others are refused when clocks differ"

      - alert: CfsgateInternalError
        expr: increase(cfsgate_internal_errors_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "The daemon of {{ $labels.instance }} met an error of its own and went on"
          action: "Its log says which (an exception while ...); please report it"
