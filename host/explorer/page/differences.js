// The values of a changed row, for the changes view. Two values that differ never look the same.
//
// The server sends a row as its columns. A value that does not fit its column is tagged JSON in `_extra`, and `_labels` is null
// if a node has the labels of its type. So both the kind of a value and the labels need the type's definition.

import { clipped, showDetails } from "./details.js";
import { button, make } from "./dom.js";
import { asList, asMap, Literal, literal, show, toJson, untag } from "./values.js";

/**
 * @typedef {{name: string, definition: Map<string, unknown>}} Table
 * @typedef {{text: string, json: string, kind: string}} Value
 */

const HIDDEN = ["_id", "_label", "_labels", "_extra", "_twins"];
const LENGTH = 120;
const CONTEXT = 30; // characters before the first difference
const ABSENT = { text: "null", json: "null", kind: "" };

/** In the words of a schema. @param {unknown} tagged @returns {string} */
function kindOf(tagged) {
  if (tagged instanceof Literal) return /[.e]/i.test(tagged.text) ? "float64" : "int64";
  if (Array.isArray(tagged)) return `list<${[...new Set(tagged.map(kindOf))].join(" | ")}>`;
  if (untag(tagged) instanceof Literal) return [...asMap(tagged).keys()].join().slice("$".length);
  if (tagged instanceof Map) return `map<${[...tagged.values()].map(kindOf).join(", ")}>`;
  if (tagged === null) return "null";
  return typeof tagged === "boolean" ? "bool" : "string";
}

/** @param {unknown} value @param {string} kind @returns {Value} */
function describe(value, kind) {
  return { text: show(literal(value)), json: toJson(value), kind };
}

/** @param {Map<string, unknown>} row @param {Table} table @param {boolean} isUpdate */
function valuesOf(row, { name: type, definition }, isUpdate) {
  /** @type {Map<string, Value>} */
  const values = new Map();
  const labels = row.get("_labels") ?? (isUpdate ? (definition.get("labels") ?? [type]) : null);
  if (row.has("_labels") && labels) {
    const text = asList(labels).map((label) => `:${show(label)}`);
    values.set("(labels)", { text: text.join("") || "none", json: toJson(labels), kind: "labels" });
  }
  const extra = asMap(row.get("_extra"));
  for (const [name, tagged] of extra.size === 1 ? asMap(extra.get("$map") ?? extra) : extra)
    values.set(name, describe(untag(tagged), kindOf(tagged)));
  for (const [name, value] of row) {
    const form = asMap(definition.get("properties")).get(name);
    const kind = String(asMap(form).get("type") ?? form ?? "").replace(/\?$/, "");
    if (value !== null && !HIDDEN.includes(name)) values.set(name, describe(value, kind));
  }
  return values;
}

/** The part of a text around an offset. @param {string} text @param {number} offset */
function around(text, offset) {
  const start = offset > LENGTH - CONTEXT ? offset - CONTEXT : 0;
  const part = text.slice(start, start + LENGTH).replace(/^[\udc00-\udfff]|[\ud800-\udbff]$/g, "");
  return (start > 0 ? "…" : "") + part + (start + LENGTH < text.length ? "…" : "");
}

/** @param {string} name @param {Value} before @param {Value} after */
function contrast(name, before, after) {
  const kindsDiffer = before.kind && after.kind && before.kind !== after.kind;
  const kind = (/** @type {Value} */ value) => (kindsDiffer ? make("span", "dim", ` (${value.kind})`) : null);
  let offset = 0;
  while (offset < before.text.length && before.text[offset] === after.text[offset]) offset++;
  const [older, newer] = [before, after].map(({ text }) => around(text, offset));
  const open = () =>
    showDetails(
      make("h2", "", show(name)),
      make("h3", "", "Before"),
      make("p", "whole", before.text),
      make("h3", "", "After"),
      make("p", "whole", after.text),
    );
  const opener = older === before.text && newer === after.text ? null : button("open", open, "Show all");
  return [make("del", "", older), kind(before), " → ", make("ins", "", newer), kind(after), opener];
}

/**
 * @param {Map<string, unknown>} change
 * @param {Map<string, unknown>[]} schemas before and after
 */
export function differenceCell(change, schemas) {
  const name = String(change.get("stored_in") ?? change.get("type"));
  const isEdge = change.has("from");
  const isUpdate = change.get("change") === "update";
  const definitions = schemas.map((schema) => asMap(schema.get(isEdge ? "edges" : "nodes")).get(name));
  const [before, after] = ["before", "after"].map((side, i) => {
    const definition = asMap(definitions[i] ?? definitions[1 - i]); // the type may have been renamed
    return valuesOf(asMap(change.get(side)), { name, definition }, isUpdate);
  });
  const lines = [...new Set([...before.keys(), ...after.keys()])].flatMap((property) => {
    const [older, newer] = [before.get(property) ?? ABSENT, after.get(property) ?? ABSENT];
    const isEndpoint = isEdge && ["from", "to"].includes(property); // the key's column shows it
    if (isEndpoint || (older.json === newer.json && older.kind === newer.kind)) return [];
    const only = older === ABSENT ? newer : older;
    const values = isUpdate ? contrast(property, older, newer) : clipped(only.text, LENGTH);
    return make("div", "", make("span", "dim", `${show(property)}: `), ...values);
  });
  return make("td", "", ...lines);
}
