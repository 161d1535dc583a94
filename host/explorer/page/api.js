// The client of the HTTP API (docs/clients/http.md). Every response is read as lines, and only as many as are wanted.

import { parametersOf } from "./statements.js";
import { asList, asMap, parse, toJson, untag } from "./values.js";

/**
 * @import {Statement} from "./statements.js"
 * @typedef {{graph: string, token: string, title: string, branch?: string, writes?: boolean}} Session
 *   `writes` is known only with `sluice ui`.
 * @typedef {{branch: string, at?: string}} Place  Without `at`, the head; only there can a statement write.
 * @typedef {{limit?: number, signal?: AbortSignal}} Reading
 * @typedef {{columns: string[], rows: unknown[][], more: boolean, summary: Summary}} Result
 * @typedef {{warnings?: string[], changes?: Record<string, number>}} Summary
 */

export class ApiError extends Error {
  /**
   * @param {number} status
   * @param {{code?: string, reason?: string | null, message: string, text?: string, hint?: string}} error
   */
  constructor(status, error) {
    super(error.text || error.message);
    this.status = status;
    this.code = error.code ?? `HTTP ${status}`;
    this.hint = error.hint;
    this.reason = error.reason;
  }
}

/** A proxy's error is not JSON. @param {Response} response */
async function errorOf(response) {
  const json = response.headers.get("Content-Type") === "application/json";
  return new ApiError(response.status, json ? (await response.json()).error : { message: response.statusText });
}

/**
 * @param {Response} response
 * @param {number} limit
 */
async function readLines(response, limit) {
  const reader = (response.body ?? new Blob().stream()).pipeThrough(new TextDecoderStream()).getReader();
  /** @type {string[]} */
  let lines = [];
  let rest = "";
  while (lines.length < limit) {
    const { done, value } = await reader.read();
    if (done) return lines;
    const pieces = value.split("\n");
    pieces[0] = rest + pieces[0];
    rest = pieces.pop() ?? "";
    lines = lines.concat(pieces);
  }
  await reader.cancel(); // the host then ends the read
  return lines.slice(0, limit);
}

/** @param {string} text a user's parameters */
function parseParameters(text) {
  const remedy = 'Write one object, such as {"name": "Ann"}.';
  try {
    JSON.parse(text);
  } catch (cause) {
    throw new Error(`The parameters are not valid JSON (${cause}). ${remedy}`, { cause });
  }
  if (!text.startsWith("{")) throw new Error(`The parameters have no names. ${remedy}`);
  return asMap(parse(text));
}

export class Api {
  /** @param {Session} session */
  constructor(session) {
    this.session = session;
  }

  /**
   * @param {string} operation
   * @param {object} request
   * @param {Reading} reading
   */
  async lines(operation, request, { limit = Infinity, signal } = {}) {
    const headers = {
      Authorization: `Bearer ${this.session.token}`,
      "Content-Type": "application/json",
      Accept: "application/x-ndjson",
    };
    const url = `../graphs/${encodeURIComponent(this.session.graph)}/${operation}`;
    let failure = "The server does not answer. Is it still running?";
    try {
      const response = await fetch(url, { method: "POST", headers, body: JSON.stringify(request), signal });
      if (!response.ok) throw await errorOf(response);
      failure = "The result is incomplete: the request failed after its first rows, or the server has stopped.";
      const lines = await readLines(response, limit);
      signal?.throwIfAborted();
      return lines;
    } catch (error) {
      throw error instanceof TypeError ? new Error(failure, { cause: error }) : error;
    }
  }

  /**
   * For results without users' values, since their numbers may be rounded.
   * @param {string} operation
   * @param {object} request
   * @param {Reading} [reading]
   * @returns {Promise<any[]>}
   */
  async documents(operation, request, reading) {
    return (await this.lines(operation, request, reading)).map((line) => JSON.parse(line));
  }

  /**
   * @param {Statement} statement
   * @param {Place} place
   * @param {Reading} reading
   * @returns {Promise<Result>}
   */
  async cypher({ text, params }, place, { limit = Infinity, signal } = {}) {
    if (typeof params === "string") parseParameters(params);
    const request = { query: text, params, format: "typed", ...place };
    const [names = "[]", ...lines] = await this.lines("query", request, { limit: limit + 2, signal });
    const summary = lines.at(-1)?.startsWith("{") ? JSON.parse(lines.pop() ?? "") : null;
    const rows = lines.slice(0, limit).map((line) => asList(untag(parse(line))));
    return { columns: JSON.parse(names), rows, more: !summary, summary: summary ?? {} };
  }

  /**
   * @param {Statement} statement
   * @param {Place} place
   * @param {Reading} reading
   * @returns {Promise<Result>}
   */
  async sql({ text, params }, place, { limit = Infinity, signal } = {}) {
    const used = parametersOf(text, true); // the server refuses others
    const param = [...(typeof params === "string" ? parseParameters(params) : [])]
      .filter(([name]) => used.includes(name))
      .map(([name, value]) => `${name}=${toJson(untag(value))}`);
    const lines = await this.lines("sql", { query: text, param, ...place }, { limit: limit + 1, signal });
    const rows = lines.slice(0, limit).map((line) => /** @type {Map<string, unknown>} */ (parse(line)));
    const columns = [...(rows[0]?.keys() ?? [])];
    return { columns, rows: rows.map((row) => [...row.values()]), more: lines.length > limit, summary: {} };
  }
}
