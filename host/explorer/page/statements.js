// Every statement that the page builds. Values are parameters, and names are quoted.

/** @typedef {{text: string, params?: object | string}} Statement  A user's parameters stay JSON text, with all digits. */

/** @param {string} name */
export function quote(name) {
  return /^[A-Za-z]\w*$/.test(name) ? name : `\`${name.replaceAll("`", "``")}\``;
}

/** By the rule of `sluice shell`. The SQL text, or null for openCypher. @param {string} text */
export function sqlOf(text) {
  if (/^\s*sql\s/i.test(text)) return text.trimStart().slice("sql".length);
  return /^\s*(select|from|describe|summarize)\b/i.test(text) ? text : null;
}

/** The names after `$`, outside strings and comments. @param {string} text @param {boolean} sql */
export function parametersOf(text, sql) {
  const tokens = sql
    ? /\$([\p{L}\p{N}_]+)|'[^']*'|"[^"]*"|--[^\n]*|\/\*.*?\*\//gsu
    : /\$([\p{L}\p{N}_]+|`[^`]*`)|(["'])(?:\\.|(?!\2)[^\\])*\2|`[^`]*`|\/\/[^\n]*|\/\*.*?\*\//gsu;
  return [...text.matchAll(tokens)].flatMap(([, name]) => name ?? []);
}

/** @param {"procedures" | "functions"} kind */
export function routines(kind) {
  return { text: `SHOW ${kind} YIELD name` };
}

/**
 * Only the id names a row's type. Labels narrow the scan, unless single nodes have their own.
 * @param {{name: string, edge: boolean, labels: string[], properties: Map<string, string>, stored: boolean}} type
 */
export function sample({ name, edge, labels, properties, stored }) {
  const quoted = properties.has("_labels") ? "" : labels.map((label) => `:${quote(label)}`).join("");
  if (!stored && edge) return `MATCH (a)-[r${quoted}]->(b) RETURN a, r, b LIMIT 25`;
  if (!stored) return `MATCH (n${quoted}) ${quoted ? "" : "WHERE labels(n) = [] "}RETURN n LIMIT 25`;
  const typed = `STARTS WITH ${JSON.stringify(`${name}:`)}`;
  if (edge) return `MATCH (a)-[r${quoted}]->(b) WHERE elementId(r) ${typed} RETURN a, r, b LIMIT 25`;
  return `MATCH (n${quoted}) WHERE elementId(n) ${typed} RETURN n LIMIT 25`;
}

/** @param {string[]} ids */
export function nodes(ids) {
  return { text: "MATCH (n) WHERE elementId(n) IN $ids RETURN n", params: { ids } };
}

/** @param {string[]} ids of nodes @param {number} limit */
export function edgesAmong(ids, limit) {
  const text = `MATCH (a) WHERE elementId(a) IN $ids MATCH (a)-[r]->(b) WHERE elementId(b) IN $ids RETURN r LIMIT $limit`;
  return { text, params: { ids, limit } };
}

/** The number of a node's edges, by label and direction. @param {string} id */
export function degrees(id) {
  const text = `MATCH (n)-[r]->() WHERE elementId(n) = $id RETURN type(r) AS label, true AS outgoing, count(*) AS edges
    UNION ALL MATCH (n)<-[r]-() WHERE elementId(n) = $id RETURN type(r) AS label, false AS outgoing, count(*) AS edges`;
  return { text, params: { id } };
}

/**
 * A page of those edges. They are ordered, because an unordered result may differ from call to call.
 * @param {string} id
 * @param {{label: string, outgoing: boolean, after: string}} group
 * @param {number} limit
 */
export function edges(id, { label, outgoing, after }, limit) {
  const text = `MATCH (n)${outgoing ? "" : "<"}-[r:${quote(label)}]-${outgoing ? ">" : ""}(m)
    WHERE elementId(n) = $id AND elementId(r) > $after RETURN r, m ORDER BY elementId(r) LIMIT $limit`;
  return { text, params: { id, after, limit } };
}

/**
 * @param {string} type
 * @param {string} index a text index of it
 * @param {string} words
 * @param {number} limit
 */
export function ranked(type, index, words, limit) {
  const text =
    "CALL sluice.search($type, {text: $words, using: [$index], literal: true, limit: $limit}) YIELD node RETURN node";
  return { text, params: { type, index, words, limit } };
}

/**
 * @param {string} part
 * @param {number} limit
 */
export function containing(part, limit) {
  const text = `WITH toLower($part) AS part MATCH (n)
    WHERE any(text IN sluice.strings(n) WHERE toLower(text) CONTAINS part) RETURN n LIMIT $limit`;
  return { text, params: { part, limit } };
}
