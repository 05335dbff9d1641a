// SPDX-License-Identifier: Apache-2.0
// Guests by node. Those of a node that is off can go to another one.
import { ask, decodeText } from "/api.js";
import { make, table } from "/dom.js";
import { historyUrl } from "/edits.js";
import { live } from "/live.js";
import { fillWith } from "/past.js";
import { choiceField, guided } from "/steps.js";
import { t } from "/texts.js";

const NAMES_MAX = 300; // of so many guests the names are looked up
const FOLDERS = { qemu: "qemu-server", lxc: "lxc", openvz: "openvz" };

const readText = async (path) => decodeText((await ask({ command: "get", path })).data);

async function nameOf(guest) {
  const text = await readText(`nodes/${guest.node}/${FOLDERS[guest.type]}/${guest.id}.conf`).catch(() => "");
  return /^(?:name|hostname): *(.*)$/m.exec(text)?.[1] ?? "";
}

// By node: [{id, type, node, name}].
async function lookAtGuests() {
  const { ids = {} } = JSON.parse(await readText(".vmlist"));
  const guests = Object.entries(ids).map(([id, one]) => ({ id, ...one, name: "" }));
  await Promise.all(guests.slice(0, NAMES_MAX).map(async (guest) => (guest.name = await nameOf(guest))));
  return Map.groupBy(guests, (guest) => guest.node);
}

const moveGuests = (node, guests, others) =>
  guided(
    "take",
    {
      guest: choiceField("guest", [t("take.all"), ...guests.map((guest) => guest.id)]),
      target: choiceField("target", others),
    },
    ({ guest, target }) => ({
      command: "guests take",
      operands: [node],
      options: { to: target, ...(guest !== t("take.all") && { guest }) },
    }),
  );

function nodeSection(node, guests, members) {
  const isOff = members.some((one) => one.name === node && !one.online);
  const others = members.filter((one) => one.online).map((one) => one.name);
  return make(
    "section",
    { "data-node": node },
    make("h2", {}, node, isOff && make("span", { class: "off" }, ` ${t("cluster.offline")}`)),
    guests.length === 0
      ? make("p", { class: "soft" }, t("guests.none"))
      : table(
          [t("guests.id"), t("guests.name"), t("guests.kind"), t("view.history")],
          guests.map((guest) => [
            guest.id,
            guest.name || "–",
            guest.type,
            make("a", { href: historyUrl({ guest: guest.id }) }, t("edit.of_guest", { vmid: guest.id })),
          ]),
          { class: "guests" },
        ),
    isOff && guests.length > 0 && others.length > 0 && moveGuests(node, guests, others),
  );
}

export function openGuests(root) {
  const body = make("div");
  root.append(make("h1", {}, t("view.guests")), make("p", {}, t("guests.about")), body);
  let drawn = null;
  // After a move, when its steps are closed, the list is another one.
  body.addEventListener("toggle", () => (drawn = null), true);
  return () => {
    if (!live.status) return;
    const members = live.status.cluster?.nodes ?? [{ name: live.status.node, online: true }];
    const state = JSON.stringify(members.map((one) => [one.name, one.online]));
    if (state === drawn || body.querySelector("details[open]")) return;
    drawn = state;
    lookAtGuests()
      .then((guests) => {
        if (body.querySelector("details[open]")) return;
        const nodes = new Set([...members.map((one) => one.name), ...guests.keys()]);
        body.replaceChildren(...[...nodes].sort().map((node) => nodeSection(node, guests.get(node) ?? [], members)));
      })
      .catch((error) => fillWith(body, () => Promise.reject(error)));
  };
}
