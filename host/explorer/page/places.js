// The branch and the commit that the page shows, and their menus.

import { fill, find } from "./dom.js";
import { shorten, show } from "./values.js";

/**
 * @import {Api} from "./api.js"
 * @typedef {{commit: string, generation: number, parents: string[], kind: string, actor: string, time: string, message: string}} Commit
 */

const PAGE = 100;
const OLDER = "older";

/** @param {Commit} commit */
export function titleOf({ generation, time, message, kind }) {
  return `${generation} · ${shorten(show(message || kind), 50)} · ${time.slice(0, 16).replace("T", " ")}`;
}

export class Places {
  /** @type {Commit[]} newest first */
  commits = [];
  /** @type {{branch: string, head?: string, from?: {generation: number} | null}[]} */
  branches = [];
  #api;
  #branch;
  #chosen = ""; // a commit; "": the head
  #limit = PAGE;
  #branchMenu = find("branch", HTMLSelectElement);
  #commitMenu = find("commit", HTMLSelectElement);

  /**
   * @param {Api} api
   * @param {() => void} changed
   */
  constructor(api, changed) {
    this.#api = api;
    this.#branch = api.session.branch ?? "main";
    this.#branchMenu.onchange = () => {
      [this.#branch, this.#chosen, this.#limit] = [this.#branchMenu.value, "", PAGE];
      changed();
    };
    this.#commitMenu.onchange = () => {
      if (this.#commitMenu.value === OLDER) this.#limit *= 4;
      else this.#chosen = this.#commitMenu.value;
      changed();
    };
  }

  get atHead() {
    return !this.#chosen;
  }

  /** Reads the history again, and returns the commit to show. @param {AbortSignal} signal */
  async refresh(signal) {
    const branch = this.#branch;
    this.branches = await this.#api.documents("branch_list", {}, { signal });
    const names = new Set([...this.branches.map((each) => each.branch), branch]); // it may have been deleted
    fill(this.#branchMenu, ...[...names].map((name) => new Option(show(name), name)));
    this.#branchMenu.value = branch;
    this.commits = await this.#api.documents("log", { branch, limit: this.#limit }, { signal });
    const options = this.commits.map((commit) => new Option(titleOf(commit), commit.commit));
    if (this.#chosen && !options.some(({ value }) => value === this.#chosen)) options.push(new Option(this.#chosen));
    if (this.commits.length === this.#limit) options.push(new Option("Older commits…", OLDER));
    fill(this.#commitMenu, new Option(`latest (${this.commits[0].generation})`, ""), ...options);
    this.#commitMenu.value = this.#chosen;
    return { branch, at: this.#chosen || this.commits[0].commit };
  }
}
