// SPDX-License-Identifier: Apache-2.0
// What was done, what differs between two times, and going back: first shown, then done.
import { ask, decodeText, runForJson } from "/api.js";
import { sideBySide } from "/compare.js";
import { make, table } from "/dom.js";
import { t, timeText } from "/texts.js";

const RECORDS = 50;
const OPERATIONS_SHOWN = 500;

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

export function whoText({ by }) {
  if (!by) return "–";
  const who = by.user || by.login || `uid ${by.uid}`;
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
export async function changesAt(path, go, compare) {
  const body = make("div");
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

async function compareFile(path, at, otherAt) {
  const { changes } = await ask({ command: "diff", path, at, ...(otherAt && { other_at: otherAt }) });
  const [change] = changes;
  if (!change) return make("p", {}, t("past.equal"));
  if (change.before?.purged || change.after?.purged) return make("p", {}, t("past.purged"));
  return sideBySide(contentOf(change.before), contentOf(change.after), [
    t("past.at", { position: at }),
    otherAt ? t("past.at", { position: otherAt }) : t("past.now"),
  ]);
}

function changedItem(change, at, otherAt) {
  const body = make("div");
  const isFile = [change.before, change.after].some((side) => side?.kind === "file");
  const text = `${change.path}: ${kindOf(change.before)} → ${kindOf(change.after)}`;
  if (!isFile) return make("li", {}, text);
  const open = () => fillWith(body, () => compareFile(change.path, at, otherAt));
  return make(
    "li",
    {},
    make(
      "button",
      { class: "link", onclick: open },
      change.private ? t("past.show_private", { path: change.path }) : text,
    ),
    body,
  );
}

// What differs at or below a path between two positions, or one and the present. Contents come with a click.
export async function differences(path, at, otherAt) {
  const { changes } = await ask({ command: "diff", path, at, names: true, ...(otherAt && { other_at: otherAt }) });
  const title = make("h3", {}, t("past.differences"));
  if (changes.length === 0) return [title, make("p", {}, t("past.equal"))];
  const [only] = changes;
  if (changes.length === 1 && only.path === path && !only.private) return [title, await compareFile(path, at, otherAt)];
  return [
    title,
    make(
      "ul",
      { class: "changed" },
      changes.map((change) => changedItem(change, at, otherAt)),
    ),
  ];
}

// --- Going back ---

function operationText({ what, path, detail }) {
  const how = what === "mtime" ? timeText(Number(detail)) : detail;
  return `${t(`plan.${what}`)} ${path}${how ? ` – ${how}` : ""}`;
}

function guestText({ vmid, node, change, in_use }) {
  const states = in_use.map((state) => t(`restore.in_use.${state}`)).join(", ");
  return t(`restore.guest.${change}`, { vmid, node }) + (states && ` (${states})`);
}

// The command also takes the guests' locks, which the daemon cannot.
const runRestore = ({ path, all, at, undo }, force) =>
  runForJson({
    command: undo ? "undo" : "restore",
    operands: all ? [] : [undo ? `/${path}` : `/${path}@${at}`],
    options: { force, ...(all && { all, version: at }) },
  });

// `what`: {path} or {all: true}, with {at}. Shows what would change, and does it when asked.
export async function restore(what) {
  const plan = await ask({ command: "restore", dry_run: true, ...what });
  const result = make("div", { "aria-live": "polite" });
  const title = make(
    "h3",
    {},
    t("restore.plan", { version: plan.position.version, time: timeText(plan.position.time) }),
  );
  const left = plan.left.map((one) => make("li", {}, t("restore.left", { path: one.path, why: one.why })));
  if (plan.total === 0) return [title, make("p", {}, t("restore.nothing")), make("ul", {}, left)];
  const guests = plan.guests.filter((guest) => guest.change !== "settings");
  const force = make("input", { type: "checkbox", onchange: () => (button.disabled = !force.checked) });
  const button = make(
    "button",
    {
      class: "main",
      onclick: () => {
        button.disabled = true;
        fillWith(result, async () => {
          const done = await runRestore(what, force.checked);
          return make(
            "p",
            { class: "state good" },
            t("restore.done", { count: done.total }),
            done.snapshot ? ` ${t("restore.kept", { name: done.snapshot })}` : "",
            done.locks_not_taken.map((why) => ` ${t("restore.unlocked", { why })}`),
          );
        });
      },
    },
    t("restore.do", { count: plan.total }),
  );
  button.disabled = Boolean(plan.refusal);
  const more = plan.total - OPERATIONS_SHOWN;
  return [
    title,
    make(
      "ul",
      { class: "operations" },
      plan.operations.slice(0, OPERATIONS_SHOWN).map((one) => make("li", {}, operationText(one))),
      more > 0 ? make("li", {}, t("restore.more", { count: more })) : null,
      left,
    ),
    guests.map((guest) => make("p", { class: "state warn" }, guestText(guest))),
    (plan.effects ?? []).map((effect) => make("p", { class: "state warn" }, effect)),
    plan.refusal && make("p", { class: "state warn" }, plan.refusal),
    plan.refusal && make("p", {}, make("label", {}, force, ` ${t("restore.force")}`)),
    make("p", {}, t("restore.rules")),
    button,
    result,
  ];
}
