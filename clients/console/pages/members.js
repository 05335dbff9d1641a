// SPDX-License-Identifier: Apache-2.0
// Making a cluster, joining it, inviting hosts, taking nodes out, the quorum device.
import { run, runForJson } from "/api.js";
import { make, table } from "/dom.js";
import { live } from "/live.js";
import { fillWith } from "/past.js";
import { choiceField, guided, linksField, switchField, textField } from "/steps.js";
import { t, timeText } from "/texts.js";

const createCluster = () =>
  guided("create", { cluster: textField("cluster"), links: linksField() }, ({ cluster, links }) => ({
    command: "cluster create",
    operands: [cluster],
    options: links,
  }));

// The line goes to the input of the command, where no other program sees it.
const joinCluster = () =>
  guided(
    "join",
    {
      line: textField("line", { long: true }),
      links: linksField(),
      guests: switchField("keep_guests"),
      numbers: switchField("renumber"),
    },
    ({ line, links, guests, numbers }) => ({
      command: "cluster join",
      operands: ["-"],
      input: `${line}\n`,
      options: { ...links, "keep-guests": guests, renumber: numbers },
    }),
  );

const removeNode = (names) => [
  guided("delnode", { node: choiceField("node", names) }, ({ node }) => ({
    command: "cluster delnode",
    operands: [node],
  })),
  guided("remove", { node: choiceField("node", names) }, ({ node }) => ({
    command: "cluster remove",
    operands: [node],
  })),
];

const quorumDevice = (has) =>
  has
    ? guided("device_remove", {}, () => ({ command: "cluster qdevice-remove" }))
    : guided("device", { witness: textField("witness", { long: true }) }, ({ witness }) =>
        witness.startsWith("cfsgate-witness:")
          ? { command: "cluster qdevice-setup", operands: ["-"], input: `${witness}\n` }
          : { command: "cluster qdevice-setup", operands: [witness] },
      );

// --- Invitations ---

async function invitationList(again) {
  const { ok, error, invitations } = await runForJson({ command: "cluster invitations" });
  if (!ok) throw new Error(error);
  if (invitations.length === 0) return make("p", {}, t("invite.none"));
  const revoke = (node) =>
    again(async () => {
      const done = await run({ command: "cluster invite", operands: [node], options: { revoke: true } });
      if (done.code !== 0) throw new Error(done.output);
    });
  return table(
    [t("field.node"), t("invite.until"), ""],
    invitations.map((one) => [
      one.node,
      timeText(one.until),
      make("button", { onclick: () => revoke(one.node) }, t("invite.revoke")),
    ]),
  );
}

function invitations() {
  const list = make("div");
  const line = make("div", { "aria-live": "polite" });
  const name = textField("new_node");
  const showList = (before = () => {}) =>
    fillWith(list, async () => {
      await before();
      return invitationList(showList);
    });
  const invite = (event) => {
    event.preventDefault();
    fillWith(line, async () => {
      const answer = await runForJson({ command: "cluster invite", operands: [name.read()] });
      if (!answer.ok) throw new Error(answer.error);
      showList();
      const text = make(
        "textarea",
        { readonly: true, rows: 4, id: "invitation", "aria-label": t("invite.line") },
        answer.invitation,
      );
      return [
        make("p", {}, t("invite.how", { node: answer.node, until: timeText(answer.until) })),
        text,
        make("button", { onclick: () => navigator.clipboard.writeText(answer.invitation) }, t("invite.copy")),
      ];
    });
  };
  return make(
    "details",
    { name: "steps", ontoggle: (event) => event.target.open && showList() },
    make("summary", {}, t("invite.title")),
    make("p", {}, t("invite.about")),
    make("form", { onsubmit: invite }, name.element, make("button", { class: "main" }, t("invite.do"))),
    line,
    list,
  );
}

// --- The view: drawn anew when the node joins or leaves, or a member comes or goes ---

export function openMembers(root) {
  const body = make("div");
  root.append(make("h1", {}, t("view.members")), body);
  let drawn = null;
  return () => {
    if (!live.status) return;
    const { cluster, node } = live.status;
    const others = cluster?.nodes.map((one) => one.name).filter((name) => name !== node) ?? [];
    const state = JSON.stringify([cluster?.name, others, cluster?.votes?.device ?? null]);
    // What a person is at is not taken away: a plan shows its end.
    if (state === drawn || body.querySelector("details[open]")) return;
    drawn = state;
    body.replaceChildren(
      ...(cluster
        ? [
            make("p", {}, t("members.in", { node, cluster: cluster.name })),
            invitations(),
            ...(others.length > 0 ? removeNode(others) : []),
            quorumDevice(Boolean(cluster.votes?.device)),
          ]
        : live.status.shadow
          ? [make("p", {}, t("cluster.shadow", { node }))]
          : [make("p", {}, t("cluster.local", { node })), createCluster(), joinCluster()]),
    );
  };
}
