// SPDX-License-Identifier: Apache-2.0
// The edits at or below a path, as `cfsgate history` lists them.
import { ask } from "/api.js";
import { make, table } from "/dom.js";
import { askWho, changesAt, differences, restore, whoText } from "/past.js";
import { t, timeText } from "/texts.js";

const EDITS = 50;

function editText(edit) {
  const path = [edit.moved_from, edit.path, edit.moved_to].filter(Boolean).join(" → ");
  return t(`edit.${edit.what}`, { path });
}

const link = (text, onclick) => make("button", { class: "link", onclick }, text);

// `view.go(position)` shows the tree as it was, and `view.show(produce)` replaces this list.
function editRow(edit, isNewest, view) {
  const compare = () => differences(edit.path, edit.previous, `#${edit.sequence}`);
  const isFile = edit.before?.kind === "file";
  const revert = async () => [
    isFile && (await differences(edit.path, edit.previous)),
    await restore({ path: edit.path, ...(isNewest ? { undo: true } : { at: edit.previous }) }),
  ];
  const canRevert = edit.before && edit.what !== "move" && (isFile || isNewest) && !edit.locked;
  return [
    timeText(edit.time),
    edit.node_name || "–",
    edit.transferred ? t("edit.transferred") : whoText(edit),
    editText(edit),
    [
      canRevert && link(t(isNewest ? "edit.undo" : "edit.revert"), () => view.show(revert)),
      " ",
      link(t("past.see_then"), () => view.go(`#${edit.sequence}`)),
      " ",
      link(t("past.compare"), () => view.show(compare)),
    ],
  ];
}

// The daemon answers one such request at a time. More of them would only take the browser's connections.
let lastRequest = Promise.resolve();

function askEdits(path, view) {
  const request = lastRequest.then(() =>
    view.isOpen() ? ask({ command: "history", path, count: EDITS }) : { edits: [], gaps: [] },
  );
  lastRequest = Promise.allSettled([request]);
  return request;
}

// Each node knows only the authors of the changes that were made on it.
async function withAuthors(path, edits) {
  const { records } = await askWho(path);
  const authors = new Map(records.map((record) => [record.sequence, record.by]));
  return edits.map((edit) => ({ ...edit, by: edit.by ?? authors.get(edit.sequence) }));
}

export const editsAt = async (path, view) => editList(path, await askEdits(path, view), view);

function editList(path, { edits, gaps }, view) {
  const fetchAuthors = async () => editList(path, { edits: await withAuthors(path, edits), gaps }, view);
  const isNewest = (edit) => edits.find((one) => one.path === edit.path) === edit;
  const compare = (one, other) => view.show(() => differences(path, one, other));
  return [
    gaps.map((why) => make("p", { class: "state warn" }, t("edit.gap", { why }))),
    edits.length === 0
      ? make("p", {}, t("past.no_changes"))
      : table(
          [t("past.when"), t("past.node"), t("past.who"), t("past.what"), ""],
          edits.map((edit) => editRow(edit, isNewest(edit), view)),
          { class: "changes" },
        ),
    edits.some((edit) => !edit.by && !edit.transferred) &&
      make("button", { onclick: () => view.show(fetchAuthors) }, t("past.ask_who")),
    " ",
    make("button", { onclick: () => view.show(() => changesAt(path, view.go, compare)) }, t("edit.records")),
  ];
}
