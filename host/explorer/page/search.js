// Finding nodes: by key, then by each text index, then by a part of any string. Hits appear as they are found.

import { button, dot, fill, find, make, name } from "./dom.js";
import * as statements from "./statements.js";
import { asList, asMap, entitiesOf } from "./values.js";

/**
 * @import {Api, Place} from "./api.js"
 * @import {Schema} from "./schema.js"
 */

const PAGE = 15;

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
