// The result of a statement: its table, its drawing, and its part of the footer.
//
// A result belongs to one statement, branch and commit. Its owner clears it when another branch or commit is shown, and before
// another statement runs. While the editor has another statement, the result is marked as old and cannot be saved.

import { cell } from "./details.js";
import { button, counted, dot, fill, find, make, number, table } from "./dom.js";
import { same } from "./history.js";
import { Entity, entitiesOf, show } from "./values.js";

/**
 * @import {Place, Result, Summary} from "./api.js"
 * @import {GraphView} from "./graph.js"
 * @import {Entry} from "./history.js"
 * @import {Schema} from "./schema.js"
 * @typedef {{text: string, params?: object | string, opens?: string}} Request  `opens` is a node to expand.
 * @typedef {{request: Request, place: Place, result: Result, limit: number, elapsed: number}} Shown
 *   `limit` is the number of rows on the page; the result may have more.
 */

export const ROWS_MAX = 5000;

/** @param {Request} request @returns {Entry} */
export function entryOf({ text, params }) {
  return { text, parameters: typeof params === "string" ? params : "" };
}

/** A repeated write has no counts of its own, but its receipt has the rows of the first. @param {Summary} summary */
function describeWrite({ changes, index_changes, commit, repeated, inserted, updated, deleted }) {
  const ofRows = { rows_inserted: inserted, rows_updated: updated, rows_deleted: deleted };
  const counts = Object.entries(repeated ? ofRows : { ...changes, ...index_changes })
    .filter(([, count]) => count)
    .map(([name, count]) => `${name.replace("_", " ")}: ${number(count ?? 0)}`);
  return commit ? [...counts, `committed as commit ${commit.generation}`] : ["no changes"];
}

/** @param {Shown} shown */
function describeRows({ result: { total }, limit }) {
  if (total === null) return `the first ${counted(limit, "row")}`;
  return total > limit ? `the first ${counted(limit, "row")} of ${number(total)}` : counted(total, "row");
}

/** @param {Shown} shown */
function summarize(shown) {
  const { columns, summary, total } = shown.result;
  if (shown.request.opens) return total === 0 ? "This commit does not have that node." : "the node that you opened";
  const parts = columns.length === 0 && summary.changes ? [] : [describeRows(shown)];
  if (summary.changes) parts.push(...describeWrite(summary));
  return [...parts, ...(summary.warnings ?? []).map(show), `${shown.elapsed} ms`].join(" · ");
}

export class ResultView {
  /** @type {Shown | null} */
  shown = null;
  #graph;
  #schema;

  /** @param {GraphView} graph @param {Schema} schema */
  constructor(graph, schema) {
    this.#graph = graph;
    this.#schema = schema;
  }

  clear() {
    this.shown = null;
    this.#graph.clear({ branch: "" });
    fill(find("table", HTMLElement));
  }

  /** Returns the view that suits the result, and the drawing's progress. @param {Shown} shown @param {AbortSignal} signal */
  show(shown, signal) {
    const { result, request } = shown;
    const rows = result.rows.slice(0, shown.limit);
    const cells = rows.map((row) => row.map((value) => this.#cell(value)));
    this.shown = shown;
    this.#graph.clear(shown.place);
    fill(find("table", HTMLElement), result.columns.length > 0 ? table(result.columns.map(show), cells) : null);
    const drawn = this.#graph.draw({ ...result, rows }, signal, !request.opens);
    return { view: entitiesOf(rows).length > 0 ? "graph" : "table", drawn };
  }

  /** @param {{view: string, editor: Entry, isBusy: boolean, note: string}} page  A note replaces the summary. */
  updateFooter({ view, editor, isBusy, note }) {
    const shown = view === "graph" || view === "table" ? this.shown : null;
    const isOfStatement = shown !== null && !shown.request.opens;
    const isOld = isOfStatement && !same(entryOf(shown.request), editor);
    const isUsable = isOfStatement && !isOld && !isBusy;
    const hasMore = shown !== null && shown.limit < Math.min(shown.result.total ?? Infinity, ROWS_MAX);
    find("status", HTMLElement).textContent = note || (shown ? summarize(shown) : "");
    find("outdated", HTMLElement).hidden = !isOld;
    find("drawn", HTMLElement).hidden = !shown;
    find("more-rows", HTMLElement).hidden = !(isUsable && hasMore);
    find("exports", HTMLElement).hidden = !(isUsable && shown.result.columns.length > 0);
    find("png", HTMLButtonElement).disabled = isOld;
  }

  /** @param {unknown} value */
  #cell(value) {
    if (!(value instanceof Entity)) return cell(value);
    return make(
      "td",
      "",
      button("link", () => this.#graph.describe(value), dot(this.#schema.styleOf(value)), value.caption),
    );
  }
}
