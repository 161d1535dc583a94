// The page as a whole: its views, and the running of statements.
//
// Each run first finds the commit to read, and names it in every request. So a result, its further rows and its
// expansions agree, and the server refuses a statement that writes. Only "Allow writes" leaves the commit out.

import { Api, ApiError } from "./api.js";
import { ChangesView } from "./changes.js";
import { cell } from "./details.js";
import { button, counted, dot, fill, find, make, table } from "./dom.js";
import { Editor } from "./editor.js";
import * as files from "./export.js";
import { GraphView } from "./graph.js";
import { Places } from "./places.js";
import { Schema } from "./schema.js";
import { search } from "./search.js";
import * as statements from "./statements.js";
import { Task } from "./tasks.js";
import { Entity, entitiesOf, show } from "./values.js";

/**
 * @import {Place, Reading, Result, Session} from "./api.js"
 * @typedef {statements.Statement & {limit?: number, opens?: string}} Request  `opens` is a node to expand.
 */

const VIEWS = ["schema", "graph", "table", "changes"];
const PAGE = 200;
const ROWS_MAX = 5000;
const EXPORTED_MAX = 100000;

/** @param {Result} result */
function summarize({ columns, rows, more, summary }) {
  const changes = Object.entries(summary.changes ?? {}).filter(([, count]) => count > 0);
  const rowCount =
    columns.length === 0 && summary.changes ? [] : [`${more ? "the first " : ""}${counted(rows.length, "row")}`];
  const parts = [
    ...rowCount,
    ...changes.map(([name, count]) => `${name.replace("_", " ")}: ${count}`),
    ...(summary.warnings ?? []).map(show),
  ];
  return parts.join(" · ") || "no changes";
}

export class Explorer {
  #api;
  #places;
  #schema;
  #graph;
  #changes;
  #editor;
  #task = new Task();
  #searching = new Task();
  #view = "schema";
  #place = { branch: "", at: "" };
  /** @type {Request | null} the last read, which is run again at another commit */
  #shown = null;
  /** @type {Result | null} */
  #result = null;
  #writes = find("writes", HTMLInputElement);
  #status = find("status", HTMLElement);
  #search = find("search", HTMLInputElement);
  #more = find("more-rows", HTMLButtonElement);
  #stop = find("stop", HTMLButtonElement);

  /** @param {Session} session */
  constructor(session) {
    this.#api = new Api(session);
    this.#places = new Places(this.#api, () => this.#refresh());
    this.#schema = new Schema((type) => {
      this.#editor.set(statements.sample(type));
      this.#run({ text: statements.sample(type) });
    });
    this.#editor = new Editor({
      api: this.#api,
      schema: this.#schema,
      place: () => this.#place,
      run: (statement) => this.#run(statement, this.#writes.checked && !this.#writes.disabled),
    });
    this.#graph = new GraphView(this.#api, this.#schema);
    this.#changes = new ChangesView(this.#api, (id) => this.#open(id));
    this.#listen();
    this.#choose("schema");
    this.#refresh();
  }

  #listen() {
    for (const view of VIEWS) find(`tab-${view}`, HTMLElement).onclick = () => this.#choose(view);
    find("refresh", HTMLElement).onclick = () => this.#refresh();
    find("fit", HTMLElement).onclick = () => this.#drawing()?.fit();
    find("arrange", HTMLElement).onclick = () => this.#drawing()?.arrange();
    find("csv", HTMLElement).onclick = () => this.#exportRows("csv");
    find("json", HTMLElement).onclick = () => this.#exportRows("json");
    find("png", HTMLElement).onclick = () => this.#exportPicture();
    find("search-form", HTMLElement).onsubmit = (event) => {
      event.preventDefault();
      this.#find();
    };
    this.#search.oninput = () => this.#search.value || this.#find();
    this.#stop.onclick = () => this.#task.cancel();
    this.#more.onclick = () =>
      this.#shown && this.#run({ ...this.#shown, limit: (this.#shown.limit ?? PAGE) * 5 }, false, true);
    document.onkeydown = (event) => this.#press(event);
  }

  /** @param {KeyboardEvent} event */
  #press(event) {
    if (event.defaultPrevented) return;
    const typing =
      event.target instanceof HTMLElement && event.target.matches("input, textarea, select") ? event.target : null;
    const view = VIEWS[Number(event.key) - 1];
    const control = new Map(Object.entries({ r: "refresh", f: "fit", a: "arrange" })).get(event.key);
    if (event.key === "Escape") return this.#stop.hidden ? typing?.blur() : this.#stop.click();
    if (typing || event.ctrlKey || event.metaKey || event.altKey) return;
    if (view) this.#choose(view).focus();
    else if (control) find(control, HTMLElement).click();
    else if (event.key === "/") this.#search.focus();
    else if (event.key === "e") this.#editor.focus();
    else return;
    event.preventDefault();
  }

  #drawing() {
    return this.#view === "schema" ? this.#schema.drawing : this.#view === "graph" ? this.#graph.drawing : null;
  }

  /** @param {string} chosen */
  #choose(chosen) {
    this.#view = chosen;
    for (const view of VIEWS) {
      find(`tab-${view}`, HTMLElement).setAttribute("aria-selected", String(view === chosen));
      find(view, HTMLElement).inert = view !== chosen;
    }
    find("tools", HTMLElement).hidden = !this.#drawing();
    for (const id of ["appearance", "legend"]) find(id, HTMLElement).inert = chosen !== "graph";
    if (chosen === "changes") this.#changes.show(this.#places, this.#place);
    return find(chosen, HTMLElement);
  }

  /** Finds the commit to show, and drops what belongs to another. @param {AbortSignal} signal */
  async #locate(signal) {
    const place = await this.#places.refresh(signal);
    this.#writes.disabled = !this.#places.atHead;
    if (place.at === this.#place.at && place.branch === this.#place.branch) return false;
    await this.#schema.load(this.#api, place, signal);
    this.#place = place;
    this.#clear();
    this.#find();
    return true;
  }

  #clear() {
    this.#graph.clear(this.#place);
    this.#more.hidden = true;
    this.#result = null;
    find("exports", HTMLElement).hidden = true;
    fill(this.#status);
    fill(find("table", HTMLElement));
  }

  #refresh() {
    this.#writes.disabled = true; // until it is known where a write would go
    this.#task.start(async (signal) => {
      const moved = await this.#locate(signal);
      if (this.#view === "changes") this.#changes.show(this.#places, this.#place);
      if (moved && this.#shown) await this.#execute(this.#shown, false, signal);
    });
  }

  /** @param {string} id */
  #open(id) {
    this.#run({ ...statements.nodes([id]), opens: id });
  }

  /** @param {number} [limit] */
  #find(limit) {
    const page = {
      api: this.#api,
      schema: this.#schema,
      place: this.#place,
      open: this.#open.bind(this),
      again: this.#find.bind(this),
    };
    this.#searching.start((signal) => search(page, this.#search.value.trim(), signal, limit));
  }

  /**
   * @param {Request} request
   * @param {boolean} mayWrite
   * @param {boolean} stays at this commit and in this view
   */
  #run(request, mayWrite = false, stays = false) {
    this.#task.start(async (signal) => {
      if (!stays) await this.#locate(signal);
      const drawn = await this.#execute(request, mayWrite, signal);
      if (!stays) this.#choose(drawn ? "graph" : "table");
    });
  }

  /**
   * Returns whether the result has nodes or edges.
   * @param {Request} request
   * @param {boolean} mayWrite
   * @param {AbortSignal} signal
   */
  async #execute(request, mayWrite, signal) {
    const { limit = PAGE } = request;
    const writes = mayWrite && statements.sqlOf(request.text) === null;
    const began = performance.now();
    const place = writes ? { branch: this.#place.branch } : this.#place;
    const result = await this.#running(writes, signal, this.#send(request, place, { limit, signal }));
    const elapsed = Math.round(performance.now() - began);
    if (writes) await this.#locate(signal);
    const repeatable = !writes || !(result.more || result.summary.changes);
    const entities = entitiesOf(result.rows);
    this.#clear();
    this.#result = result;
    find("exports", HTMLElement).hidden = result.columns.length === 0;
    this.#shown = repeatable ? request : null;
    this.#more.hidden = !result.more || !repeatable || limit >= ROWS_MAX;
    this.#status.textContent = request.opens ? "" : `${summarize(result)} · ${elapsed} ms`;
    const rows = result.rows.map((row) => row.map((value) => this.#cell(value)));
    fill(find("table", HTMLElement), result.columns.length > 0 ? table(result.columns.map(show), rows) : null);
    await this.#graph.draw(result, signal, !request.opens);
    if (request.opens && entities.length === 0) this.#status.textContent = "This commit does not have that node.";
    else if (request.opens) this.#graph.open(request.opens);
    return entities.length > 0;
  }

  /** @param {statements.Statement} statement @param {Place} place @param {Reading} reading */
  #send(statement, place, reading) {
    const text = statements.sqlOf(statement.text);
    return text === null
      ? this.#api.cypher(statement, place, reading)
      : this.#api.sql({ ...statement, text }, place, reading);
  }

  /** All rows or none: if only some are shown, the read runs again at its commit. @param {"csv" | "json"} format */
  #exportRows(format) {
    this.#task.join(async (signal) => {
      let result = this.#result;
      if (!result) return;
      if (result.more) {
        if (!this.#shown)
          throw new Error('Only some rows are here, and the statement may write. Read them without "Allow writes".');
        result = await this.#running(
          false,
          signal,
          this.#send(this.#shown, this.#place, { limit: EXPORTED_MAX, signal }),
        );
      }
      if (result.more)
        throw new Error(
          `The explorer exports up to ${counted(EXPORTED_MAX, "row")}. Add a LIMIT, or use sluice query or sluice sql.`,
        );
      files.download(`rows.${format}`, format === "csv" ? files.csv(result) : files.json(result));
      this.#status.textContent = `${counted(result.rows.length, "row")} exported`;
    });
  }

  #exportPicture() {
    const drawing = this.#drawing();
    const legend = this.#view === "graph" ? this.#graph.appearance.legend : [];
    if (drawing) this.#task.join(async () => files.download(`${this.#view}.png`, await files.png(drawing.cy, legend)));
  }

  /**
   * Offers to stop a statement until it ends.
   * @param {boolean} writes
   * @param {AbortSignal} signal
   * @param {Promise<Result>} result
   */
  async #running(writes, signal, result) {
    const offer = (/** @type {boolean} */ running, /** @type {string} */ status) => {
      this.#stop.hidden = !running;
      this.#status.textContent = status;
    };
    const stopped = () => offer(false, writes ? "Stopped. A write may still commit: refresh to see." : "Stopped.");
    offer(true, "Running…");
    signal.addEventListener("abort", stopped);
    try {
      return await result;
    } catch (error) {
      if (writes || !(error instanceof ApiError) || error.reason !== "read_only") throw error;
      // The server's message speaks of a past commit, because the request has named one.
      const remedy =
        this.#api.session.writes === false
          ? "Start sluice ui with --write"
          : 'Check "Allow writes" at the latest commit';
      throw new Error(`The statement writes, but the explorer is read-only. ${remedy} to run it.`, { cause: error });
    } finally {
      signal.removeEventListener("abort", stopped);
      if (!signal.aborted) offer(false, "");
    }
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
