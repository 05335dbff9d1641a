// SPDX-License-Identifier: Apache-2.0
// The cluster: its nodes, links and votes, whether it has quorum, and what is wrong.
import { make, makeSvg, show, table } from "/dom.js";
import { live } from "/live.js";
import { durationText, numberText, t, timeText } from "/texts.js";

const BOX = { width: 168, height: 84 };

// --- The drawing ---

// Places on an ellipse; this node is the first, at the top.
function places(count) {
  const across = 190 + 14 * count;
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
  const asked = live.nodes[node.name] ?? {};
  const known = [
    t("cluster.votes_of", { votes: node.votes }),
    asked.version && t("cluster.runs", { version: asked.version }),
    asked.tree && t("cluster.tree_of", { version: asked.tree, lag: durationText(asked.lag_ms / 1000) }),
  ].filter(Boolean);
  const lines = node.online ? known : [t("cluster.offline")];
  return makeSvg(
    "g",
    { transform: `translate(${place.x} ${place.y})`, class: node.online ? "node" : "node broken" },
    makeSvg("rect", { x: -BOX.width / 2, y: -BOX.height / 2, width: BOX.width, height: BOX.height, rx: 8 }),
    makeSvg("text", { y: -20, class: "name" }, node.name + (isHere ? ` (${t("cluster.here")})` : "")),
    lines.map((line, i) => makeSvg("text", { y: 15 * i }, line)),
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
  const spare = cluster.nodes_that_may_fail;
  const votes = cluster.votes ?? {};
  return [
    t("cluster.quorum", { total: votes.total ?? "?", expected: votes.expected ?? "?", needed: votes.needed ?? "?" }),
    spare === 0 ? t("cluster.no_spare") : t("cluster.spare", { count: spare }),
  ].join(" ");
}

function adviceText(cluster) {
  const missing = cluster.nodes.filter((node) => !node.online && node.id !== cluster.node_id);
  if (missing.length === 0) return cluster.quorate ? "" : t("cluster.look");
  const names = missing.map((node) => `${node.name} (${timeText(node.offline_since)})`).join(", ");
  return t(cluster.quorate ? "cluster.missing" : "cluster.missing_quorum", { names });
}

const alertValues = (alert) => ({
  node: live.status?.node ?? "?",
  peer: alert.labels.node,
  link: alert.labels.link,
  path: alert.labels.path,
  duration: durationText(alert.value ?? 0),
  percent: `${numberText((alert.value ?? 0) * 100)} %`,
});

const alertItem = (alert) =>
  make(
    "li",
    { class: alert.severity, "data-alert": alert.name },
    make("strong", {}, t(`alert.${alert.name}`, alertValues(alert))),
    " ",
    make("span", {}, t(`alert.${alert.name}.do`)),
  );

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
    const asked = live.nodes[node.name] ?? {};
    return [
      node.name,
      node.votes,
      node.online ? t("cluster.online") : t("cluster.offline"),
      asked.version ?? "–",
      asked.tree ?? "–",
      asked.lag_ms === undefined ? "–" : durationText(asked.lag_ms / 1000),
      node.addresses.join(", "),
    ];
  });

function clusterParts(cluster) {
  const advice = adviceText(cluster);
  return [
    make(
      "section",
      { class: cluster.quorate ? "state good" : "state bad", id: "quorum" },
      make("p", {}, make("strong", {}, quorumText(cluster))),
      advice && make("p", {}, advice),
    ),
    drawCluster(cluster),
    make("h2", {}, t("cluster.nodes")),
    table(
      ["node", "votes", "state", "version", "tree", "lag", "addresses"].map((head) => t(`cluster.head.${head}`)),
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
      make(
        "section",
        { "aria-live": "polite" },
        make("h2", {}, t("cluster.alerts")),
        live.alerts.length === 0
          ? make("p", { id: "alerts" }, t("cluster.no_alerts"))
          : make("ul", { id: "alerts", class: "alerts" }, live.alerts.map(alertItem)),
      ),
      cluster
        ? clusterParts(cluster)
        : make(
            "p",
            { class: "state", id: "quorum" },
            live.status.shadow ? t("cluster.shadow", { node: live.status.node }) : t("cluster.local", { node: live.status.node }),
          ),
    );
  };
}
