// The fields for a statement and its parameters, which are CodeMirror's, with completion and the history.

import { showDetails } from "./details.js";
import { button, find, make } from "./dom.js";
import { StatementHistory, same } from "./history.js";
import { complete, defineModes } from "./language.js";
import * as statements from "./statements.js";
import { Task } from "./tasks.js";
import { shorten, show } from "./values.js";

/**
 * @import {Api, Place} from "./api.js"
 * @import {Entry} from "./history.js"
 * @import {Routines} from "./language.js"
 * @import {Schema} from "./schema.js"
 * @typedef {{api: Api, schema: Schema, place: () => Place, run: (statement: statements.Statement) => void,
 *   changed: () => void}} Page
 */

const EXAMPLE = "MATCH (a)-[r]->(b) RETURN a, r, b LIMIT 25";

export class Editor {
  #page;
  #statement;
  #parameters;
  #history;
  #position;
  /** @type {Routines} */
  #routines = { procedures: [], functions: [] };
  /** @type {Promise<void> | undefined} */
  #loading;

  /** @param {Page} page */
  constructor(page) {
    defineModes();
    this.#page = page;
    this.#history = new StatementHistory(page.api.session);
    this.#position = this.#history.entries.length;
    this.#statement = this.#makeField("statement", EXAMPLE);
    this.#parameters = this.#makeField("parameters", 'Parameters as JSON, such as {"name": "Ann", "ids": [1, 2]}');
    this.#statement.addKeyMap({ "Ctrl-Space": () => this.#complete(true) });
    this.#statement.on("change", () => this.#adapt());
    for (const field of [this.#statement, this.#parameters]) field.on("change", page.changed);
    this.#statement.on("inputRead", (field, { origin }) => {
      const { line, ch } = field.getCursor();
      const typed = field.getLine(line).slice(Math.max(ch - 2, 0), ch);
      if (origin !== "paste" && /[\p{L}_]{2}|[:.|]\p{L}?$/u.test(typed)) this.#complete(false);
    });
    find("run", HTMLElement).onclick = () => this.#run();
    find("history", HTMLElement).onclick = () => this.#list();
  }

  /** @param {string} id @param {string} placeholder */
  #makeField(id, placeholder) {
    const actions = { Enter: () => this.#run(), Up: () => this.#recall(-1), Down: () => this.#recall(1) };
    const keys = Object.entries(actions).flatMap(([key, act]) =>
      ["Ctrl", "Cmd"].map((held) => [`${held}-${key}`, act]),
    );
    return CodeMirror(find(id, HTMLElement), {
      mode: "cypher",
      theme: "sluice",
      placeholder,
      screenReaderLabel: id,
      lineWrapping: true,
      matchBrackets: true,
      extraKeys: { ...Object.fromEntries(keys), Tab: false, "Shift-Tab": false, Esc: false }, // these leave the field
    });
  }

  /** Follows the statement's language, and shows the parameters while it has any. */
  #adapt() {
    const text = this.#statement.getValue();
    const mode = statements.sqlOf(text) === null ? "cypher" : "sql";
    if (mode !== this.#statement.getOption("mode")) this.#statement.setOption("mode", mode);
    find("parameters", HTMLElement).hidden = statements.parametersOf(text, mode === "sql").length === 0;
    this.#parameters.refresh();
  }

  /** @param {boolean} wanted  Until the user asks for the list or moves in it, Enter still starts a line. */
  #complete(wanted) {
    const { api, schema, place } = this.#page;
    this.#loading ??= new Task().start(async (signal) => {
      for (const kind of /** @type {const} */ (["procedures", "functions"]))
        this.#routines[kind] = (await api.cypher(statements.routines(kind), place(), { signal })).rows.map(String);
      if (this.#statement.state.completionActive) this.#complete(wanted);
    });
    /** @param {number} step @returns {(field: unknown, list: CodeMirror.CompletionHandle) => void} */
    const move = (step) => (_, list) => {
      wanted = true;
      list.moveFocus(step, false);
    };
    this.#statement.showHint({
      hint: (/** @type {CodeMirror.Editor} */ field) => complete(field, schema, this.#routines),
      completeSingle: false,
      customKeys: {
        Up: move(-1),
        Down: move(1),
        Tab: (_, list) => list.pick(),
        Esc: (_, list) => list.close(),
        Enter: (_, list) => (wanted ? list.pick() : CodeMirror.Pass),
      },
    });
  }

  /** @returns {Entry} */
  current() {
    const parameters = find("parameters", HTMLElement).hidden ? "" : this.#parameters.getValue().trim();
    return { text: this.#statement.getValue(), parameters };
  }

  /** @param {Entry} entry */
  #show({ text, parameters }) {
    this.#statement.closeHint();
    this.#statement.setValue(text);
    this.#statement.setCursor(this.#statement.lineCount(), 0);
    if (parameters) this.#parameters.setValue(parameters);
  }

  #remember() {
    this.#history.add(this.current());
    this.#position = this.#history.entries.length - (this.#statement.getValue().trim() ? 1 : 0);
  }

  #run() {
    if (!this.#statement.getValue().trim()) this.set(EXAMPLE);
    const { text, parameters } = this.current();
    this.#statement.closeHint();
    this.#remember();
    this.#page.run({ text, params: parameters || undefined });
  }

  /** The text that it replaces stays in the history. @param {string} text */
  set(text, parameters = "") {
    this.#remember();
    this.#show({ text, parameters });
    this.#remember();
  }

  /** @param {number} step */
  #recall(step) {
    const shown = this.#history.entries[this.#position];
    const current = this.current();
    // An entry without parameters is shown with those that the field already had.
    if (!same(shown?.parameters ? current : { ...current, parameters: "" }, shown)) this.#remember();
    const { entries } = this.#history;
    this.#position = Math.max(0, Math.min(entries.length - 1, this.#position + step));
    if (entries.length > 0) this.#show(entries[this.#position]);
  }

  #list() {
    const { entries, failure } = this.#history;
    const items = entries.map(({ text, parameters }) => {
      const take = () => {
        this.set(text, parameters);
        this.focus();
      };
      return button("entry", take, shorten(show(text), 200), make("div", "dim", shorten(parameters, 80)));
    });
    const clear = () => {
      this.#history.clear();
      this.#list();
    };
    showDetails(
      make("h2", "", "History"),
      failure ? make("p", "error", failure) : null,
      make("p", "dim", items.length > 0 ? button("", clear, "Clear history") : "No statements yet."),
      make("div", "", ...items.reverse()),
    );
  }

  focus() {
    this.#statement.focus();
  }
}
