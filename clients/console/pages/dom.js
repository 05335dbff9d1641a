// SPDX-License-Identifier: Apache-2.0
// Makes elements. Texts are never read as HTML.

const SVG = "http://www.w3.org/2000/svg";

function fill(element, properties, children) {
  for (const [name, value] of Object.entries(properties)) {
    if (value === null || value === undefined || value === false) continue;
    if (name.startsWith("on")) element.addEventListener(name.slice(2), value);
    else if (name === "value" || name === "checked") element[name] = value;
    else element.setAttribute(name, value === true ? "" : value);
  }
  element.append(
    ...children.flat(Infinity).filter((child) => child !== null && child !== undefined && child !== false),
  );
  return element;
}

// make("button", {class: "main", onclick: go}, "Go"). Children may be lists, and null for none.
export const make = (tag, properties = {}, ...children) => fill(document.createElement(tag), properties, children);
export const makeSvg = (tag, properties = {}, ...children) =>
  fill(document.createElementNS(SVG, tag), properties, children);

export const table = (heads, rows, properties = {}) =>
  make(
    "div",
    { class: "wide", tabindex: 0 },
    make(
      "table",
      properties,
      make(
        "thead",
        {},
        make(
          "tr",
          {},
          heads.map((head) => make("th", { scope: "col" }, head)),
        ),
      ),
      make(
        "tbody",
        {},
        rows.map((cells) =>
          make(
            "tr",
            {},
            cells.map((cell) => make("td", {}, cell)),
          ),
        ),
      ),
    ),
  );

// Opens the view at this address, or reloads it if it is open already.
export function navigate(hash) {
  if (location.hash === hash) dispatchEvent(new Event("hashchange"));
  else location.hash = hash;
}

// Replaces what is in the element where it has changed, so that a person who reads or selects is not disturbed.
export function show(element, ...children) {
  const next = make("div", {}, ...children);
  if (next.innerHTML === element.innerHTML) return;
  element.replaceChildren(...next.childNodes);
}
