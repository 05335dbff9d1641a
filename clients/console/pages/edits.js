// SPDX-License-Identifier: Apache-2.0
// The timeline of edits, as `cfsgate history` lists them: #/history?guest=...&path=...&author=...&node=...&before=...
import { ask } from "/api.js";
import { make, navigate } from "/dom.js";
import { guestSummary, hasGuestSummary } from "/guest_summary.js";
import { askWho, authorOf, changesAt, editText, fileChange, fillWith, whoText } from "/past.js";
import { previewRestore, previewUndo } from "/restore.js";
import { dateText, t, timeText } from "/texts.js";

const PAGE_EDITS = 30;
const REQUEST_EDITS_MAX = 1000; // the daemon continues its search between requests of this size
const FILTERS = ["guest", "path", "author", "node"];
const GUEST_FILE = /^(?:nodes\/[^/]+\/(?:qemu-server|lxc|openvz)|firewall)\/(\d+)\.(?:conf|fw)$/;

// A query has the filters, and in `before` one record for each newer page. The last of them ends this page.
export function historyUrl({ before = [], ...filters }) {
  const pairs = [...Object.entries(filters), ...before.map((record) => ["before", record])];
  return `#/history?${new URLSearchParams(pairs.filter(([, value]) => value))}`;
}

// --- Loading ---

// The daemon answers one such request at a time. More of them would only take the browser's connections.
let lastRequest = Promise.resolve();

function askEdits(fields, isWanted) {
  const request = lastRequest.then(() =>
    isWanted() ? ask({ command: "history", ...fields }) : { edits: [], gaps: [] },
  );
  lastRequest = Promise.allSettled([request]);
  return request;
}

// Sets `summary` in the entries of guests. Contents are requested only for the edits on the page.
async function addGuestSummaries(entries, guest, isWanted) {
  const keyOf = ({ path, previous }) => `${previous} ${path}`;
  let rest = entries.filter(hasGuestSummary);
  while (rest.length > 0) {
    const range = { before: rest[0].sequence + 1, after: rest.at(-1).sequence - 1, count: PAGE_EDITS };
    const { edits, more } = await askEdits({ ...range, path: "nodes", guest, patch: true, hide_credentials: true }, isWanted);
    const summaries = new Map(edits.filter(hasGuestSummary).map((entry) => [keyOf(entry), guestSummary(entry)]));
    for (const entry of rest) entry.summary = summaries.get(keyOf(entry));
    rest = more ? rest.filter((entry) => entry.sequence < edits.at(-1).sequence) : [];
  }
}

// An edit is a list with one entry for each file. The daemon filters by guest and path, and this function by the rest.
async function loadPage({ guest, path = "", author = "", node, before = [] }, isWanted) {
  const matches = (entry) =>
    (!node || entry.node_name === node) && (!author || whoText(entry).toLowerCase().includes(author.toLowerCase()));
  const fields = {
    path: path.replace(/^\/etc\/pve(\/|$)/, ""),
    count: PAGE_EDITS + 1,
    ...(guest && { guest: Number(guest) || guest }),
    ...(before.length > 0 && { before: Number(before.at(-1)) }),
  };
  const edits = [];
  const gaps = new Set();
  while (edits.length <= PAGE_EDITS) {
    const answer = await askEdits(fields, isWanted);
    edits.push(...Map.groupBy(answer.edits.filter(matches), (entry) => entry.sequence).values());
    for (const why of answer.gaps) gaps.add(why);
    if (!answer.more) break;
    Object.assign(fields, { before: answer.edits.at(-1).sequence, count: REQUEST_EDITS_MAX });
  }
  await addGuestSummaries(edits.slice(0, PAGE_EDITS).flat(), fields.guest, isWanted);
  return { edits: edits.slice(0, PAGE_EDITS), more: edits.length > PAGE_EDITS, gaps: [...gaps] };
}

// While a member runs pmxcfs, each node knows only the authors of its own changes.
async function withAuthors(path, edits) {
  const { records } = await askWho(path);
  const authors = new Map(records.map((record) => [record.sequence, record.by]));
  return edits.map((files) => files.map((file) => ({ ...file, by: file.by ?? authors.get(file.sequence) })));
}

// --- The list ---

const link = (href, text) => make("a", { href }, text);
const treeUrl = (path, at) => `#/tree?${new URLSearchParams({ path, at })}`;

function fileItem(file) {
  const title = editText({ ...file, path: file.summary ?? file.path });
  const at = `#${file.sequence}`;
  const vmid = GUEST_FILE.exec(file.path)?.[1];
  const restore = () => previewRestore({ path: file.path, at: file.previous });
  const sides = { at: file.previous, otherAt: at, heads: [t("edit.before"), t("edit.after")] };
  return fileChange(title, file, sides, () =>
    make(
      "p",
      { class: "bar" },
      file.summary && make("code", {}, file.path),
      link(historyUrl({ path: file.path }), t("edit.of_path")),
      vmid && link(historyUrl({ guest: vmid }), t("edit.of_guest", { vmid })),
      link(treeUrl(file.path, file.after ? at : file.previous), t("past.see_then")),
      file.before?.kind === "file" && file.what !== "move" && make("button", { onclick: restore }, t("edit.revert")),
    ),
  );
}

function editItem(files, query) {
  const [edit] = files;
  const filter = (values, text) => link(historyUrl({ ...query, before: [], ...values }), text);
  const facts = [
    edit.gap ? t("edit.after_gap") : edit.transferred ? t("edit.transferred") : edit.by && filter({ author: authorOf(edit.by) }, whoText(edit)),
    edit.node_name && filter({ node: edit.node_name }, edit.node_name),
    timeText(edit.time),
    t("edit.version", { version: edit.version }),
  ].filter(Boolean);
  return make(
    "li",
    {},
    make("p", { class: "facts" }, facts.map((fact, i) => [i > 0 && " · ", fact])),
    files.map(fileItem),
    !edit.transferred && make("button", { class: "undo", onclick: () => previewUndo(edit) }, t("edit.undo")),
  );
}

function pager({ before = [], ...filters }, { edits, more }) {
  const page = (records, text) => link(historyUrl({ ...filters, before: records }), text);
  return [
    before.length > 0 && page(before.slice(0, -1), t("edit.newer")),
    more && page([...before, edits.at(-1)[0].sequence], t("edit.older")),
  ];
}

function editList(element, query, page) {
  const { path = "" } = query;
  const button = (text, produce) => make("button", { class: "link", onclick: () => fillWith(element, produce) }, text);
  const fetchAuthors = async () => editList(element, query, { ...page, edits: await withAuthors(path, page.edits) });
  const days = [];
  for (const files of page.edits) {
    const date = dateText(files[0].time);
    // After a clock change, the same date can follow again.
    if (days.at(-1)?.date !== date) days.push({ date, list: make("ul", { class: "edits" }) });
    days.at(-1).list.append(editItem(files, query));
  }
  return [
    page.gaps.map((why) => make("p", { class: "state warn" }, t("edit.gap", { why }))),
    days.length === 0 && make("p", { class: "state" }, t("edit.none")),
    days.map(({ date, list }) => [make("h2", { class: "day" }, date), list]),
    make("p", { class: "bar pager" }, pager(query, page)),
    make(
      "p",
      { class: "bar" },
      page.edits.some(([edit]) => !edit.by && !edit.transferred) && button(t("past.ask_who"), fetchAuthors),
      !query.guest && button(t("edit.records"), () => changesAt(path, (at) => navigate(treeUrl(path, at)))),
    ),
  ];
}

// `element` must be part of the page. Loading stops when it is removed.
export const showEdits = (element, query) =>
  fillWith(element, async () => editList(element, query, await loadPage(query, () => element.isConnected)));

// --- The view ---

function filterForm(filters) {
  const submit = (event) => {
    event.preventDefault();
    navigate(historyUrl(Object.fromEntries([...new FormData(event.target)].map(([name, text]) => [name, text.trim()]))));
  };
  const field = (name) =>
    make(
      "label",
      { class: "field" },
      t(`filter.${name}`),
      make("input", { name, value: filters[name], autocapitalize: "off", pattern: name === "guest" && " *[0-9]+ *" }),
    );
  return make(
    "form",
    { class: "filters", role: "search", onsubmit: submit },
    FILTERS.map(field),
    make(
      "p",
      { class: "bar" },
      make("button", {}, t("filter.apply")),
      Object.values(filters).some(Boolean) && link(historyUrl({}), t("filter.clear")),
    ),
  );
}

export function openHistory(root, parameters) {
  const filters = Object.fromEntries(FILTERS.map((name) => [name, parameters.get(name) ?? ""]));
  const list = make("div");
  // On a phone, the form is hidden until this button is pressed or a filter is set.
  const toggle = make(
    "button",
    {
      class: "show-filters",
      "aria-expanded": String(Object.values(filters).some(Boolean)),
      onclick: () => (toggle.ariaExpanded = String(toggle.ariaExpanded !== "true")),
    },
    t("filter.toggle"),
  );
  root.append(toggle, make("h1", {}, t("view.history")), filterForm(filters), list);
  showEdits(list, { ...filters, before: parameters.getAll("before") });
}
