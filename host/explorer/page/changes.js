// The changes view: how the commit that is shown differs from an earlier one, its fork, or another branch's head.

import { cell, showDetails } from "./details.js";
import { differenceCell } from "./differences.js";
import { button, counted, fill, find, make, number, table } from "./dom.js";
import { titleOf } from "./places.js";
import { Task } from "./tasks.js";
import { asMap, literal, parse, shorten, show } from "./values.js";

/**
 * @import {Api} from "./api.js"
 * @import {Places} from "./places.js"
 * @typedef {{branch: string, at: string}} Pinned
 */

const PAGE = 200;
const ROWS_MAX = 5000;

export class ChangesView {
  #api;
  #open;
  #task = new Task();
  #menu = find("base", HTMLSelectElement);
  #body = find("difference", HTMLElement);
  /** @type {Pinned[]} as in the menu */
  #bases = [];
  #place = { branch: "", at: "" };

  /**
   * @param {Api} api
   * @param {(id: string) => void} open draws a node
   */
  constructor(api, open) {
    this.#api = api;
    this.#open = open;
    this.#menu.onchange = () => {
      showDetails(); // which may have values of the last comparison
      this.#compare(PAGE);
    };
  }

  clear() {
    this.#task.cancel();
    for (const element of [this.#menu, this.#body, find("shown", HTMLElement)]) fill(element);
  }

  /**
   * @param {Places} places
   * @param {Pinned} place
   */
  show({ commits, branches }, place) {
    const position = commits.findIndex(({ commit }) => commit === place.at);
    const earlier = position < 0 ? [] : commits.slice(position + 1);
    const others = branches.flatMap(({ branch, head }) =>
      head && branch !== place.branch ? [{ branch, at: head }] : [],
    );
    const origin = branches.find(({ branch }) => branch === place.branch)?.from;
    const fork = origin ? [{ branch: place.branch, at: String(origin.generation) }] : [];
    const kept = place === this.#place ? this.#menu.value : null;
    this.#place = place;
    this.#bases = [...fork, ...earlier.map(({ commit }) => ({ branch: place.branch, at: commit })), ...others];
    const options = [
      ...fork.map(() => new Option("the fork of this branch", "fork")),
      ...earlier.map((commit) => new Option(`commit ${titleOf(commit)}`, commit.commit)),
      ...others.map(({ branch }) => new Option(`branch ${show(branch)}`, `branch ${branch}`)),
    ];
    const shown = commits[position];
    fill(find("shown", HTMLElement), shown ? `up to commit ${titleOf(shown)}, by ${show(shown.actor)}` : "");
    fill(this.#menu, ...options);
    const chosen = options.findIndex(({ value }) => value === kept);
    const isHead = position === 0; // a branch is reviewed as a whole, and an earlier commit by itself
    this.#menu.selectedIndex = chosen >= 0 ? chosen : isHead || earlier.length === 0 ? 0 : fork.length;
    this.#compare(PAGE);
  }

  /** @param {number} limit */
  #compare(limit) {
    const base = this.#bases[this.#menu.selectedIndex];
    const { branch, at } = this.#place;
    this.#task.start(async (signal) => {
      if (limit === PAGE)
        fill(this.#body, base ? null : make("p", "dim", "There is no earlier commit or other branch to compare with."));
      if (!base) return;
      const request = { ...base, to_branch: branch, to: at, captions: true };
      const [counts, lines, ...schemas] = await Promise.all([
        this.#counts(base, signal),
        this.#api.lines("snapshot_diff", request, { limit: limit + 1, signal }),
        ...[base, { branch, at }].map((place) => this.#schemaAt(place, signal)),
      ]);
      const rows = lines.slice(0, limit).map((line) => this.#row(asMap(parse(line)), schemas));
      const more =
        limit < ROWS_MAX
          ? button("", () => this.#compare(limit * 5), "More rows")
          : "sluice diff --values lists them all.";
      fill(
        this.#body,
        counts,
        rows.length > 0 ? make("h3", "", "Rows") : make("p", "dim", "No row differs."),
        rows.length > 0 ? table(["change", "type", "key", "values"], rows) : null,
        lines.length > limit ? make("p", "dim", `The first ${counted(limit, "row")}. `, more) : null,
      );
    });
  }

  /**
   * `diff` takes another branch only by name, which a checkpoint or a number can hide. `show` finds the same commit.
   * @param {Pinned} base
   * @param {AbortSignal} signal
   */
  async #counts(base, signal) {
    const { branch, at } = this.#place;
    const from = base.branch === branch ? base.at : base.branch;
    const [found] =
      from === base.at
        ? [{ commit: from }]
        : await this.#api.documents("show", { branch, commit: from }, { signal }).catch(() => []);
    if (found?.commit !== base.at)
      return make("p", "dim", "There are no totals: that branch has changed, or its name also names a commit.");
    const types = await this.#api.documents("diff", { branch, from, to: at, by: "both" }, { signal });
    const rows = types.map(({ type, inserted, updated, deleted, schema }) => [
      cell(type),
      ...[inserted, updated, deleted].map((count) => make("td", "number", number(count))),
      make("td", "", schema ?? ""),
    ]);
    return rows.length > 0 ? table(["type", "inserted", "updated", "deleted", "schema"], rows) : null;
  }

  /** @param {Pinned} place @param {AbortSignal} signal */
  async #schemaAt(place, signal) {
    return asMap(parse((await this.#api.lines("schema_show", place, { signal })).join("\n")));
  }

  /** @param {Map<string, unknown>} change @param {Map<string, unknown>[]} schemas */
  #row(change, schemas) {
    const kind = String(change.get("change"));
    const key = change.get("key") ?? change.get("_row_id");
    const ends = change.has("from") ? `${show(change.get("from"))} → ${show(change.get("to"))}` : "";
    const id = String(change.get("id") ?? `${change.get("type")}:${literal(key)}`);
    const title = change.has("caption") ? shorten(show(change.get("caption")), 240) : ends || show(key);
    const named = ends || kind === "delete" ? title : button("link", () => this.#open(id), title);
    return [
      make("td", kind, kind),
      cell(change.get("type")),
      make("td", "", named, ends && change.has("key") && !change.has("id") ? make("div", "dim", show(key)) : null),
      differenceCell(change, schemas),
    ];
  }
}
