// The branch and the commit that the page shows, and their menus. The tab remembers them for a reload.

import { fill, find } from "./dom.js";
import { shorten, show } from "./values.js";

/**
 * @import {Api} from "./api.js"
 * @typedef {{commit: string, generation: number, parents: string[], kind: string, actor: string, time: string, message: string}} Commit
 */

const KEY = "sluice-place";
const PAGE = 100;
const OLDER = "older";

/** @param {Commit} commit */
export function titleOf({ generation, time, message, kind }) {
  return `${generation} · ${shorten(show(message || kind), 50)} · ${time.slice(0, 16).replace("T", " ")} UTC`;
}

export function forgetPlace() {
  sessionStorage.removeItem(KEY);
}

export class Places {
  /** @type {Commit[]} newest first */
  commits = [];
  /** @type {{branch: string, head?: string, from?: {generation: number} | null}[]} */
  branches = [];
  #api;
  /** @type {string} */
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
    const stored = JSON.parse(sessionStorage.getItem(KEY) ?? "{}");
    this.#branch = api.session.branch ?? "main";
    if (stored.title === api.session.title) [this.#branch, this.#chosen] = [stored.branch, stored.commit];
    this.forgetCommits();
    this.#branchMenu.onchange = () => {
      this.chooseHead(this.#branchMenu.value);
      changed();
    };
    this.#commitMenu.onchange = () => {
      if (this.#commitMenu.value === OLDER) this.#limit *= 4;
      else this.#chosen = this.#commitMenu.value;
      this.#store();
      changed();
    };
  }

  /** @param {string} branch */
  chooseHead(branch) {
    [this.#branch, this.#chosen, this.#limit] = [branch, "", PAGE];
    this.#store();
    this.forgetCommits();
  }

  #store() {
    const { title } = this.#api.session;
    sessionStorage.setItem(KEY, JSON.stringify({ title, branch: this.#branch, commit: this.#chosen }));
  }

  /** The menus then have only what the user has chosen, and claim nothing about the branch's head. */
  forgetCommits() {
    this.commits = [];
    this.#list();
  }

  #list() {
    const names = new Set([...this.branches.map((each) => each.branch), this.#branch]); // it may have been deleted
    fill(this.#branchMenu, ...[...names].map((name) => new Option(show(name), name)));
    this.#branchMenu.value = this.#branch;
    const options = this.commits.map((commit) => new Option(titleOf(commit), commit.commit));
    if (this.#chosen && !options.some(({ value }) => value === this.#chosen)) options.push(new Option(this.#chosen));
    if (this.commits.length === this.#limit) options.push(new Option("Older commits…", OLDER));
    fill(this.#commitMenu, new Option(`latest (${this.commits[0]?.generation ?? "unknown"})`, ""), ...options);
    this.#commitMenu.value = this.#chosen;
  }

  get branch() {
    return this.#branch;
  }

  get atHead() {
    return !this.#chosen;
  }

  /** Reads the history again, and returns the commit to show. @param {AbortSignal} signal */
  async refresh(signal) {
    const branch = this.#branch;
    this.branches = await this.#api.documents("branch_list", {}, { signal });
    this.commits = await this.#api.documents("log", { branch, limit: this.#limit }, { signal });
    this.#list();
    return { branch, at: this.#chosen || this.commits[0].commit };
  }
}
