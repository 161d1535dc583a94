// Finding nodes: by key, then by each text index, then by a part of any string. Hits appear as they are found.

import { button, dot, fill, find, make, name } from "./dom.js";
import * as statements from "./statements.js";
import { asList, asMap, entitiesOf, shorten, show } from "./values.js";

/**
 * @import {Api, Place} from "./api.js"
 * @import {Schema} from "./schema.js"
 */

const PAGE = 15;
const CONTEXT = 12; // characters before a match
const STEM_MIN = 3;

/** Without case and accents, but with each character at its offset. @param {string} text */
function fold(text) {
  return text.replace(
    /[^\ud800-\udfff]/g,
    (each) =>
      each
        .normalize("NFD")
        .replace(/^(.)\p{M}+$/u, "$1")
        .normalize()
        .toLowerCase()[0],
  );
}

/**
 * The property that a hit matches best, with the match marked. An index matches
 * stems, so after the whole text it tries ever shorter beginnings of its words.
 * @param {import("./values.js").Entity} node
 * @param {string} text
 */
function excerpt(node, text) {
  const values = [...node.properties]
    .flatMap(([property, value]) => [value].flat().map((item) => ({ property, value: show(item) })))
    .map((each) => ({ ...each, folded: fold(each.value) }))
    .sort((a, b) => a.value.length - b.value.length);
  const stems = (text.match(/[\p{L}\p{N}]+/gu) ?? [])
    .flatMap((word) => [word, ...Array.from({ length: word.length - STEM_MIN }, (_, i) => word.slice(0, STEM_MIN + i))])
    .sort((a, b) => b.length - a.length);
  for (const part of [show(text), ...stems].map(fold)) {
    const found = values.find(({ folded }) => folded.includes(part));
    if (!found) continue;
    const { property, value, folded } = found;
    const start = folded.indexOf(part);
    const end = start + part.length;
    const lead = [...value.slice(0, start)];
    const before = (lead.length > CONTEXT ? "…" : "") + lead.slice(-CONTEXT).join("");
    const mark = make("mark", "", value.slice(start, end));
    return make("span", "match", `${show(property)}: ${before}`, mark, shorten(value.slice(end), 30));
  }
  return null;
}

/**
 * @param {Schema} schema
 * @param {string} text
 * @param {number} limit
 */
function plan(schema, text, limit) {
  const types = schema.types.filter((type) => !type.edge);
  const keys = [JSON.stringify(text), ...(/^(-?\d+|\[.*\])$/.test(text) ? [text] : [])];
  const indexes = schema.shown
    .filter((type) => !type.edge && /[\p{L}\p{N}]/u.test(text))
    .flatMap(({ name, stored, definition }) =>
      [...asMap(definition.get("indexes")), ...asList(definition.get("rules")).map((r) => [asMap(r).get("name"), r])]
        .filter(([, index]) => asMap(index).get("kind") === "text")
        .map(([index]) => statements.ranked(stored ? name : `:${name}`, String(index), text, limit)),
    );
  const byKey = statements.nodes(types.flatMap((type) => keys.map((key) => `${type.name}:${key}`)));
  return [byKey, ...indexes, statements.containing(text, limit)];
}

/**
 * @param {{api: Api, schema: Schema, place: Place, open: (id: string) => void, again: (limit: number) => void}} page
 * @param {string} text
 * @param {AbortSignal} signal
 */
export async function search({ api, schema, place, open, again }, text, signal, limit = PAGE) {
  const list = make("div", "");
  const end = make("p", "dim", "Searching…");
  /** @type {Set<string>} */
  const found = new Set();
  fill(find("hits", HTMLElement), ...(text ? [make("h3", "", "Found"), list, end] : []));
  if (!text) return;
  try {
    for (const statement of plan(schema, text, limit + 1)) {
      for (const node of entitiesOf((await api.cypher(statement, place, { signal })).rows)) {
        if (found.has(node.id) || found.add(node.id).size > limit) continue;
        list.append(
          button(
            "item",
            () => open(node.id),
            dot(schema.styleOf(node)),
            name(node.caption),
            make("span", "dim", schema.kindOf(node)),
            excerpt(node, text),
          ),
        );
      }
      if (found.size > limit) break;
    }
  } finally {
    fill(end);
  }
  fill(
    end,
    found.size > limit ? button("", () => again(limit * 4), "More") : found.size === 0 ? "No node matches." : null,
  );
}
