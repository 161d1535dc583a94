// The types of one commit: their model, their list, their diagram and their details.

import { memberList, showDetails } from "./details.js";
import { button, counted, dot, fill, find, make, name, number } from "./dom.js";
import { Drawing } from "./drawing.js";
import { asList, asMap, parse, shorten, show } from "./values.js";

/**
 * @import {Api, Place} from "./api.js"
 * @typedef {{name: string, edge: boolean, rows: number, color: string, labels: string[],
 *   properties: Map<string, string>, definition: Map<string, unknown>}} Type
 */

const COLORS = [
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

  /** @param {{type: string, ends: unknown}} entity */
  styleOf({ type, ends }) {
    return { color: this.#colors.get(type) ?? COLORS[0], edge: Boolean(ends) };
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
    this.types = ["nodes", "edges"].flatMap((kind) =>
      [...asMap(schema.get(kind))].map(([name, members]) =>
        this.#readType(name, kind === "edges", asMap(members), counts[name]),
      ),
    );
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
    const color = this.#colors.get(name) ?? COLORS[this.#colors.size % COLORS.length];
    const labels = asList(definition.get("labels") ?? [definition.get("label") ?? name]).map(String);
    const properties = new Map();
    for (const [property, form] of asMap(definition.get("properties")))
      properties.set(property, asMap(form).get("type") ?? form);
    this.#colors.set(name, color);
    return { name, edge, rows, color, labels, properties, definition };
  }

  #list() {
    const items = (/** @type {boolean} */ edge) =>
      this.types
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
    for (const type of this.types) {
      const label = shorten(show(type.name), 28) + (type.edge ? "" : `\n${number(type.rows)}`);
      const ends = type.edge ? { source: type.definition.get("from"), target: type.definition.get("to") } : {};
      cy.add({ data: { id: type.name, label, color: type.color, type, ...ends } });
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
