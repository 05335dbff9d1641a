// SPDX-License-Identifier: Apache-2.0
// Two texts side by side.
import { make } from "/dom.js";
import { diffWordsWithSpace } from "/jsdiff.js";
import { t } from "/texts.js";

const CELLS_MAX = 4_000_000; // bounds the work for the lines of a file, and again for their words
const AROUND = 3;

// Lengths of the longest common part of the rests of both, from each pair of lines on.
function commonLengths(one, other) {
  const width = other.length + 1;
  const lengths = new Uint16Array((one.length + 1) * width);
  for (let i = one.length - 1; i >= 0; --i) {
    for (let j = other.length - 1; j >= 0; --j) {
      lengths[i * width + j] =
        one[i] === other[j]
          ? lengths[(i + 1) * width + j + 1] + 1
          : Math.max(lengths[(i + 1) * width + j], lengths[i * width + j + 1]);
    }
  }
  return (i, j) => lengths[i * width + j];
}

// Rows [line before, line after]; null where one side has none. What is too long to compare counts as replaced.
function pairMiddle(one, other) {
  const rows = [];
  const gone = [];
  const come = [];
  const flush = () => {
    for (let i = 0; i < Math.max(gone.length, come.length); ++i) rows.push([gone[i] ?? null, come[i] ?? null]);
    gone.length = come.length = 0;
  };
  const isShort = (one.length + 1) * (other.length + 1) <= CELLS_MAX;
  const common = isShort ? commonLengths(one, other) : () => 0;
  let i = 0;
  let j = 0;
  while (i < one.length || j < other.length) {
    if (isShort && i < one.length && j < other.length && one[i] === other[j]) {
      flush();
      rows.push([one[i++], other[j++]]);
    } else if (j >= other.length || (i < one.length && common(i + 1, j) >= common(i, j + 1))) {
      gone.push(one[i++]);
    } else {
      come.push(other[j++]);
    }
  }
  flush();
  return rows;
}

export function pairLines(before, after) {
  const one = before === "" ? [] : before.replace(/\n$/, "").split("\n");
  const other = after === "" ? [] : after.replace(/\n$/, "").split("\n");
  const shorter = Math.min(one.length, other.length);
  let start = 0;
  while (start < shorter && one[start] === other[start]) ++start;
  let end = 0;
  while (end < shorter - start && one.at(-1 - end) === other.at(-1 - end)) ++end;
  const same = (lines) => lines.map((line) => [line, line]);
  return [
    ...same(one.slice(0, start)),
    ...pairMiddle(one.slice(start, one.length - end), other.slice(start, other.length - end)),
    ...same(one.slice(one.length - end)),
  ];
}

// Returns a function that marks the changed words in a row. Rows beyond the budget stay unmarked.
function wordMarker() {
  let budget = CELLS_MAX;
  return ([one, other]) => {
    if (!one || !other || one === other) return [one, other];
    const cost = Math.max(one.length, other.length) ** 2;
    if (cost > budget) return [one, other];
    budget -= cost;
    const parts = diffWordsWithSpace(one, other);
    return [
      parts.map((part) => (part.removed ? make("del", {}, part.value) : part.added ? null : part.value)),
      parts.map((part) => (part.added ? make("ins", {}, part.value) : part.removed ? null : part.value)),
    ];
  };
}

const isBinary = (text) => text.includes("\0");

// `heads`: what both sides are.
export function sideBySide(before, after, heads) {
  if (isBinary(before) || isBinary(after)) return make("p", {}, t("past.binary"));
  const rows = pairLines(before, after);
  const isSame = ([one, other]) => one === other;
  const isNear = (at) => !rows.slice(Math.max(0, at - AROUND), at + AROUND + 1).every(isSame);
  const markWords = wordMarker();
  const numbers = [0, 0];
  const shown = [];
  let hidden = 0;
  const tellHidden = () => {
    if (hidden > 0)
      shown.push(make("tr", { class: "skipped" }, make("td", { colspan: 4 }, t("past.same_lines", { count: hidden }))));
    hidden = 0;
  };
  rows.forEach((row, at) => {
    row.forEach((line, side) => (numbers[side] += line === null ? 0 : 1));
    if (!isNear(at)) return ++hidden;
    tellHidden();
    const classes = isSame(row) ? ["same", "same again"] : ["gone", "come"];
    shown.push(
      make(
        "tr",
        {},
        markWords(row).map((line, side) => [
          make("td", { class: `number ${line === null ? "none" : classes[side]}` }, line !== null && numbers[side]),
          make("td", { class: line === null ? "none" : classes[side] }, line),
        ]),
      ),
    );
  });
  tellHidden();
  return make(
    "div",
    { class: "wide", tabindex: 0, role: "region", "aria-label": t("past.differences") },
    make(
      "table",
      { class: "compare" },
      make(
        "thead",
        {},
        make(
          "tr",
          {},
          heads.map((head, side) => make("th", { colspan: 2, scope: "colgroup" }, `${"−+"[side]} ${head}`)),
        ),
      ),
      make("tbody", {}, shown),
    ),
  );
}
