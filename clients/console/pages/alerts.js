// SPDX-License-Identifier: Apache-2.0
// The alerts of etc/prometheus/cfsgate-alerts.yml, by the same rules, from what `cfsgate metrics` says of this node.
// A test holds both against the same cases.

// --- Samples ---

const LINE = /^(\w+)(?:\{(.*)\})? (\S+)$/;
const LABEL = /(\w+)="((?:[^"\\]|\\.)*)"/g;

// Name: [{labels, value}].
export function readMetrics(text) {
  const series = { up: [{ labels: {}, value: 1 }] };
  for (const line of text.split("\n")) {
    const found = LINE.exec(line);
    if (!found) continue;
    const labels = Object.fromEntries([...(found[2] ?? "").matchAll(LABEL)].map((one) => [one[1], one[2]]));
    (series[found[1]] ??= []).push({ labels, value: Number(found[3]) });
  }
  return series;
}

const MINUTE = 60;
const HOUR = 60 * MINUTE;
const DAY = 24 * HOUR;
const KEPT = 10 * MINUTE;

// The samples of the last ten minutes: [{time, series}], the newest last.
class Samples {
  all = [];

  add(time, series) {
    this.all.push({ time, series });
    while (time - this.all[0].time > KEPT) this.all.shift();
  }
  get time() {
    return this.all.at(-1).time;
  }
  list(name) {
    return this.all.at(-1).series[name] ?? [];
  }
  // Without labels: NaN where there is none, so that no comparison holds.
  value(name) {
    return this.list(name)[0]?.value ?? NaN;
  }
  during(name, seconds) {
    const values = this.all.filter((one) => this.time - one.time <= seconds).map((one) => one.series[name]?.[0]?.value);
    return values.filter((value) => value !== undefined);
  }
  // How far a counter went. One that is lower than before has begun anew.
  increase(name, seconds) {
    const values = this.during(name, seconds);
    return values.slice(1).reduce((sum, value, i) => sum + (value < values[i] ? value : value - values[i]), 0);
  }
}

// --- Rules ---

const when = (condition, value) => (condition ? [{ labels: {}, value }] : []);
const quorate = (now) => now.value("cfsgate_quorate") === 1;
const missesVotes = (now) => now.value("cfsgate_votes") < now.value("cfsgate_votes_expected") && quorate(now);
const share = (now, what) => now.value(`cfsgate_tree_${what}`) / now.value(`cfsgate_tree_${what}_limit`);

// `hold`: for how many seconds it must be so. `find` returns what is wrong: labels and a value.
const rules = [
  { name: "CfsgateDown", severity: "critical", hold: MINUTE, find: (now) => when(now.value("up") === 0) },
  { name: "CfsgateNoQuorum", severity: "critical", hold: 30, find: (now) => when(now.value("cfsgate_quorate") === 0) },
  { name: "CfsgateVotesMissing", severity: "warning", hold: MINUTE, find: (now) => when(missesVotes(now)) },
  {
    name: "CfsgateNoSpareNode",
    severity: "critical",
    hold: MINUTE,
    find: (now) => when(now.value("cfsgate_nodes_that_may_fail") === 0 && missesVotes(now)),
  },
  {
    name: "CfsgateQuorumDeviceSilent",
    severity: "warning",
    hold: MINUTE,
    find: (now) => when(now.value("cfsgate_quorum_device_alive") === 0 && quorate(now)),
  },
  {
    name: "CfsgateLinkDown",
    severity: "warning",
    hold: MINUTE,
    find: (now) => {
      const online = now
        .list("cfsgate_node_online")
        .filter((one) => one.value === 1)
        .map((one) => one.labels.node);
      return now.list("cfsgate_link_up").filter((one) => one.value === 0 && online.includes(one.labels.node));
    },
  },
  {
    name: "CfsgateReloadFailed",
    severity: "warning",
    hold: MINUTE,
    find: (now) => when(now.value("cfsgate_corosync_conf_applied") === 0 && quorate(now)),
  },
  {
    name: "CfsgateNotSynced",
    severity: "critical",
    hold: MINUTE,
    find: (now) => when(now.value("cfsgate_group_synced") === 0 && quorate(now)),
  },
  {
    name: "CfsgateNodesDiffer",
    severity: "critical",
    hold: 0,
    find: (now) => when(now.value("cfsgate_verification_equal") === 0),
  },
  {
    name: "CfsgateUnmergedChanges",
    severity: "critical",
    hold: 0,
    find: (now) => when(now.value("cfsgate_unmerged_forks") > 0),
  },
  {
    name: "CfsgateStoreFailed",
    severity: "critical",
    hold: 30,
    find: (now) => when(now.value("cfsgate_store_failed") === 1 || now.value("cfsgate_store_trouble") === 1),
  },
  {
    name: "CfsgateMountSilent",
    severity: "critical",
    hold: 0,
    find: (now) => when(Math.min(...now.during("cfsgate_mount_answers", 2 * MINUTE)) === 0),
  },
  {
    name: "CfsgateChangesTimedOut",
    severity: "critical",
    hold: 0,
    find: (now) => when(now.increase("cfsgate_changes_timed_out_total", 5 * MINUTE) > 0),
  },
  {
    name: "CfsgateApplyLag",
    severity: "warning",
    hold: 30,
    find: (now) => when(now.value("cfsgate_apply_lag_seconds") > 5, now.value("cfsgate_apply_lag_seconds")),
  },
  {
    name: "CfsgateFlushSlow",
    severity: "warning",
    hold: MINUTE,
    find: (now) => {
      const each =
        now.increase("cfsgate_flush_duration_seconds_sum", MINUTE) /
        now.increase("cfsgate_flush_duration_seconds_count", MINUTE);
      return when(each > 0.25, each);
    },
  },
  {
    name: "CfsgateTreeNearlyFull",
    severity: "warning",
    hold: 30,
    find: (now) => {
      const full = Math.max(share(now, "bytes"), share(now, "entries"));
      return when(full > 0.9, full);
    },
  },
  {
    name: "CfsgateCertificateEnds",
    severity: "warning",
    hold: 30,
    find: (now) => now.list("cfsgate_certificate_end_seconds").filter((one) => one.value - now.time < 7 * DAY),
  },
  {
    name: "CfsgateBackupOld",
    severity: "warning",
    hold: 30,
    find: (now) => {
      const age = now.time - now.value("cfsgate_backup_time_seconds");
      return when(age > 2 * DAY && now.time - now.value("cfsgate_start_time_seconds") > 2 * HOUR, age);
    },
  },
  {
    name: "CfsgateDataSetAside",
    severity: "warning",
    hold: 30,
    find: (now) => when(now.value("cfsgate_notices") > 0),
  },
  {
    name: "CfsgateClockWrong",
    severity: "warning",
    hold: MINUTE,
    find: (now) => {
      const away = Math.abs(now.value("cfsgate_time_seconds") - now.time);
      return when(away > 5, away);
    },
  },
  {
    name: "CfsgateInternalError",
    severity: "warning",
    hold: 0,
    find: (now) => when(now.increase("cfsgate_internal_errors_total", 10 * MINUTE) > 0),
  },
];

export const ruleList = rules.map(({ name, severity, hold }) => ({ name, severity, hold }));

export class Alerts {
  #samples = new Samples();
  #since = new Map(); // when what is wrong was seen first, by rule and labels

  // Takes the newest sample, of this time in seconds; returns the alerts that fire: [{name, severity, labels, value}].
  update(time, series) {
    this.#samples.add(time, series);
    const before = this.#since;
    this.#since = new Map();
    const firing = [];
    for (const { name, severity, hold, find } of rules) {
      for (const { labels, value } of find(this.#samples)) {
        const key = name + JSON.stringify(labels);
        const since = before.get(key) ?? time;
        this.#since.set(key, since);
        if (time - since >= hold) firing.push({ name, severity, labels, value });
      }
    }
    return firing;
  }
}
