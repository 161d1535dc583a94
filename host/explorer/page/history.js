// The statements of one graph with their parameters, oldest first.
//
// They are stored where the token is: for `sluice ui` in all tabs, and for a host in one tab until its user signs out.
// An entry that is very long, or that holds the token, stays in memory.

/** @typedef {{text: string, parameters: string}} Entry */

const PREFIX = "sluice-history:";
const ENTRIES_MAX = 100;
const STORED_LENGTH = 10000; // of an entry, so that a full history is a fraction of the browser's quota

/** @param {Entry} a @param {Entry | undefined} b */
export function same(a, b) {
  return a.text === b?.text && a.parameters === b.parameters;
}

export function forgetHostedHistories() {
  for (const key of Object.keys(sessionStorage)) if (key.startsWith(PREFIX)) sessionStorage.removeItem(key);
}

export class StatementHistory {
  #storage;
  #key;
  #token;
  /** Why the last entry could not be stored. That must not keep a statement from running. */
  failure = "";

  /** @param {import("./api.js").Session} session */
  constructor({ title, token, writes }) {
    this.#storage = writes === undefined ? sessionStorage : localStorage;
    this.#key = PREFIX + title;
    this.#token = token;
    this.entries = this.#stored();
  }

  /** @returns {Entry[]} */
  #stored() {
    return JSON.parse(this.#storage.getItem(this.#key) ?? "[]");
  }

  /** @param {Entry} entry */
  add(entry) {
    const appended = (/** @type {Entry[]} */ entries) =>
      [...entries.filter((each) => !same(each, entry)), entry].slice(-ENTRIES_MAX);
    const content = entry.text + entry.parameters;
    if (!entry.text.trim()) return;
    this.entries = appended(this.entries);
    if (content.length > STORED_LENGTH || content.includes(this.#token)) return;
    try {
      this.#storage.setItem(this.#key, JSON.stringify(appended(this.#stored()))); // other tabs add theirs
      this.failure = "";
    } catch (error) {
      this.failure = `The browser did not store the history: ${error}`;
    }
  }

  clear() {
    this.entries = [];
    this.#storage.removeItem(this.#key);
  }
}
