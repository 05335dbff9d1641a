// SPDX-License-Identifier: Apache-2.0
// All texts of the page, by key. Another language is one more file like texts_en.js, and a line here.
import en from "/texts_en.js";
import ko from "/texts_ko.js";

export const languages = { en: { name: "English", texts: en }, ko: { name: "한국어", texts: ko } };

const KEPT = "cfsgate-language";
const wanted = [localStorage.getItem(KEPT), ...navigator.languages.map((one) => one.slice(0, 2)), "en"];
export let language;
let dates;
let numbers;

function use(name) {
  language = name;
  dates = new Intl.DateTimeFormat(name, { dateStyle: "full" });
  numbers = new Intl.NumberFormat(name, { maximumFractionDigits: 1 });
}
use(wanted.find((one) => Object.hasOwn(languages, one)));

// For what is drawn from now on.
export function chooseLanguage(name) {
  localStorage.setItem(KEPT, name);
  use(name);
}

// t("edit.version", {version: 17}). A missing key shows as itself.
export const t = (key, values = {}) =>
  (languages[language].texts[key] ?? key).replace(/\{(\w+)\}/g, (all, name) => values[name] ?? all);

// `seconds`: since 1970. The commands accept this format, and the offset holds on a node in another time zone.
export function timeText(seconds) {
  if (!seconds) return "–";
  const east = -60 * new Date(seconds * 1000).getTimezoneOffset();
  const utc = (time) => new Date(time * 1000).toISOString().replace("T", " ");
  return `${utc(seconds + east).slice(0, 19)} ${east < 0 ? "-" : "+"}${utc(Math.abs(east)).slice(11, 16)}`;
}

export const dateText = (seconds) => dates.format(new Date(seconds * 1000));

export const numberText = (number) => numbers.format(number);

export function bytesText(bytes) {
  const units = ["B", "KiB", "MiB", "GiB"];
  const step = Math.min(units.length - 1, Math.floor(Math.log2(Math.max(bytes, 1)) / 10));
  return `${numberText(bytes / 1024 ** step)} ${units[step]}`;
}

export function durationText(seconds) {
  if (seconds < 1) return `${numberText(Math.round(seconds * 1000))} ms`;
  for (const [unit, size] of [
    ["d", 86400],
    ["h", 3600],
    ["min", 60],
  ]) {
    if (seconds >= size) return `${numberText(seconds / size)} ${unit}`;
  }
  return `${numberText(seconds)} s`;
}
