// What the editor knows of openCypher and SQL: their tokens, and the names that fit at the cursor.

import { quote } from "./statements.js";
import { asMap, show } from "./values.js";

/**
 * @import {Schema} from "./schema.js"
 * @typedef {{procedures: string[], functions: string[]}} Routines
 */

const COMMON = `ALL AND AS ASC BY CASE DESC DISTINCT ELSE END EXISTS FALSE IN IS LIMIT NOT NULL ON OR ORDER THEN TRUE
  UNION WHEN WHERE WITH`;
const KEYWORDS = {
  cypher: `${COMMON} CALL CONSTRAINT CONSTRAINTS CONTAINS CREATE DELETE DETACH DROP ENDS EXPLAIN FOR FOREACH FUNCTIONS
    INDEX INDEXES MATCH MERGE OPTIONAL PROCEDURES PROFILE REMOVE REQUIRE RETURN SET SHORTEST SHOW SKIP STARTS UNIQUE
    UNWIND XOR YIELD`.split(/\s+/),
  sql: `${COMMON} BETWEEN CAST CROSS DESCRIBE EXCEPT FROM FULL GROUP HAVING ILIKE INNER INTERSECT JOIN LEFT LIKE OFFSET
    OVER PARTITION QUALIFY RECURSIVE RIGHT SELECT SQL SUMMARIZE USING`.split(/\s+/),
};
const HINTS_MAX = 100;

export function defineModes() {
  const name = "(?:[A-Za-z_\\u0080-\\uffff][\\w\\u0080-\\uffff]*|(?:`[^`]*`)+)";
  const number = { regex: /\d+(?:\.\d+)?(?:e[-+]?\d+)?/i, token: "number" };
  const opening = (/** @type {RegExp} */ regex, /** @type {string} */ next) => ({ regex, token: "string", next });
  const until = (/** @type {RegExp} */ regex, token = "string") => [
    { regex, token, next: "start" },
    { regex: /.*/, token },
  ];
  const comment = until(/.*?\*\//, "comment");
  const common = (/** @type {string[]} */ keywords) => [
    { regex: /\/\*/, token: "comment", next: "comment" },
    opening(/'/, "single"),
    number,
    { regex: new RegExp(`\\$(?:${name}|\\d+)`), token: "parameter" },
    { regex: new RegExp(`(?:${keywords.join("|")})\\b(?![:.])`, "i"), token: "keyword" },
    { regex: /\w[\w.]*(?=\()/, token: "routine" },
    { regex: new RegExp(`\\.?${name}`), token: "name" },
  ];
  CodeMirror.defineSimpleMode("cypher", {
    start: [
      { regex: /\/\/.*/, token: "comment" },
      { regex: new RegExp(`:${name}(?:[|&]${name})*`), token: "label" },
      opening(/"/, "double"),
      ...common(KEYWORDS.cypher),
    ],
    single: until(/(?:[^'\\]|\\.)*'/),
    double: until(/(?:[^"\\]|\\.)*"/),
    comment,
  });
  CodeMirror.defineSimpleMode("sql", {
    start: [{ regex: /--.*/, token: "comment" }, { regex: /"[^"]*"/, token: "name" }, ...common(KEYWORDS.sql)],
    single: until(/[^']*'/),
    comment,
  });
}

/** The innermost bracket that is still open. @param {string} text */
function openBracket(text) {
  const open = [];
  for (const [token] of text.matchAll(/(["'])(?:\\.|(?!\1)[^\\])*\1|`[^`]*`|\/\/[^\n]*|\/\*.*?\*\/|[()[\]{}]/gs)) {
    if ("([{".includes(token)) open.push(token);
    else if (")]}".includes(token)) open.pop();
  }
  return open.at(-1);
}

/**
 * The text before the cursor that a completion replaces, and the candidates by kind.
 * @param {string} before
 * @param {boolean} sql
 * @param {Schema} schema
 * @param {Routines} routines
 * @returns {[string, Record<string, string[]>]}
 */
function candidates(before, sql, schema, { procedures, functions }) {
  const dotted = before.split(/[^\p{L}\p{N}_.$]/u).at(-1) ?? "";
  const word = dotted.slice(dotted.lastIndexOf(".") + 1);
  const lead = before.slice(0, before.length - dotted.length).trimEnd();
  const bracket = openBracket(lead);
  const property = schema.shown.flatMap(({ definition }) => [...asMap(definition.get("properties")).keys()]);
  const labels = (/** @type {boolean} */ edge) =>
    schema.shown.flatMap((type) => (type.edge === edge ? type.labels : []));
  const namespace = dotted.slice(0, dotted.length - word.length).toLowerCase();
  if (/^\d|\.\./.test(dotted)) return [word, {}];
  if (/\bcall$/i.test(lead)) return [dotted, { procedure: procedures }];
  if (namespace && !sql && functions.some((name) => name.toLowerCase().startsWith(namespace)))
    return [dotted, { function: functions }];
  if (namespace) return [word, { property }];
  if (sql) return [word, { keyword: KEYWORDS.sql, table: schema.types.map(({ name }) => name), property }];
  if (/[:|&]$/.test(lead) && bracket !== "{")
    return [word, bracket === "[" ? { type: labels(true) } : { label: labels(false) }];
  const key = bracket === "{" && /[{,]$/.test(lead);
  return [word, { property: key ? property : [], keyword: KEYWORDS.cypher, function: functions }];
}

/**
 * @param {CodeMirror.Editor} field
 * @param {Schema} schema
 * @param {Routines} routines
 * @returns {CodeMirror.Hints | null}
 */
export function complete(field, schema, routines) {
  const to = field.getCursor();
  if (/string|comment/.test(field.getTokenAt(to, true).type ?? "")) return null;
  const sql = field.getOption("mode") === "sql";
  const [typed, kinds] = candidates(field.getRange({ line: 0, ch: 0 }, to), sql, schema, routines);
  const quoted = (/** @type {string} */ name) => (sql ? `"${name.replaceAll('"', '""')}"` : quote(name));
  const list = Object.entries(kinds).flatMap(([kind, names]) =>
    [...new Set(names)]
      .filter((name) => name.toLowerCase().startsWith(typed.toLowerCase()))
      .sort()
      .map((name) => ({
        text: ["keyword", "procedure", "function"].includes(kind) ? name : quoted(name),
        displayText: show(name),
        className: `hint-${kind}`,
      })),
  );
  if (list.every(({ text }) => text === typed)) return null;
  return { list: list.slice(0, HINTS_MAX), from: { line: to.line, ch: to.ch - typed.length }, to };
}
