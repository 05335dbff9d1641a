# Alerts for Prometheus. The annotations of each say what it means and what to do; man cfsgate-metrics has the metrics.
# They ask for nothing that a cluster of this kind cannot have: two nodes without a quorum device never have one to
# spare, so nobody is told of that.
# The daemon judges its state, and exports the result as cfsgate_finding. Only rates and comparisons with Prometheus
# are judged here.
groups:
  - name: cfsgate
    rules:
      - alert: CfsgateDown
        expr: up{job="cfsgate"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is not responding"
          action: "Check that the host is up, then run on it: systemctl status cfsgated"

      - alert: CfsgateNoQuorum
        expr: cfsgate_finding{id="no-quorum"}
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has no quorum: /etc/pve is read-only"
          action: "Start the offline nodes or fix the network; cfsgate status lists the offline nodes"

      - alert: CfsgateVotesMissing
        expr: count without (id, severity, node) (cfsgate_finding{id=~"node-offline|qdevice-stopped|qdevice-not-voting"})
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} reports missing votes: a node or the QDevice is offline"
          action: "Bring it back online, or remove a permanently lost node: cfsgate cluster remove NAME"

      - alert: CfsgateNoSpareNode
        expr: cfsgate_nodes_that_may_fail == 0 and on (instance) cfsgate_finding{id=~"node-offline|qdevice-stopped|qdevice-not-voting"}
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} will lose quorum if one more node fails"
          action: "Bring the offline nodes back before shutting down another node"

      - alert: CfsgateQuorumDeviceSilent
        expr: cfsgate_finding{id=~"qdevice-stopped|qdevice-not-voting"}
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} gets no response from the QDevice"
          action: "On the QNetd server: systemctl status corosync-qnetd; on the node: corosync-qdevice-tool -s"

      # A node that is off has no link at all, which CfsgateVotesMissing tells.
      - alert: CfsgateLinkDown
        expr: cfsgate_link_up == 0 and on (instance, node) cfsgate_node_online == 1 and on (instance) cfsgate_finding{id="link-down"}
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Link {{ $labels.link }} from {{ $labels.instance }} to {{ $labels.node }} is down"
          action: "The cluster is using its remaining links; check this link's cable, switch and MTU"

      - alert: CfsgateReloadFailed
        expr: cfsgate_finding{id=~"reload-rejected|reload-missing"}
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "corosync on {{ $labels.instance }} has not loaded the current corosync.conf"
          action: "Run cfsgate status before you restart corosync"

      - alert: CfsgateNotSynced
        expr: cfsgate_finding{id="not-in-sync"} unless on (instance) cfsgate_finding{id="no-quorum"}
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is out of sync with the cluster"
          action: "Run cfsgate doctor to diagnose the cause"

      - alert: CfsgateNodesDiffer
        expr: cfsgate_finding{id="replica-differed"}
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} detected a checksum mismatch between nodes"
          action: "The node resyncs automatically and saves its previous state; see cfsgate snapshot list"

      - alert: CfsgateUnmergedChanges
        expr: count without (id, severity, node) (cfsgate_finding{id="unmerged-changes"})
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} reports changes that a split-brain has displaced"
          action: "Run cfsgate merge on the node that cfsgate status names"

      - alert: CfsgateStoreFailed
        expr: count without (id, severity, node) (cfsgate_finding{id=~"store-failed|write-failed"})
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot write changes to disk"
          action: "Run cfsgate status for the cause; see /usr/share/doc/cfsgate/reference/faults.md"

      - alert: CfsgateMountSilent
        # systemd ends such a daemon half a minute after the first silence.
        expr: max_over_time(cfsgate_finding{id="mount-unresponsive"}[2m])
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
        expr: cfsgate_apply_lag_seconds and on (instance) cfsgate_finding{id="apply-lag"}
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
        expr: cfsgate_finding{id="nearly-full"}
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: "/etc/pve on {{ $labels.instance }} is at least 90% full"
          action: "Delete unneeded files, or raise entries-max and tree-bytes-max on all nodes"

      - alert: CfsgateCertificateEnds
        expr: bottomk by (instance) (1, cfsgate_certificate_end_seconds) and on (instance) cfsgate_finding{id="certificate-expiring"}
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: "Certificate {{ $labels.path }} expires in less than a week"
          action: "Run cfsgate cluster updatecerts; replace a custom certificate manually"

      - alert: CfsgateBackupOld
        expr: (time() - cfsgate_backup_time_seconds) and on (instance) cfsgate_finding{id="backup-old"}
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: "The last successful backup of {{ $labels.instance }} is {{ $value | humanizeDuration }} old"
          action: "Run journalctl -u cfsgate-backup for the cause"

      - alert: CfsgateDataSetAside
        expr: count without (id, severity, node) (cfsgate_finding{id="data-set-aside"})
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} replaced or set aside data"
          action: "Run cfsgate status for the details, then cfsgate acknowledge"

      - alert: CfsgateNotice
        expr: cfsgate_finding{id=~"feature-unsupported|history-gap|repeated-crashes"}
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} reports {{ $labels.id }}"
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
      # Every problem without a rule of its own.
      - alert: CfsgateProblem
        expr: cfsgate_finding{severity="problem", id!~"apply-lag|backup-old|certificate-expiring|data-set-aside|internal-error|link-down|mount-unresponsive|nearly-full|no-quorum|node-offline|not-in-sync|qdevice-not-voting|qdevice-stopped|reload-missing|reload-rejected|replica-differed|store-failed|unmerged-changes|write-failed"}
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} reports {{ $labels.id }} for {{ $labels.node }}"
          action: "Run cfsgate status for the remedy"
