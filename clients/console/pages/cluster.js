// SPDX-License-Identifier: Apache-2.0
// The cluster: its nodes, links and votes, whether it has quorum, and what is wrong.
import { run } from "/api.js";
import { make, makeSvg, show, table } from "/dom.js";
import { historyUrl } from "/edits.js";
import { findings, live, severityOf } from "/live.js";
import { durationText, t, timeText } from "/texts.js";

const BOX = { width: 210, height: 96 };

// --- Findings ---

// These are named on their node; the others are only counted there.
const MARKS = { "trial-pending": "cluster.trial", "unmerged-changes": "cluster.unmerged" };
// The finding disappears with the next status, so only a failure is shown.
async function endTrial(command, options) {
  const done = await run({ command, options }).catch((error) => ({ errors: error.message }));
  if (done.code !== 0) alert(done.errors);
}
const ACTIONS = {
  "node-offline": () => make("a", { href: "#/guests" }, t("cluster.see_guests")),
  "trial-pending": ({ node }) => [
    make("a", { href: historyUrl({ node }) }, t("cluster.see_edits", { node })),
    " ",
    make("button", { onclick: () => endTrial("confirm", { node }) }, t("cluster.confirm")),
    " ",
    make("button", { onclick: () => endTrial("try", { node, rollback: true }) }, t("cluster.roll_back")),
  ],
};

export function findingCounts(list) {
  const warnings = list.filter((finding) => finding.severity === "warning").length;
  const problems = list.length - warnings;
  const counted = (key, count) => count && t(count === 1 ? key : `${key}s`, { count });
  return [counted("cluster.problem", problems), counted("cluster.warning", warnings)].filter(Boolean).join(", ");
}

// Each command stays in its sentence, which says when and where to run it.
function remedyParts({ remedy, commands }) {
  const parts = [];
  let rest = remedy;
  for (const command of commands ?? []) {
    const at = rest.indexOf(command);
    const copy = { class: "copy", "aria-label": t("cluster.copy"), onclick: () => navigator.clipboard.writeText(command) };
    parts.push(rest.slice(0, at), make("code", {}, command), make("button", copy));
    rest = rest.slice(at + command.length);
  }
  return [...parts, rest];
}

// "This node" in a finding is the one that reports it.
const findingItem = (finding) =>
  make(
    "li",
    { class: severityOf([finding]), "data-finding": finding.id },
    finding.reporter && finding.reporter !== live.status.node && `${t("cluster.reports", finding)} `,
    make("span", { lang: "en" }, make("strong", {}, `${finding.summary}.`), " ", remedyParts(finding), ". "),
    ACTIONS[finding.id]?.(finding),
  );

function findingList() {
  const list = findings();
  if (!list?.length) return make("p", { class: "state" }, t(list ? "cluster.healthy" : "cluster.unknown"));
  const problemsFirst = list.toSorted((one, other) => (one.severity === "warning") - (other.severity === "warning"));
  return make("ul", { class: "findings" }, problemsFirst.map(findingItem));
}

// The class and the lines of text that mark a node.
function nodeState(node) {
  const own = (findings() ?? []).filter((finding) => finding.node === node.name);
  const marks = new Set(own.map((finding) => MARKS[finding.id]).filter(Boolean));
  return {
    style: severityOf(own) ?? (node.online && findings() ? "healthy" : "unknown"),
    lines: [t(node.online ? "cluster.online" : "cluster.offline"), findingCounts(own), ...[...marks].map((key) => t(key))]
      .filter(Boolean),
  };
}

// --- The drawing ---

// Places on an ellipse; this node is the first, at the top.
function places(count) {
  const across = 190 + 24 * count;
  const down = count > 2 ? 105 + 12 * count : 90;
  return Array.from({ length: count }, (_, i) => {
    const angle = (2 * Math.PI * i) / count - Math.PI / 2;
    return { x: Math.cos(angle) * across, y: Math.sin(angle) * down };
  });
}

function drawLink(from, to, link, offset) {
  const length = Math.hypot(to.x - from.x, to.y - from.y);
  const side = { x: (-(to.y - from.y) / length) * offset, y: ((to.x - from.x) / length) * offset };
  return makeSvg("line", {
    x1: from.x + side.x,
    y1: from.y + side.y,
    x2: to.x + side.x,
    y2: to.y + side.y,
    class: link.connected ? "link" : "link broken",
  });
}

function drawNode(node, place, isHere) {
  const { style, lines } = nodeState(node);
  const top = 3 - 7.5 * lines.length;
  return makeSvg(
    "g",
    { transform: `translate(${place.x} ${place.y})`, class: `node ${style} ${node.online ? "" : "broken"}` },
    makeSvg("rect", { x: -BOX.width / 2, y: -BOX.height / 2, width: BOX.width, height: BOX.height, rx: 8 }),
    makeSvg("text", { y: top, class: "name" }, node.name + (isHere ? ` (${t("cluster.here")})` : "")),
    lines.map((line, i) => makeSvg("text", { y: top + 18 + 15 * i }, line)),
  );
}

function drawCluster(cluster) {
  const nodes = [...cluster.nodes].sort((one, other) => (other.id === cluster.node_id) - (one.id === cluster.node_id));
  const at = places(nodes.length);
  const links = (cluster.links ?? []).map((link) => {
    const other = nodes.findIndex((node) => node.id === link.node);
    return other > 0 ? drawLink(at[0], at[other], link, 7 * link.link) : null;
  });
  const margin = { x: BOX.width / 2 + 6, y: BOX.height / 2 + 6 };
  const x = Math.max(...at.map((one) => Math.abs(one.x))) + margin.x;
  const top = Math.min(...at.map((one) => one.y)) - margin.y;
  const bottom = Math.max(...at.map((one) => one.y)) + margin.y;
  return make(
    "figure",
    {},
    makeSvg(
      "svg",
      { viewBox: `${-x} ${top} ${2 * x} ${bottom - top}`, role: "img", "aria-label": t("cluster.drawing") },
      links,
      nodes.map((node, i) => drawNode(node, at[i], node.id === cluster.node_id)),
    ),
    make("figcaption", {}, t("cluster.drawing_of", { node: live.status.node })),
  );
}

// --- Texts ---

function quorumText(cluster) {
  if (!cluster.quorate) return t("cluster.no_quorum", { why: cluster.why_not_quorate ?? "" });
  const votes = { total: "?", expected: "?", needed: "?", ...cluster.votes };
  return `${t("cluster.quorum", votes)} ${t("cluster.spare", { count: cluster.nodes_that_may_fail })}`;
}

function syncRows(cluster) {
  const name = (id) => cluster.nodes.find((node) => node.id === id)?.name ?? "–";
  const check = cluster.last_verification;
  const rows = [
    [
      t("cluster.state"),
      t(cluster.configuration.state === "in_sync" ? "cluster.synced" : "cluster.not_synced", {
        mode: cluster.configuration.mode,
      }),
    ],
    [t("cluster.leader"), name(cluster.last_leader)],
    [
      t("cluster.compared"),
      check ? `${timeText(check.at)}: ${t(check.equal ? "cluster.equal" : "cluster.different")}` : "–",
    ],
    [t("cluster.lag"), durationText(cluster.apply_lag_ms / 1000)],
  ];
  if (cluster.configuration.last_leave) rows.push([t("cluster.left"), cluster.configuration.last_leave]);
  if (cluster.votes?.device) rows.push([t("cluster.device"), `${cluster.votes.device}: ${cluster.votes.device_state}`]);
  return rows;
}

const nodeRows = (cluster) =>
  cluster.nodes.map((node) => {
    const { style, lines } = nodeState(node);
    return [
      node.name,
      lines.map((line) => [make("span", { class: `mark ${style}`, "data-node": node.name }, line), " "]),
      node.votes,
      node.version ?? "–",
      node.addresses.join(", "),
    ];
  });

function clusterParts(cluster) {
  return [
    make("p", { id: "quorum" }, quorumText(cluster)),
    drawCluster(cluster),
    make("h2", {}, t("cluster.nodes")),
    table(
      ["node", "state", "votes", "version", "addresses"].map((head) => t(`cluster.head.${head}`)),
      nodeRows(cluster),
    ),
    make("h2", {}, t("cluster.sync")),
    make(
      "dl",
      {},
      syncRows(cluster).map(([name, value]) => [make("dt", {}, name), make("dd", {}, value)]),
    ),
  ];
}

export function openCluster(root) {
  const body = make("div");
  root.append(make("h1", {}, t("view.cluster")), body);
  return () => {
    if (!live.status) return;
    const { cluster } = live.status;
    show(
      body,
      findingList(),
      cluster
        ? clusterParts(cluster)
        : make(
            "p",
            { id: "quorum" },
            live.status.shadow ? t("cluster.shadow", { node: live.status.node }) : t("cluster.local", { node: live.status.node }),
          ),
    );
  };
}
