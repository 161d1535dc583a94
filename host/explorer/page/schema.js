// The types of one commit, or in an open graph its labels and relationship types: their model,
// their list, their diagram and their details.

import { memberList, showDetails } from "./details.js";
import { button, counted, dot, fill, find, make, name, number } from "./dom.js";
import { Drawing } from "./drawing.js";
import { asList, asMap, parse, shorten, show } from "./values.js";

/**
 * @import {Api, Place} from "./api.js"
 * @typedef {{name: string, edge: boolean, rows: number, color: string, labels: string[],
 *   properties: Map<string, string>, definition: Map<string, unknown>, between: string[][], stored: boolean}} Type
 *   Unless it is `stored`, it stands for a label.
 */

const UNLABELED = "(no label)";
const LINKS_MAX = 500; // of a diagram of labels
export const COLORS = [
  "#0f8b8d",
  "#d9711a",
  "#7a5cc7",
  "#c2417c",
  "#3d7dd8",
  "#5f8c18",
  "#a9801a",
  "#c9473f",
  "#4c6a87",
  "#8d5a3b",
];

export class Schema {
  /** @type {Type[]} */
  types = [];
  /** @type {Type[]} the types, or the labels */
  shown = [];
  #open = false;
  /** @type {Map<string, string>} A type keeps its color from commit to commit. */
  #colors = new Map();
  #drawing;
  #sample;

  /** @param {(type: Type) => void} sample shows some rows of a type */
  constructor(sample) {
    this.#sample = sample;
    this.#drawing = new Drawing(find("schema", HTMLElement), "types", {
      select: (element) => this.#describe(element.data("type")),
      enter: (element) => sample(element.data("type")),
    });
  }

  get drawing() {
    return this.#drawing;
  }

  /** @param {{type: string, labels: string[], ends: unknown}} entity */
  styleOf({ type, labels, ends }) {
    return { color: this.#colorOf(this.#open ? (labels[0] ?? UNLABELED) : type), edge: Boolean(ends) };
  }

  /** @param {{type: string, labels: string[]}} entity */
  kindOf({ type, labels }) {
    return show(this.#open ? labels.join(":") || UNLABELED : type);
  }

  /** @param {string} name */
  #colorOf(name) {
    const color = this.#colors.get(name) ?? COLORS[this.#colors.size % COLORS.length];
    this.#colors.set(name, color);
    return color;
  }

  clear() {
    this.types = this.shown = [];
    fill(find("types", HTMLElement));
    this.#drawing.cy.elements().remove();
    this.#drawing.changed();
  }

  /**
   * @param {Api} api
   * @param {Place} place
   * @param {AbortSignal} signal
   */
  async load(api, place, signal) {
    const [lines, [counts]] = await Promise.all([
      api.lines("schema_show", place, { signal }),
      api.documents("count", place, { signal }),
    ]);
    const schema = asMap(parse(lines.join("\n")));
    const open = schema.get("open") === true;
    const census = open ? await api.lines("describe", { ...place, by: "label" }, { signal }) : [];
    const labels = census.map((line) => this.#readLabel(line));
    this.#open = open;
    this.types = ["nodes", "edges"].flatMap((kind) =>
      [...asMap(schema.get(kind))].map(([name, members]) =>
        this.#readType(name, kind === "edges", asMap(members), counts[name]),
      ),
    );
    this.shown = open ? labels : this.types;
    this.#list();
    this.#draw();
  }

  /**
   * @param {string} name
   * @param {boolean} edge
   * @param {Map<string, unknown>} definition
   * @param {number} rows
   * @returns {Type}
   */
  #readType(name, edge, definition, rows) {
    const labels = asList(definition.get("labels") ?? [definition.get("label") ?? name]).map(String);
    const properties = new Map();
    for (const [property, form] of asMap(definition.get("properties")))
      properties.set(property, asMap(form).get("type") ?? form);
    const between = edge ? [[String(definition.get("from")), String(definition.get("to"))]] : [];
    return { name, edge, rows, color: this.#colorOf(name), labels, properties, definition, between, stored: true };
  }

  /** @param {string} line @returns {Type} */
  #readLabel(line) {
    /** @type {{label: string, edge: boolean, rows: number, between: string[][]}} */
    const { label, edge, rows, between } = JSON.parse(line);
    const name = label || UNLABELED;
    return {
      name,
      edge,
      rows,
      color: this.#colorOf(name),
      labels: label ? [label] : [],
      properties: new Map(),
      definition: new Map([...asMap(parse(line))].filter(([member]) => ["properties", "rules"].includes(member))),
      between,
      stored: false,
    };
  }

  #list() {
    const items = (/** @type {boolean} */ edge) =>
      this.shown
        .filter((type) => type.edge === edge)
        .map((type) =>
          button(
            "item",
            () => this.#sample(type),
            dot(type),
            name(show(type.name)),
            make("span", "dim", number(type.rows)),
          ),
        );
    fill(find("types", HTMLElement), make("h3", "", "Nodes"), ...items(false), make("h3", "", "Edges"), ...items(true));
  }

  #draw() {
    const { cy } = this.#drawing;
    cy.elements().remove();
    const share = Math.ceil(LINKS_MAX / this.shown.filter(({ edge }) => edge).length);
    for (const type of this.shown) {
      const label = shorten(show(type.name), 28) + (type.edge ? "" : `\n${number(type.rows)}`);
      const data = { label, color: type.color, type };
      const prefix = type.stored ? "" : ":";
      if (!type.edge) cy.add({ data: { ...data, id: type.stored ? type.name : prefix + type.labels.join() } });
      for (const [i, [from, to]] of type.between.slice(0, share).entries()) {
        const link = { id: type.stored ? type.name : `${i}:${type.name}`, source: prefix + from, target: prefix + to };
        if (cy.hasElementWithId(link.source) && cy.hasElementWithId(link.target))
          cy.add({ data: { ...data, ...link } });
      }
    }
    this.#drawing.arrange();
  }

  /** @param {Type} type */
  #describe(type) {
    const rules = [...type.definition].filter(([member]) => member !== "properties");
    showDetails(
      make("h2", "", dot(type), show(type.name)),
      make("p", "dim", counted(type.rows, type.edge ? "edge" : "node")),
      ...memberList("Properties", asMap(type.definition.get("properties"))),
      ...memberList("Definition", new Map(rules)),
      button("", () => this.#sample(type), "Show some"),
    );
  }
}
