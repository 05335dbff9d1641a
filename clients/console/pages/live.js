// SPDX-License-Identifier: Apache-2.0
// The state of this node and its cluster, asked for again and again while the page is seen.
import { ask } from "/api.js";

const EVERY_MS = 1500;

// What views show. `status`: the daemon's answer, the last one that came. `error`: why there is no newer one.
export const live = { status: null, error: null };

// The daemon judges the health of all nodes. Null while that is unknown.
export const findings = () => (live.error ? null : (live.status?.findings ?? null));

// The worst severity in a list of findings, or null.
export const severityOf = (list) =>
  list.length === 0 ? null : list.every((finding) => finding.severity === "warning") ? "warning" : "problem";

async function look() {
  try {
    live.status = await ask({ command: "status" });
    live.error = null;
  } catch (error) {
    live.error = error;
  }
}

const pause = (time) => new Promise((done) => setTimeout(done, time));
const seen = () =>
  document.hidden ? new Promise((done) => document.addEventListener("visibilitychange", done, { once: true })) : null;

// Never returns. `changed` is called after each look.
export async function watch(changed) {
  for (;;) {
    await look();
    changed();
    await pause(EVERY_MS);
    await seen();
  }
}
