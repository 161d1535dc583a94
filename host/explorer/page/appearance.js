// The captions, colors and sizes of a drawing's nodes, their menus and their legend.
//
// Each follows a field: a column of the result, or else a property of that name. python/sluice/_appearance.py has the
// same rules.

import { dot, fill, find, make, name } from "./dom.js";
import { COLORS } from "./schema.js";
import { captionOf, Entity, entitiesOf, Literal, literal, show } from "./values.js";

/**
 * @import {Schema} from "./schema.js"
 * @typedef {{text: string, color?: string, size?: number}} Key  A line of the legend; without a color, a title.
 * @typedef {keyof typeof USUAL} Aspect
 */

// The columns of the algo procedures, which apply until the user chooses.
const USUAL = { caption: [], color: ["community", "component"], size: ["score"] };
const ASPECTS = /** @type {Aspect[]} */ (Object.keys(USUAL));
const GROUPS = /community|component|cluster|group/i; // fields whose numbers are names
const GREY = "#a5b1c0";
const RAMP = ["#e9c13c", "#86b84a", "#2a9d8f", "#33689e", "#6a3d9a"];
const SIZES = { least: 14, usual: 24, greatest: 64 };

/** NaN unless it is a finite number. @param {unknown} value */
function numberOf(value) {
  return value instanceof Literal && value.numeric ? Number(value.text) : NaN;
}

/** @param {number} value */
function rounded(value) {
  return String(Math.abs(value) >= 1000 ? Math.round(value) : Number(value.toPrecision(4)));
}

/** Each value's place from 0 to 1 between the least and greatest number, or NaN. @param {unknown[]} values */
function scale(values) {
  const numbers = values.map(numberOf).filter(Number.isFinite);
  const [low, high] = [Math.min(...numbers), Math.max(...numbers)];
  const parts = values.map((value) => (numberOf(value) / 2 - low / 2) / (high / 2 - low / 2 || 1));
  return { parts, varies: low < high, at: (/** @type {number} */ part) => rounded(low * (1 - part) + high * part) };
}

export class Appearance {
  #schema;
  #cy;
  /** @type {Map<string, Map<string, unknown>>} by the column's name, then the node's id */
  #columns = new Map();
  /** @type {Map<Aspect, string | null>} the user's choices, which outlast a result; null is the default */
  #chosen = new Map();
  /** @type {Map<string, Key>} A value keeps its color while the drawing grows. */
  #categories = new Map();
  /** @type {Key[]} */
  legend = [];

  /** @param {Schema} schema @param {cytoscape.Core} cy */
  constructor(schema, cy) {
    this.#schema = schema;
    this.#cy = cy;
  }

  /**
   * A column describes the nearest node to its left, or else the row's first. A node's first row counts.
   * @param {{columns: string[], rows: unknown[][]}} result
   */
  reset({ columns, rows }) {
    const isNode = (/** @type {unknown} */ value) => value instanceof Entity && !value.ends;
    const holdsNodes = columns.map((_, i) => rows.some((row) => isNode(row[i])));
    this.#categories.clear();
    this.#columns.clear();
    for (const [i, column] of columns.entries()) {
      const owner = Math.max(holdsNodes.lastIndexOf(true, i), holdsNodes.indexOf(true));
      const values = new Map();
      for (const { [owner]: node, [i]: value } of rows)
        if (node instanceof Entity && !values.has(node.id) && entitiesOf(value).length === 0)
          values.set(node.id, value);
      if (values.size > 0) this.#columns.set(column, values);
    }
  }

  /** The columns that describe a node. @param {string} id */
  columnsOf(id) {
    return new Map([...this.#columns].filter(([, of]) => of.has(id)).map(([column, of]) => [column, of.get(id)]));
  }

  /** After nodes were added or removed. */
  apply() {
    /** @type {Entity[]} */
    const nodes = this.#cy.nodes().map((node) => node.data("entity"));
    const records = nodes.map(({ id, properties }) => new Map([...properties, ...this.columnsOf(id)]));
    const [caption, color, size] = ASPECTS.map((aspect) => this.#offer(aspect, records));
    const valuesOf = (/** @type {string | null} */ field) =>
      records.map((record) => (field === null ? null : (record.get(field) ?? null)));
    this.legend = [];
    const captions = valuesOf(caption).map((value, i) => (value === null ? nodes[i].caption : captionOf(value)));
    const colors = color === null ? this.#colorByType(nodes) : this.#colorBy(color, valuesOf(color));
    const sizes = size === null ? [] : this.#sizeBy(size, valuesOf(size));
    this.#cy.batch(() => {
      for (const [i, node] of this.#cy.nodes().toArray().entries())
        node.data({ label: captions[i], color: colors[i], size: sizes[i] ?? SIZES.usual });
      this.#cy.nodes().toggleClass("sized", size !== null);
      this.#cy.nodes().toggleClass("grouped", GROUPS.test(color ?? ""));
      this.#cy.edges().toggleClass("plain", color !== null); // their types' colors would contradict the legend
    });
    const keys = this.legend.map(({ text, color, size = 10 }) => {
      if (!color) return make("b", "", text);
      const mark = dot({ color, edge: false });
      mark.style.width = mark.style.height = `${size}px`;
      return make("span", "key", mark, name(text));
    });
    fill(find("legend", HTMLElement), ...keys);
  }

  /** Fills a menu, and returns the field that applies. @param {Aspect} aspect @param {Map<string, unknown>[]} records */
  #offer(aspect, records) {
    const fits = (/** @type {unknown} */ value) => aspect !== "size" || Number.isFinite(numberOf(value));
    const names = records.flatMap((record) => [...record.keys()].filter((field) => fits(record.get(field))));
    const fields = [null, ...[...new Set(names)].sort()];
    const wishes = [this.#chosen.get(aspect), ...USUAL[aspect].filter((column) => this.#columns.has(column))];
    const field = wishes.find((wish) => wish !== undefined && fields.includes(wish)) ?? null;
    const menu = find(aspect, HTMLSelectElement);
    fill(menu, ...fields.map((each) => make("option", "", each === null ? "(default)" : show(each))));
    menu.selectedIndex = fields.indexOf(field);
    menu.onchange = () => {
      this.#chosen.set(aspect, fields[menu.selectedIndex]);
      if (aspect === "color") this.#categories.clear();
      this.apply();
    };
    return field;
  }

  /** @param {Entity[]} nodes */
  #colorByType(nodes) {
    const keys = nodes.map((node) => ({ text: this.#schema.kindOf(node), color: this.#schema.styleOf(node).color }));
    this.legend.push(...new Map(keys.map((key) => [key.text, key])).values());
    return keys.map(({ color }) => color);
  }

  /** @param {string} field @param {unknown[]} values */
  #colorBy(field, values) {
    const present = values.filter((value) => value !== null);
    /** @type {Map<string, {text: string, count: number}>} */
    const tally = new Map();
    for (const value of present)
      tally.set(literal(value), { text: captionOf(value), count: (tally.get(literal(value))?.count ?? 0) + 1 });
    const numbers = present.map(numberOf);
    const { parts, varies, at } = scale(values);
    const graded = tally.size > COLORS.length || !numbers.every(Number.isInteger);
    /** @type {(Key | undefined)[]} */
    let keys;
    this.legend.push({ text: captionOf(field) });
    if (varies && graded && numbers.every(Number.isFinite) && !GROUPS.test(field)) {
      const steps = RAMP.map((color, i) => ({ text: `≥ ${at(i / RAMP.length)}`, color }));
      keys = parts.map((part) => steps[Math.min(Math.floor(part * RAMP.length), RAMP.length - 1)]);
      this.legend.push(...steps);
    } else {
      for (const [value, { text }] of [...tally].sort(([, a], [, b]) => b.count - a.count)) {
        const color = COLORS[this.#categories.size];
        if (color && !this.#categories.has(value)) this.#categories.set(value, { text, color });
      }
      keys = values.map((value) => this.#categories.get(literal(value)));
      this.legend.push(...[...this.#categories.values()].filter((key) => keys.includes(key)));
    }
    if (keys.includes(undefined)) this.legend.push({ text: "(other)", color: GREY });
    return keys.map((key) => key?.color ?? GREY);
  }

  /** The area grows linearly with the value. @param {string} field @param {unknown[]} values */
  #sizeBy(field, values) {
    const { parts, varies, at } = scale(values);
    const ends = (varies ? [0, 1] : [0]).map((part) => ({ text: at(part), color: GREY, size: 6 + 10 * part }));
    this.legend.push({ text: captionOf(field) }, ...ends);
    return parts.map((part) => Math.sqrt(SIZES.least ** 2 + (part || 0) * (SIZES.greatest ** 2 - SIZES.least ** 2)));
  }
}
