// SPDX-License-Identifier: Apache-2.0
// Journal records, and the differences between two positions.
import { ask, decodeText, runForJson } from "/api.js";
import { sideBySide } from "/compare.js";
import { make, table } from "/dom.js";
import { t, timeText } from "/texts.js";

const RECORDS = 50;

export const errorText = (error) => make("p", { class: "state bad", role: "alert" }, error.message);

// Puts what is made in the element, or why it cannot be.
export async function fillWith(element, produce) {
  element.replaceChildren(make("p", { class: "soft", role: "status" }, t("frame.wait")));
  try {
    element.replaceChildren(...[await produce()].flat(Infinity).filter(Boolean));
  } catch (error) {
    element.replaceChildren(errorText(error));
  }
}

// --- What was done ---

// A service runs as root for any of its users, so `uid` names nobody. A login that this node cannot look up is a number.
export const authorOf = ({ user, login, login_name: name = login }) =>
  user || (name ? name.replace(/^0$/, "root").replace(/^\d+$/, "uid $&") : t("past.unknown_user"));

// What an edit did to a file.
export const editText = ({ what, moved_from, path, moved_to }) =>
  t(`edit.${what}`, { path: [moved_from, path, moved_to].filter(Boolean).join(" → ") });

export function whoText({ by }) {
  if (!by) return "–";
  const who = authorOf(by);
  const place = by.host ? `NFS ${by.host}` : by.program || (by.door === "command" ? "cfsgate" : "");
  return place ? `${who}, ${place}` : who;
}

function changeText(record) {
  const what = t(`change.${record.what}`);
  if (record.what === "takeover") return t("past.takeover", { node: record.from });
  return `${what} ${record.path}${record.target ? ` → ${record.target}` : ""}`;
}

// Each node knows who made the changes that came in on it. The others are asked by ssh.
export const askWho = (path) =>
  runForJson({ command: "log", operands: [path || "/"], options: { count: String(RECORDS), who: true } });

// The newest changes at or below a path. `go(position)` shows the tree as it was.
export async function changesAt(path, go) {
  const body = make("div");
  const compare = (one, other) => fillWith(body, () => differences(path, one, other));
  const show = ({ records }) => body.replaceChildren(changeTable(records, go, compare));
  const answer = await ask({ command: "log", path, count: RECORDS });
  show(answer);
  if (answer.records.every((record) => record.by)) return body;
  const others = make("div");
  const button = make(
    "button",
    { onclick: () => fillWith(others, async () => show(await askWho(path))) },
    t("past.ask_who"),
  );
  return [body, others, button];
}

function changeTable(records, go, compare) {
  if (records.length === 0) return make("p", {}, t("past.no_changes"));
  return table(
    [t("past.when"), t("past.node"), t("past.who"), t("past.what"), ""],
    records.map((record) => [
      timeText(record.time),
      record.node_name || "–",
      whoText(record),
      changeText(record),
      [
        make("button", { class: "link", onclick: () => go(`#${record.sequence}`) }, t("past.see_then")),
        " ",
        make(
          "button",
          { class: "link", onclick: () => compare(`#${record.sequence - 1}`, `#${record.sequence}`) },
          t("past.compare"),
        ),
      ],
    ]),
    { class: "changes" },
  );
}

// --- Differences ---

const contentOf = (side) => (side?.data === undefined ? "" : decodeText(side.data));
const kindOf = (side) => (side ? t(`kind.${side.kind}`) : t("kind.none"));

async function compareFile({ path, moved_from }, { at, otherAt, isReversed, heads }) {
  const request = { command: "diff", path: moved_from ?? path, at, other_path: path };
  const { changes } = await ask({ ...request, ...(otherAt && { other_at: otherAt }) });
  const [change] = changes;
  if (!change) return make("p", {}, t("past.equal"));
  if (change.before?.purged || change.after?.purged) return make("p", {}, t("past.purged"));
  const [before, after] = [contentOf(change.before), contentOf(change.after)];
  return isReversed ? sideBySide(after, before, heads) : sideBySide(before, after, heads);
}

// A line that expands to the file's differences from `sides.at` to `sides.otherAt` or the current state, below what
// `heading` returns. Private content needs another click.
export function fileChange(title, change, sides, heading = () => null) {
  const body = make("div");
  const load = () => fillWith(body, () => compareFile(change, sides));
  const expand = () => {
    if (body.parentNode) return;
    element.append(heading() || "", body);
    if (![change.before, change.after].some((side) => side?.kind === "file")) return;
    if (change.private) body.append(make("button", { onclick: load }, t("past.show_private", change)));
    else load();
  };
  const element = make("details", { class: "change", ontoggle: expand }, make("summary", {}, title));
  return element;
}

// What differs at or below a path between two positions, or one and the present.
export async function differences(path, at, otherAt) {
  const { changes } = await ask({ command: "diff", path, at, names: true, ...(otherAt && { other_at: otherAt }) });
  const heads = [t("past.at", { position: at }), otherAt ? t("past.at", { position: otherAt }) : t("past.now")];
  const items = changes.map((change) =>
    fileChange(`${change.path}: ${kindOf(change.before)} → ${kindOf(change.after)}`, change, { at, otherAt, heads }),
  );
  if (items.length === 1) items[0].open = true;
  return [make("h2", {}, t("past.differences")), items.length === 0 ? make("p", {}, t("past.equal")) : items];
}
