// SPDX-License-Identifier: Apache-2.0
// Describes an edit of a guest's configuration in one line: "100 (gitlab): cores, memory".
import { decodeText } from "/api.js";

const CONFIGURATION = /^nodes\/[^/]+\/(?:qemu-server|lxc)\/(\d+)\.conf$/;
const KEYS_SHOWN = 6;

// The lines of a configuration by their key. A snapshot or the pending section counts as one key.
function linesByKey(side) {
  const lines = decodeText(side?.data ?? "").split("\n").map((line) => line.trim()).filter(Boolean);
  let section;
  return Map.groupBy(lines, (line) => {
    if (/^\[.+\]$/.test(line)) section = line;
    return section ?? (line.startsWith("#") ? "description" : (/^([\w.-]+)\s*[:=]/.exec(line)?.[1] ?? "…"));
  });
}

const nameIn = (lines) => (lines.get("name") ?? lines.get("hostname"))?.at(-1).replace(/^\w+\s*.\s*/, "");

// A move is described by its paths.
export const hasGuestSummary = ({ what, path, before, after }) =>
  what !== "move" && CONFIGURATION.test(path) && !before?.purged && !after?.purged;

// `entry`: a file of the request `history`, with its contents.
export function guestSummary(entry) {
  const [before, after] = [entry.before, entry.after].map(linesByKey);
  const name = nameIn(after) ?? nameIn(before);
  const guest = CONFIGURATION.exec(entry.path)[1] + (name ? ` (${name})` : "");
  const differs = (key) => before.get(key)?.join("\n") !== after.get(key)?.join("\n");
  const keys = [...new Set([...after.keys(), ...before.keys()])].filter(differs);
  if (entry.what !== "modify" || keys.length === 0) return guest;
  return `${guest}: ${keys.slice(0, KEYS_SHOWN).join(", ")}${keys.length > KEYS_SHOWN ? ", …" : ""}`;
}
