// SPDX-License-Identifier: Apache-2.0
// Undo and restore: a dialog previews the changes, and makes them when they are confirmed.
import { ask, runForJson } from "/api.js";
import { make, navigate } from "/dom.js";
import { editText, fileChange, fillWith, whoText } from "/past.js";
import { t, timeText } from "/texts.js";

const OPERATIONS_SHOWN = 500;
const DIFFS_OPENED = 5;
const NEIGHBORS_OPENED = 3;

const warning = (text) => make("p", { class: "state warn" }, text);

function operationText({ what, path, detail }) {
  const how = what === "mtime" ? timeText(Number(detail)) : detail;
  return `${t(`plan.${what}`)} ${path}${how ? ` – ${how}` : ""}`;
}

function guestText({ vmid, node, change, in_use }) {
  const states = in_use.map((state) => t(`restore.in_use.${state}`)).join(", ");
  return t(`restore.guest.${change}`, { vmid, node }) + (states && ` (${states})`);
}

// From the current content to the earlier one, for the files that the plan writes or deletes.
function plannedDiffs(operations, changes) {
  const find = (what, path) => operations.find((one) => one.what === what && one.path === path);
  const planned = changes.flatMap((change) => {
    const write = change.before && find("write", change.moved_from ?? change.path);
    const isDeleted = !change.before && change.after?.kind === "file" && find("delete", change.path);
    if (!write && !isDeleted) return [];
    return { change, isAdjusted: write && parseInt(write.detail) !== change.before.size };
  });
  return planned.map(({ change, isAdjusted }, i) => {
    const sides = { at: change.previous, isReversed: true, heads: [t("past.now"), t("past.afterwards")] };
    const title = change.before ? change.path : operationText({ what: "delete", path: change.path });
    const element = fileChange(title, change, sides, () => isAdjusted && warning(t("restore.adjusted")));
    if (i < DIFFS_OPENED) element.open = true;
    return element;
  });
}

// `pending`: the version of the undone edit, as long as that is only previewed.
function neighborNotice({ neighbors: { edits = [], incomplete } = {} }, ...pending) {
  const versions = [...edits.map((edit) => edit.version), ...pending].sort((one, other) => other - one);
  const item = (edit) =>
    make("li", {}, [t("edit.version", edit), edit.by && whoText(edit), edit.files.map(editText).join(", ")].filter(Boolean).join(" · "));
  return [
    edits.length > 0 &&
      make(
        "details",
        { class: "neighbors warn", open: edits.length <= NEIGHBORS_OPENED },
        make("summary", {}, t("undo.neighbors", { count: edits.length })),
        make("ul", {}, edits.map(item)),
        make("p", {}, t("undo.neighbors_command"), " ", make("code", {}, `cfsgate undo --edit ${versions}`)),
      ),
    incomplete && warning(t("undo.more_neighbors", { why: incomplete })),
  ];
}

function otherBeginning(other) {
  const restore = (event) => {
    event.target.closest("dialog").close();
    previewRestore({ path: other.path, at: String(other.version) });
  };
  return warning([
    `${t("undo.uncertain", other)} `,
    other.exists ? make("button", { onclick: restore }, t("undo.other_version", other)) : t("undo.other_absent"),
  ]);
}

function planParts(plan, changes) {
  const operations = plan.operations.slice(0, OPERATIONS_SHOWN);
  const more = plan.total - operations.length;
  return [
    plan.refusal && warning(plan.refusal),
    plan.guests.filter((guest) => guest.change !== "settings").map((guest) => warning(guestText(guest))),
    (plan.effects ?? []).map(warning),
    (plan.other_beginnings ?? []).map(otherBeginning),
    neighborNotice(plan, plan.position.edit_version),
    plan.total === 0 && make("p", {}, t("restore.nothing")),
    plannedDiffs(operations, changes),
    make(
      "ul",
      { class: "operations" },
      operations.map((one) => make("li", {}, operationText(one))),
      more > 0 && make("li", {}, t("restore.more", { count: more })),
      plan.left.map((one) => make("li", {}, t("restore.left", one))),
    ),
  ];
}

// Runs the command, because it also takes the guests' locks, which the daemon cannot.
async function perform(call, plan, force) {
  const done = await runForJson({ ...call, options: { ...call.options, plan: plan.plan, force } });
  if (!done.ok) throw new Error(done.error);
  const result = make(
    "p",
    { class: "state good", role: "status" },
    t(`${call.command}.done`, { count: done.total }),
    done.snapshot ? ` ${t("restore.kept", { name: done.snapshot })}` : "",
    done.locks_not_taken.map((why) => ` ${t("restore.unlocked", { why })}`),
  );
  return [result, neighborNotice(plan)];
}

// `prepare` returns the dry run (`plan`), a sentence about it, and the `changes` that it reverses.
function openDialog(call, prepare) {
  const body = make("div", { class: "body", tabindex: 0 });
  const close = make("button", { onclick: () => dialog.close(), autofocus: true }, t("restore.cancel"));
  const footer = make("div", { class: "bar" }, close);
  const title = make("h2", { id: "dialog-title" }, t(`${call.command}.title`));
  const dialog = make("dialog", { "aria-labelledby": title.id, onclose: () => dialog.remove() }, title, body, footer);
  const enable = () => (button.disabled = footer.querySelector("input:not(:checked)") !== null);
  const checkbox = () => make("input", { type: "checkbox", onchange: enable });
  const force = checkbox();
  let previewed; // the plan that is shown
  const confirm = async () => {
    footer.replaceChildren(close);
    close.textContent = t("restore.close");
    await fillWith(body, () => perform(call, previewed, force.checked));
    dialog.addEventListener("close", () => navigate(location.hash));
    if (dialog.isConnected) return close.focus();
    document.body.append(dialog); // it was closed meanwhile, and the result must not be lost
    dialog.showModal();
  };
  const button = make("button", { class: "main", onclick: confirm }, t(`${call.command}.do`));
  document.body.append(dialog);
  dialog.showModal();
  fillWith(body, async () => {
    const { plan, sentence, changes } = await prepare();
    previewed = plan;
    const parts = [make("p", {}, sentence), planParts(plan, changes)];
    if (call.command === "restore") parts.push(make("p", { class: "soft" }, t("restore.rules")));
    if (plan.refusal) footer.prepend(make("label", { class: "switch" }, force, t("steps.allow")));
    if (plan.other_beginnings?.length) footer.prepend(make("label", { class: "switch" }, checkbox(), t("undo.as_shown")));
    enable();
    if (plan.total > 0) footer.append(button);
    return parts;
  });
}

// `what`: {path, at} or {all: true, at}.
export function previewRestore(what) {
  const { path = "", all, at } = what;
  const call = all ? { options: { all, version: at } } : { operands: [`/${path}@${at}`] };
  openDialog({ command: "restore", ...call }, async () => {
    const plan = await ask({ command: "restore", dry_run: true, ...what });
    const { changes } = await ask({ command: "diff", path, at, names: true });
    const sentence = t("restore.plan", { version: plan.position.version, time: timeText(plan.position.time) });
    return { plan, sentence, changes: changes.map((change) => ({ ...change, previous: at })) };
  });
}

// `entry`: any file of the edit. The preview also has the files that a filter hides.
export function previewUndo(entry) {
  openDialog({ command: "undo", options: { edit: String(entry.version) } }, async () => {
    const plan = await ask({ command: "restore", dry_run: true, undo: true, edit_version: entry.version });
    const { sequence, edit, edit_version, time } = plan.position;
    // Version numbers repeat after a state transfer has replaced this node's changes.
    if (entry.sequence <= sequence || entry.sequence > edit) throw new Error(t("undo.ambiguous", entry));
    const { edits } = await ask({ command: "history", after: edit - 1, before: edit + 1 });
    return { plan, sentence: t("undo.plan", { version: edit_version, time: timeText(time) }), changes: edits };
  });
}
