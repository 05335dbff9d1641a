// SPDX-License-Identifier: Apache-2.0
// The tree as it is, and as it was at any time that is kept. The address says which: #/tree?path=...&at=...
import { ask, decodeText } from "/api.js";
import { make } from "/dom.js";
import { historyUrl, showEdits } from "/edits.js";
import { LongList } from "/list.js";
import { differences, errorText, fillWith } from "/past.js";
import { previewRestore } from "/restore.js";
import { bytesText, t, timeText } from "/texts.js";

const join = (directory, name) => (directory ? `${directory}/${name}` : name);

function go({ path, at }) {
  const query = new URLSearchParams({ path, ...(at && { at }) });
  location.hash = `#/tree?${query}`;
}

// --- Where and when ---

const crumbs = (path, at) =>
  make(
    "nav",
    { class: "crumbs", "aria-label": t("tree.where") },
    ["", ...path.split("/").filter(Boolean)].map((name, i, all) => {
      const target = all.slice(1, i + 1).join("/");
      return [
        i > 0 ? " / " : "",
        make("button", { class: "link", onclick: () => go({ path: target, at }) }, name || t("tree.top")),
      ];
    }),
  );

async function positionAt(seconds) {
  const { position } = await ask({ command: "show", path: "", at: `time:${seconds}`, count: 0 });
  return `#${position.sequence}`;
}

function timeChooser(path, at, problems) {
  const moment = make("input", { type: "datetime-local", step: 1, "aria-label": t("tree.moment") });
  const snapshots = make(
    "select",
    { "aria-label": t("tree.snapshot"), onchange: () => go({ path, at: snapshots.value }) },
    make("option", { value: "" }, t("tree.snapshot")),
  );
  ask({ command: "snapshot-list" })
    .then((answer) =>
      snapshots.append(
        ...answer.snapshots
          .filter((one) => one.name)
          .map((one) => make("option", { value: one.name, selected: one.name === at }, one.name)),
      ),
    )
    .catch((error) => problems.replaceChildren(errorText(error)));
  const choose = async (event) => {
    event.preventDefault();
    try {
      go({ path, at: await positionAt(Math.floor(new Date(moment.value).getTime() / 1000)) });
    } catch (error) {
      problems.replaceChildren(errorText(error));
    }
  };
  return make(
    "form",
    { class: "bar", onsubmit: choose },
    moment,
    make("button", {}, t("tree.go")),
    snapshots,
    at && make("button", { type: "button", onclick: () => go({ path }) }, t("tree.back")),
  );
}

// --- Search ---

const foundItem = (one, at) =>
  make(
    "li",
    {},
    make("button", { class: "link", onclick: () => go({ path: one.path, at }) }, one.path),
    one.line && make("code", {}, ` ${one.line.number}: ${one.line.text}`),
  );

function searchForm(path, at) {
  const found = make("div", { "aria-live": "polite" });
  const text = make("input", { type: "search", "aria-label": t("tree.search_for"), placeholder: t("tree.search_for") });
  const search = (event) => {
    event.preventDefault();
    if (text.value === "") return found.replaceChildren();
    fillWith(found, async () => {
      const answer = await ask({ command: "search", text: text.value, path, ...(at && { at }) });
      return [
        make("p", {}, t("tree.found", { count: answer.found.length }), answer.more ? ` ${t("tree.more")}` : ""),
        make(
          "ul",
          { class: "found" },
          answer.found.map((one) => foundItem(one, at)),
        ),
      ];
    });
  };
  return [
    make("form", { class: "bar", role: "search", onsubmit: search }, text, make("button", {}, t("tree.search"))),
    found,
  ];
}

// --- What is there ---

// For each look at the past the daemon puts the whole tree together, so as much as possible is taken at once.
const pageSize = (at) => (at ? 20000 : 200);

// The entry at a path: {kind, private, data}, or {kind, entries, total} with a part of a directory.
async function look(path, at, from = 0, count = pageSize(at)) {
  if (at) return ask({ command: "show", path, at, from, count, hide_private: true });
  const listing = await ask({ command: "ls", path, from, count });
  return listing.kind === "directory" ? listing : listing.entries[0];
}

// Sorting needs the whole directory. Larger ones are loaded page by page and keep the daemon's order.
const SORT_LIMIT = 5000;
const VIRTUAL_FILES = new Set([".clusterlog", ".debug", ".members", ".rrd", ".version", ".vmlist"]);

// Directories, then stored files, then the virtual links and files.
function groupOf(path, entry) {
  if (entry.kind === "directory") return 0;
  if (entry.kind === "symlink") return 2;
  return path === "" && VIRTUAL_FILES.has(entry.name) ? 3 : 1;
}

async function inDisplayOrder(path, at, first) {
  if (first.total > SORT_LIMIT) return first;
  const listing = first.entries.length < first.total ? await look(path, at, 0, SORT_LIMIT) : first;
  if (listing.entries.length < listing.total) return first; // it has grown in the meantime
  const entries = [...listing.entries];
  entries.sort((a, b) => groupOf(path, a) - groupOf(path, b) || (a.name < b.name ? -1 : 1));
  return { entries, total: entries.length };
}

function directoryList(path, at, first, failed) {
  const list = new LongList({
    label: t("tree.entries", { path: path || "/" }),
    page: Math.max(pageSize(at), first.entries.length),
    first,
    load: (from, count) => look(path, at, from, count),
    row: (entry) => [
      make("span", { class: "entry" }, entry.name + (entry.kind === "directory" ? "/" : "")),
      make(
        "span",
        { class: "soft detail" },
        entry.target ? `→ ${entry.target}` : entry.kind === "file" ? bytesText(entry.size) : "",
      ),
      make("span", { class: "soft when" }, timeText(entry.mtime)),
    ],
    open: (entry) => go({ path: entry.target ?? join(path, entry.name), at }),
    failed,
  });
  return list.element;
}

const contentAt = async (path, at) =>
  decodeText((await ask(at ? { command: "show", path, at } : { command: "get", path })).data);

// Private content is not even loaded before a person has asked for it.
function fileContent(path, at, isPrivate) {
  const body = make("div");
  const open = () =>
    fillWith(body, async () => {
      const text = await contentAt(path, at);
      return make(
        "pre",
        { tabindex: 0, id: "content", "aria-label": path },
        text.includes("\0") ? t("past.binary") : text || t("tree.empty"),
      );
    });
  if (!isPrivate) open();
  else body.append(make("p", {}, t("tree.private")), make("button", { onclick: open }, t("tree.show_private")));
  return body;
}

export function openTree(root, query) {
  const path = query.get("path") ?? "";
  const at = query.get("at") ?? undefined;
  const problems = make("div");
  const main = make("div");
  const details = make("div", { id: "details" });
  const then = make("p", { class: "state warn", id: "then" }, t("tree.then", { position: at }));
  const compare = () => {
    fillWith(details, () => differences(path, at));
    details.scrollIntoView({ block: "nearest" });
  };
  const actions = make(
    "p",
    { class: "bar" },
    make("a", { href: historyUrl({ path }) }, t("past.changes")),
    at && make("button", { onclick: compare }, t("past.since")),
    at && path && make("button", { onclick: () => previewRestore({ path, at }) }, t("restore.this")),
    at && make("button", { onclick: () => previewRestore({ all: true, at }) }, t("restore.all")),
  );
  root.append(
    make("h1", {}, t("view.tree")),
    at ? then : "",
    timeChooser(path, at, problems),
    ...searchForm(path, at),
    problems,
    crumbs(path, at),
    main,
    actions,
    details,
  );
  fillWith(main, async () => {
    const entry = await look(path, at);
    if (entry.position) {
      const { version, time } = entry.position;
      then.textContent = t("tree.then_known", { version, time: timeText(time) });
    }
    if (entry.kind !== "directory") return fileContent(path, at, entry.private);
    const first = await inDisplayOrder(path, at, entry);
    return directoryList(path, at, first, (error) => problems.replaceChildren(errorText(error)));
  });
  if (path) showEdits(details, { path });
}
