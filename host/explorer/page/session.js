// Getting a token: from the ticket in the link of `sluice ui`, or from the form of a host.
//
// There is no cookie, which the servers on other ports would get too. The token of `sluice ui` dies with the command, so
// all tabs share it. A host's token stays in its tab.

import { Api, ApiError } from "./api.js";
import { find } from "./dom.js";
import { forgetHostedHistories } from "./history.js";
import { forgetPlace } from "./places.js";

/** @import {Session} from "./api.js" */

const KEY = "sluice-session";

/** @param {string} ticket */
async function trade(ticket) {
  const headers = { Authorization: `Bearer ${ticket}` };
  const response = await fetch("session", { method: "POST", headers }).catch((cause) => {
    throw new Error("The server does not answer. If it is still running, reload the page.", { cause });
  });
  history.replaceState(null, "", location.pathname); // not earlier, so that a reload can try the ticket again
  if (response.ok) {
    forgetPlace();
    localStorage.setItem(KEY, await response.text());
  } else if (response.status !== 410 || !localStorage.getItem(KEY)) {
    throw new Error(await response.text());
  }
}

/** @param {Session} session */
async function check(session) {
  await new Api(session).lines("snapshot", { branch: session.branch });
  return session;
}

/** Resolves with the stored session, if the server still accepts it. */
async function resume() {
  const stored = sessionStorage.getItem(KEY) ?? localStorage.getItem(KEY);
  try {
    return stored ? await check(JSON.parse(stored)) : null;
  } catch (error) {
    if (error instanceof ApiError && error.status === 401) forget();
    throw error;
  }
}

export function forget() {
  forgetHostedHistories();
  forgetPlace();
  sessionStorage.removeItem(KEY);
  localStorage.removeItem(KEY);
}

/** @param {unknown} error */
export function refuse(error, withFields = false) {
  const line = find("login-error", HTMLElement);
  line.textContent = error instanceof Error ? error.message : String(error);
  line.hidden = !error;
  find("login-fields", HTMLElement).hidden = !withFields;
  find("loading", HTMLElement).hidden = true;
  find("login", HTMLElement).hidden = false;
}

/** @param {string} graph @returns {Promise<Session>} */
function ask(graph) {
  const form = find("login", HTMLFormElement);
  const field = (/** @type {string} */ name) => find(`login-${name}`, HTMLInputElement);
  field("graph").value = graph;
  field(graph ? "token" : "graph").focus();
  return new Promise((resolve) => {
    form.onsubmit = (event) => {
      event.preventDefault();
      const name = field("graph").value;
      const session = { graph: name, title: name, token: field("token").value.trim(), branch: field("branch").value };
      check(session).then(
        () => {
          sessionStorage.setItem(KEY, JSON.stringify(session));
          forgetPlace();
          form.reset();
          form.hidden = true;
          resolve(session);
        },
        (error) => {
          const isRefused = error instanceof ApiError && error.status === 401; // a host does not say which is wrong
          refuse(isRefused ? "There is no graph of this name, or the token is not valid for it." : error, true);
        },
      );
    };
  });
}

/** Null if there is none to be had; the page then says why. */
export async function openSession() {
  const fragment = new URLSearchParams(location.hash.slice(1));
  const ticket = fragment.get("ticket");
  const graph = fragment.get("graph") ?? "";
  addEventListener("hashchange", () => location.reload()); // a new link in the same tab
  /** @type {unknown} */
  let failure = "";
  try {
    if (ticket) await trade(ticket);
    const session = await resume();
    if (session && (!graph || graph === session.graph)) return session;
  } catch (error) {
    failure = error;
  }
  const hosted = !ticket && (await fetch("session")).status === 404;
  refuse(
    failure || (hosted ? "" : "Open the link that sluice ui printed. If it was used, start sluice ui again."),
    hosted,
  );
  return hosted ? ask(graph) : null;
}
