// SPDX-License-Identifier: Apache-2.0
// Asks the server of this page: requests of the control socket (`ask`) and commands of `cfsgate` (`run`).

// What this page has got for its ticket: its number, and a key that no script can read. It is kept nowhere else: when a
// tunnel has ended, another user can take its port, and whatever the browser keeps for this address is his.
let own = null;
let count = 0;

// `kind`: "gone" (no server any more), "locked" (not the browser that has opened the printed address), "refused".
export class AskError extends Error {
  constructor(kind, text, code = "") {
    super(text);
    this.kind = kind;
    this.code = code;
  }
}

const encode = (text) => new TextEncoder().encode(text);

// A name that is not UTF-8 travels as {base64}. Here each of its high bytes is a NUL, which no name has, followed by the
// Latin-1 letter, so that it is readable and can be sent back.
const fromBytes = (key, value) =>
  typeof value?.base64 === "string" ? atob(value.base64).replace(/[\x80-\xff]/g, "\0$&") : value;

function toBytes(key, value) {
  if (typeof value !== "string" || !value.includes("\0")) return value;
  return { base64: btoa(value.replace(/\0(.)|[^\0]+/gs, (text, byte) => byte ?? String.fromCharCode(...encode(text)))) };
}

// Good for this request alone.
async function proofOf(path, body) {
  if (!own) return "";
  const number = ++count;
  const sum = await crypto.subtle.sign("HMAC", own.key, encode(`${number} ${path} ${body}`));
  const hex = [...new Uint8Array(sum)].map((byte) => byte.toString(16).padStart(2, "0")).join("");
  return `${own.page} ${number} ${hex}`;
}

async function post(call, value) {
  const path = `/api/${call}`;
  const body = JSON.stringify(value, toBytes);
  const proof = await proofOf(path, body);
  let response;
  let answer;
  try {
    response = await fetch(path, { method: "POST", headers: { "X-Cfsgate-Proof": proof }, body });
    answer = JSON.parse(await response.text(), fromBytes);
  } catch (error) {
    throw new AskError("gone", String(error));
  }
  if (response.ok) return answer;
  throw new AskError(response.status === 401 || call === "enter" ? "locked" : "refused", answer.error);
}

// The printed address ends with a ticket, good once. False: there is none.
export async function enter() {
  const ticket = location.hash.slice(1);
  if (ticket === "" || ticket.startsWith("/")) return false;
  history.replaceState(null, "", "/");
  const { page, key } = await post("enter", { ticket });
  const kind = { name: "HMAC", hash: "SHA-256" };
  own = { page, key: await crypto.subtle.importKey("raw", encode(key), kind, false, ["sign"]) };
  return true;
}

// Waits for the end of what the server has begun.
async function follow(news, say) {
  let seen = 0;
  for (;;) {
    seen += encode(news.said).length;
    if (news.said !== "") say(news.said);
    if (news.answer) return news.answer;
    news = await post("task", { task: news.task, seen });
  }
}

const checked = (answer) => {
  if (answer.ok) return answer;
  throw new AskError("refused", answer.error, answer.code);
};

// `request`: {command: "ls", path: "..."}, see docs/reference/api.md.
export const ask = async (request) => checked(await follow(await post("ask", { ...request, byte_strings: true }), () => {}));

// `call`: {command: "cluster join", operands, options, input}. Returns {code, output, errors}; `say` gets the output as
// it comes.
export const run = async (call, say = () => {}) => checked(await follow(await post("run", call), say));

// The object that a command prints with --json, also where it says why it did nothing.
export async function runForJson(call) {
  const done = await run({ ...call, options: { ...call.options, json: true } });
  try {
    return JSON.parse(done.output);
  } catch {
    throw new AskError("refused", done.errors || done.output || `exit code ${done.code}`);
  }
}

export function decodeText(base64) {
  const bytes = Uint8Array.from(atob(base64), (letter) => letter.charCodeAt(0));
  return new TextDecoder().decode(bytes);
}
