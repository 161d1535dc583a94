// The page as a whole: its views, and the running of statements.
//
// Each run first finds the commit to read, and names it in every request. So a result, its further rows and its
// expansions agree, and the server refuses a statement that writes before it runs. With "Allow writes", that refusal
// makes the statement a write (write.js), which has the page to itself until it ends.
//
// All that the page shows of the graph is of the commit in `#place`, except for the result of a write, which is of its own
// commit. While that place is not known, the page shows nothing of the graph.

import { Api, ApiError } from "./api.js";
import { ChangesView } from "./changes.js";
import { button, counted, fill, find, make } from "./dom.js";
import { Editor } from "./editor.js";
import * as files from "./export.js";
import { GraphView } from "./graph.js";
import { Places } from "./places.js";
import { entryOf, ResultView } from "./result.js";
import { Schema } from "./schema.js";
import { search } from "./search.js";
import * as statements from "./statements.js";
import { Task } from "./tasks.js";
import { shorten, show } from "./values.js";
import { Write } from "./write.js";

/**
 * @import {Place, Reading, Session} from "./api.js"
 * @import {Pinned} from "./changes.js"
 * @import {Request, Shown} from "./result.js"
 */

const VIEWS = ["schema", "graph", "table", "changes"];
const PAGE = 200;
const EXPORTED_MAX = 100000;

/** @param {Write} write one that has failed */
function describeOutcome({ committed, wasCancelled }) {
  if (committed === null) return "The write may have committed.";
  if (committed) return "The write has committed.";
  return wasCancelled ? "Stopped. Nothing was written." : "Nothing was written.";
}

/** A double click or a held key is one command, even if its first part has already ended. @param {Event} event */
function dropRepetition(event) {
  const isOnCommand = event.target instanceof Element && event.target.matches("#run, #stop, #unsettled button");
  let isRepeated = event instanceof MouseEvent && event.detail > 1 && isOnCommand;
  if (event instanceof KeyboardEvent && event.repeat)
    isRepeated = event.key === "Escape" || (event.key === "Enter" && (isOnCommand || event.ctrlKey || event.metaKey));
  if (!isRepeated) return;
  event.preventDefault();
  event.stopPropagation();
}

export class Explorer {
  #api;
  #places;
  #schema;
  #graph;
  #result;
  #changes;
  #editor;
  #task = new Task({ isMain: true });
  #searching = new Task();
  #saving = new Task();
  #view = "schema";
  /** @type {Pinned | null} */
  #place = null;
  /** @type {{request: Request, limit: number} | null} the last run, if it was a read; it is repeated at another commit */
  #lastRead = null;
  /** @type {AbortSignal | null} of the main work in progress */
  #working = null;
  /** What that work is doing, or how it has ended. */
  #note = "";
  /** @type {Write | null} in progress */
  #write = null;
  /** @type {Map<string, Write>} by branch and statement. Running one again keeps its operation id. */
  #unacknowledged = new Map();
  #writes = find("writes", HTMLInputElement);
  #search = find("search", HTMLInputElement);
  #stop = find("stop", HTMLButtonElement);

  /** @param {Session} session */
  constructor(session) {
    this.#api = new Api(session);
    this.#places = new Places(this.#api, () => {
      this.#leave();
      this.#refresh();
    });
    this.#schema = new Schema((type) => {
      this.#editor.set(statements.sample(type));
      this.#run({ text: statements.sample(type) });
    });
    this.#editor = new Editor({
      api: this.#api,
      schema: this.#schema,
      place: () => this.#place ?? { branch: this.#places.branch },
      run: (statement) => this.#run(statement, this.#writes.checked),
      changed: () => this.#update(),
    });
    this.#graph = new GraphView(this.#api, this.#schema);
    this.#result = new ResultView(this.#graph, this.#schema);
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
    find("more-rows", HTMLElement).onclick = () => this.#showMore();
    find("search-form", HTMLElement).onsubmit = (event) => {
      event.preventDefault();
      if (this.#place) this.#find();
      else this.#refresh(); // which then searches
    };
    this.#search.oninput = () => this.#search.value || this.#find();
    this.#stop.onclick = () => this.#cancel();
    document.onkeydown = (event) => this.#press(event);
    for (const kind of ["click", "keydown"]) document.addEventListener(kind, dropRepetition, true);
    addEventListener("beforeunload", (event) => {
      if (this.#write || this.#unsettled().length > 0) event.preventDefault(); // only this page has their operation ids
    });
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
    this.#compare();
    this.#update();
    return find(chosen, HTMLElement);
  }

  #compare() {
    if (this.#view === "changes" && this.#place) this.#changes.show(this.#places, this.#place);
  }

  /** Brings the controls into line with the state. */
  #update() {
    const isBusy = this.#working !== null;
    this.#result.updateFooter({ view: this.#view, editor: this.#editor.current(), isBusy, note: this.#note });
    this.#stop.hidden = !isBusy;
    this.#stop.textContent = this.#write?.isStopping ? "Stop waiting" : "Stop";
    this.#writes.disabled = !this.#places.atHead;
    for (const id of ["run", "branch", "commit", "refresh"])
      find(id, HTMLElement).toggleAttribute("disabled", this.#write !== null);
    for (const id of ["types", "hits", "unsettled"]) find(id, HTMLElement).inert = this.#write !== null;
  }

  /** @param {string} note */
  #report(note) {
    this.#note = note;
    this.#update();
  }

  /**
   * Starts the page's main work, in place of any other but a write. The work may return a note of how it has ended.
   * @param {string} activity
   * @param {(signal: AbortSignal) => Promise<string | void>} work
   */
  #start(activity, work) {
    if (this.#write) return;
    this.#task.start(async (signal) => {
      let ending = "";
      this.#working = signal;
      try {
        const working = work(signal);
        this.#report(activity);
        ending = (await working) ?? "";
      } finally {
        if (this.#working === signal) {
          this.#working = null;
          this.#report(this.#note === activity ? ending : this.#note);
        }
      }
    });
  }

  #cancel() {
    if (this.#write?.isStopping) {
      this.#write.abandon();
    } else if (this.#write) {
      this.#write.stop((error) => this.#report(`The write could not be stopped yet: ${error}`));
      this.#report("Stopping…");
    } else {
      this.#task.cancel();
      this.#working = null;
      this.#report(this.#result.shown?.result.summary.changes ? "" : "Stopped."); // that write was not stopped
    }
  }

  /** Drops what belongs to the commit that was shown. */
  #leave({ keepsResult = false } = {}) {
    this.#place = null;
    this.#schema.clear();
    this.#changes.clear();
    this.#find();
    if (!keepsResult) this.#result.clear();
  }

  /** Finds the commit to show, and shows its schema. @param {AbortSignal} signal */
  async #locate(signal, { keepsResult = false } = {}) {
    try {
      const place = await this.#places.refresh(signal);
      if (place.at === this.#place?.at && place.branch === this.#place.branch) return this.#place;
      this.#leave({ keepsResult });
      await this.#schema.load(this.#api, place, signal);
      this.#place = place;
      this.#find();
      return place;
    } catch (error) {
      if (!signal.aborted) {
        this.#places.forgetCommits();
        this.#leave({ keepsResult });
      }
      throw error;
    } finally {
      if (!signal.aborted) this.#compare();
    }
  }

  #refresh() {
    this.#start("Loading…", async (signal) => {
      const place = await this.#locate(signal);
      if (this.#lastRead && !this.#result.shown) await this.#read({ ...this.#lastRead, place }, signal, false);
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
      place: this.#place ?? { branch: "" },
      open: this.#open.bind(this),
      again: this.#find.bind(this),
    };
    const text = this.#place ? this.#search.value.trim() : "";
    this.#searching.start((signal) => search(page, text, signal, limit));
  }

  /** @param {Request} request */
  #run(request, mayWrite = false) {
    this.#start("Running…", async (signal) => {
      this.#lastRead = null;
      this.#result.clear();
      const place = await this.#locate(signal);
      try {
        return await this.#read({ request, place, limit: PAGE }, signal, true);
      } catch (error) {
        if (!(error instanceof ApiError) || error.reason !== "read_only") throw error;
        if (!mayWrite || !this.#places.atHead) throw this.#refuseWrite(error);
      }
      await this.#commit(request, place, signal);
    });
  }

  /** The server's message speaks of a past commit, because the request has named one. @param {ApiError} cause */
  #refuseWrite(cause) {
    const remedy =
      this.#api.session.writes === false ? "Start sluice ui with --write" : 'Check "Allow writes" at the latest commit';
    return new Error(`The statement writes, but the explorer is read-only. ${remedy} to run it.`, { cause });
  }

  /** @param {statements.Statement} statement @param {Place} place @param {Reading} reading */
  #send(statement, place, reading) {
    const text = statements.sqlOf(statement.text);
    return text === null
      ? this.#api.cypher(statement, place, reading)
      : this.#api.sql({ ...statement, text }, place, reading);
  }

  /**
   * @param {{request: Request, place: Place, limit: number}} read
   * @param {AbortSignal} signal
   * @param {boolean} choosesView
   */
  async #read({ request, place, limit }, signal, choosesView) {
    const began = performance.now();
    const result = await this.#send(request, place, { limit, signal });
    this.#lastRead = { request, limit };
    await this.#show(
      { request, place, result, limit, elapsed: Math.round(performance.now() - began) },
      signal,
      choosesView,
    );
  }

  /** @param {Shown} shown @param {AbortSignal} signal @param {boolean} choosesView */
  async #show(shown, signal, choosesView) {
    const { view, drawn } = this.#result.show(shown, signal);
    if (choosesView) this.#choose(view);
    await drawn;
    if (shown.request.opens) this.#graph.open(shown.request.opens);
  }

  /** @param {Request} request @param {Pinned} base @param {AbortSignal} signal */
  async #commit(request, base, signal) {
    const { branch } = base;
    const key = JSON.stringify([branch, entryOf(request)]);
    const write = this.#unacknowledged.get(key) ?? new Write(this.#api, request, base);
    const began = performance.now();
    let result;
    this.#write = write;
    this.#unacknowledged.set(key, write);
    this.#report("Writing…");
    try {
      result = await write.run(EXPORTED_MAX);
    } catch (error) {
      this.#note = describeOutcome(write);
      if (write.wasCancelled) return;
      if (write.committed !== false) {
        this.#places.forgetCommits();
        this.#leave();
      }
      throw error;
    } finally {
      this.#write = null;
      if (write.isFinished) this.#unacknowledged.delete(key);
      this.#listUnsettled();
    }
    const { summary } = result;
    if (write.isStopping) summary.warnings = ["Stop came too late", ...(summary.warnings ?? [])];
    const place = { branch, at: summary.commit?.id ?? base.at };
    const shown = { request, place, result, limit: PAGE, elapsed: Math.round(performance.now() - began) };
    this.#note = "";
    await Promise.all([this.#show(shown, signal, true), this.#locate(signal, { keepsResult: true })]);
  }

  /** The writes that have or may have committed without an acknowledgement. */
  #unsettled() {
    return [...this.#unacknowledged].filter(([, write]) => write.committed !== false);
  }

  #listUnsettled() {
    const notices = this.#unsettled().map(([key, { statement, branch, id, committed }]) => {
      const { text, parameters } = entryOf(statement);
      const repeat = () => {
        this.#places.chooseHead(branch);
        this.#leave();
        this.#editor.set(text, parameters);
        this.#run(statement, true);
      };
      const dismiss = () => {
        this.#unacknowledged.delete(key);
        this.#listUnsettled();
      };
      const outcome = committed ? "has committed, but the server has not confirmed it" : "may have committed";
      return make(
        "div",
        "error",
        `This write to ${show(branch)} ${outcome}. It is safe to send again: it commits at most once.`,
        make("pre", "", shorten(show(text), 300), make("div", "dim", `operation id ${id}`)),
        button("", repeat, "Send again"),
        button("", dismiss, "Dismiss"),
      );
    });
    fill(find("unsettled", HTMLElement), ...notices);
  }

  #showMore() {
    const { shown } = this.#result;
    if (!shown) return;
    const limit = shown.limit * 5;
    this.#start("Running…", async (signal) => {
      if (this.#lastRead) this.#lastRead.limit = limit;
      if (shown.result.total !== null || shown.result.rows.length > limit)
        return this.#show({ ...shown, limit }, signal, false);
      this.#result.clear();
      await this.#read({ ...shown, limit }, signal, false);
    });
  }

  /** All rows or none: if only some are here, the read runs again at its commit. @param {"csv" | "json"} format */
  #exportRows(format) {
    const { shown } = this.#result;
    if (!shown) return;
    this.#start("Exporting…", async (signal) => {
      let { result } = shown;
      try {
        if (result.total === null)
          result = await this.#send(shown.request, shown.place, { limit: EXPORTED_MAX, signal });
      } catch (error) {
        if (!signal.aborted) this.#result.clear(); // its rows may be the start of a statement that fails
        throw error;
      }
      if (result.total === null || result.total > EXPORTED_MAX)
        throw new Error(
          `The explorer exports up to ${counted(EXPORTED_MAX, "row")}. Add a LIMIT, or use sluice query or sluice sql.`,
        );
      files.download(`rows.${format}`, format === "csv" ? files.csv(result) : files.json(result));
      return `${counted(result.total, "row")} exported`;
    });
  }

  #exportPicture() {
    const drawing = this.#drawing();
    const legend = this.#view === "graph" ? this.#graph.appearance.legend : [];
    if (drawing)
      this.#saving.start(async () => files.download(`${this.#view}.png`, await files.png(drawing.cy, legend)));
  }
}
