// SPDX-License-Identifier: Apache-2.0
// A command of the cluster manager, guided: what is asked for, its plan or what stands in its way, then its steps as
// they are done. The plans are those of `cfsgate cluster`.
import { run, runForJson } from "/api.js";
import { make } from "/dom.js";
import { errorText, fillWith } from "/past.js";
import { t } from "/texts.js";

const LINKS = 8;

// --- Fields: each is an element and a way to read it ---

const labelled = (label, input, hint) =>
  make("label", { class: "field" }, make("span", {}, label), input, hint && make("small", {}, hint));

export function textField(name, { long = false, hint = "", required = true } = {}) {
  const input = make(long ? "textarea" : "input", {
    name,
    required,
    spellcheck: "false",
    autocomplete: "off",
    rows: long && 4,
  });
  return { element: labelled(t(`field.${name}`), input, hint), read: () => input.value.trim() };
}

export function choiceField(name, choices) {
  const input = make(
    "select",
    { name },
    choices.map((one) => make("option", { value: one }, one)),
  );
  return { element: labelled(t(`field.${name}`), input), read: () => input.value };
}

export function switchField(name) {
  const input = make("input", { type: "checkbox", name });
  return { element: make("label", { class: "switch" }, input, t(`field.${name}`)), read: () => input.checked };
}

// The networks of links 0 to 7, by this host's address in each. Returns options such as {link0: "10.0.0.1"}.
export function linksField() {
  const selects = [];
  const rows = make("div");
  let networks = [];
  const add = () => {
    const label = t("field.link", { number: selects.length });
    const select = make(
      "select",
      {},
      make("option", { value: "" }, t("field.link_default")),
      networks.map((one) => make("option", { value: one.address }, `${one.interface}: ${one.address}`)),
    );
    selects.push(select);
    rows.append(labelled(label, select));
    more.hidden = selects.length >= LINKS;
  };
  const more = make("button", { type: "button", onclick: add }, t("field.more_links"));
  const element = make("fieldset", {}, make("legend", {}, t("field.links")), rows, more);
  runForJson({ command: "cluster networks" })
    .then((answer) => {
      networks = answer.networks;
      add();
    })
    .catch((error) => rows.append(errorText(error)));
  const read = () => Object.fromEntries(selects.map((one, i) => [`link${i}`, one.value]).filter(([, value]) => value));
  return { element, read };
}

// --- The steps ---

const problemItem = (problem) =>
  make(
    "li",
    {},
    make("strong", {}, problem.text),
    make("br"),
    problem.cure,
    problem.name &&
      make(
        "label",
        { class: "switch" },
        make("input", { type: "checkbox", name: "allow", value: problem.name }),
        t("steps.allow"),
      ),
  );

// Does it, and shows what it says.
function perform(call, out) {
  const said = make("pre", { tabindex: 0, "aria-label": t("steps.progress") });
  const state = make("p", { role: "status" }, t("steps.running"));
  out.replaceChildren(state, said);
  run(call, (text) => {
    said.append(text);
    said.scrollTop = said.scrollHeight;
  })
    .then(({ code }) => {
      state.textContent = code === 0 ? t("steps.done") : t("steps.failed");
      state.className = code === 0 ? "state good" : "state bad";
    })
    .catch((error) => out.append(errorText(error)));
}

function planParts(answer, call, out, again) {
  if (answer.problems) {
    return [
      make("h3", {}, t("steps.problems")),
      make("ul", { class: "problems" }, answer.problems.map(problemItem)),
      make("button", { type: "button", onclick: again }, t("steps.again")),
    ];
  }
  if (!answer.ok) throw new Error(answer.error);
  if (answer.steps.length === 0) return make("p", { class: "state good" }, t("steps.nothing", { done: answer.done }));
  const notes = [...answer.warnings, ...answer.notes];
  return [
    make("h3", {}, t("steps.plan")),
    make(
      "ol",
      {},
      answer.steps.map((step) => make("li", {}, step)),
    ),
    notes.length > 0 &&
      make(
        "ul",
        {},
        notes.map((note) => make("li", {}, note)),
      ),
    make("button", { type: "button", class: "main", onclick: () => perform(call, out) }, t("steps.do")),
  ];
}

// `call(values)` makes {command, operands, options, input} of what the fields say. `name` is that of its texts.
export function guided(name, fields, call) {
  const out = make("div", { class: "plan" });
  const check = (event) => {
    event?.preventDefault();
    const values = Object.fromEntries(Object.entries(fields).map(([key, field]) => [key, field.read()]));
    const allow = [...out.querySelectorAll("input[name=allow]:checked")].map((one) => one.value);
    const wanted = call(values);
    wanted.options = { ...wanted.options, ...(allow.length > 0 && { allow }) };
    fillWith(out, async () =>
      planParts(await runForJson({ ...wanted, options: { ...wanted.options, "dry-run": true } }), wanted, out, check),
    );
  };
  return make(
    "details",
    { name: "steps" },
    make("summary", {}, t(`${name}.title`)),
    make("p", {}, t(`${name}.about`)),
    make(
      "form",
      { onsubmit: check },
      Object.values(fields).map((field) => field.element),
      make("button", { class: "main" }, t("steps.check")),
    ),
    out,
  );
}
