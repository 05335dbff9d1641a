// SPDX-License-Identifier: Apache-2.0
// The frame: who is asked, the views and their addresses (#/tree?path=...), and what the page is told all the time.
import { enter } from "/api.js";
import { findingCounts, openCluster } from "/cluster.js";
import { make, navigate, show } from "/dom.js";
import { openHistory } from "/edits.js";
import { openGuests } from "/guests.js";
import { findings, live, severityOf, watch } from "/live.js";
import { openMembers } from "/members.js";
import { chooseLanguage, language, languages, t } from "/texts.js";
import { openTree } from "/tree.js";

// Each opens itself in an element, with the parameters of the address, and returns what is called after each look at
// the cluster.
const views = { history: openHistory, cluster: openCluster, tree: openTree, guests: openGuests, members: openMembers };

const view = document.getElementById("view");
const notice = make("p", { id: "notice", role: "status" });
const node = make("span", { id: "node" });
const health = make("p", { id: "health", role: "status" });
let update = () => {};

const place = () => {
  const [name, query] = location.hash.replace(/^#\//, "").split("?");
  return { name: Object.hasOwn(views, name) ? name : "history", query: new URLSearchParams(query) };
};

function navigation() {
  return make(
    "nav",
    { "aria-label": t("frame.views") },
    Object.keys(views).map((name) => {
      const href = `#/${name}`;
      const onclick = () => location.hash === href && navigate(href);
      return make("a", { href, onclick, "aria-current": place().name === name && "page" }, t(`view.${name}`));
    }),
  );
}

function changeLanguage(event) {
  chooseLanguage(event.target.value);
  openView();
  document.querySelector("#head select").focus();
}

function drawHead() {
  document.documentElement.lang = language;
  document.getElementById("head").replaceChildren(
    make("p", { class: "brand" }, "cfsgate ", node),
    navigation(),
    health,
    make(
      "select",
      { "aria-label": t("frame.language"), onchange: changeLanguage },
      Object.entries(languages).map(([name, one]) =>
        make("option", { value: name, selected: name === language }, one.name),
      ),
    ),
    notice,
  );
}

function openView() {
  drawHead();
  const { name, query } = place();
  document.title = `${t(`view.${name}`)} – cfsgate`;
  view.replaceChildren();
  document.querySelector("dialog")?.remove();
  update = views[name](view, query) ?? (() => {});
  refresh();
}

const problems = { gone: "frame.gone", locked: "frame.locked", refused: "frame.refused" };

function refresh() {
  node.textContent = live.status?.node ?? "";
  show(notice, live.error ? t(problems[live.error.kind] ?? problems.refused, { why: live.error.message }) : "");
  const found = findings() ?? [];
  show(health, found.length > 0 && make("a", { href: "#/cluster", class: severityOf(found) }, findingCounts(found)));
  update();
}

let watching = null;

// A new ticket can come while the page is open: only the end of its address is another one then.
async function begin() {
  try {
    if (await enter()) live.error = null;
  } catch (error) {
    live.error = error;
  }
  openView();
  if (!live.error) watching ??= watch(refresh);
}

// A real reload would lose the key, which api.js must not store.
addEventListener("keydown", (event) => {
  if (event.key !== "F5" && !(event.key === "r" && (event.ctrlKey || event.metaKey))) return;
  event.preventDefault();
  openView();
});
addEventListener("hashchange", async () => {
  await begin();
  view.focus({ preventScroll: true });
  scrollTo(0, 0);
});
await begin();
